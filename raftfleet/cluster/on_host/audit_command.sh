# Runs the shell code $1 for an audit, as the node's user if $by_node is set. Prints `status N` and `output BASE64`,
# or `denied USER`. The command is ended after $seconds.
# include as_node.sh
if [ -n "$by_node" ]; then
  can_be_node || { echo "denied $node_user"; exit 0; }
  output=$(as_node 'exec timeout "$1" sh -c "$2"' "$seconds" "$1" 2>&1 </dev/null)
else
  output=$(timeout "$seconds" sh -c "$1" 2>&1 </dev/null)
fi
echo "status $?"
echo "output $(printf '%s' "$output" | head -c 500000 | encoded)"
