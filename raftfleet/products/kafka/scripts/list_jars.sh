# Prints the names of the Kafka server's jars.
# In: $directories, one per line, which can be relative to the node's $working_directory.
cd "$working_directory" || true     # absolute paths work without it
printf '%s\n' "$directories" | while IFS= read -r directory; do ls -- "$directory"; done | grep '^kafka_2'
