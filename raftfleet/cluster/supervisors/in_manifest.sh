# in_manifest PID TEXT: tests whether every command-line argument of the process occurs in the manifest's text.
in_manifest() {
  tr '\0' '\n' <"/proc/$1/cmdline" 2>/dev/null | {
    read -r _ && while IFS= read -r word; do
      case $2 in *"$word"*) ;; *) exit 1 ;; esac
    done
  }
}
