# Runs $guard (audit_guard.sh) for the shell code $fact_code, as the node's user if $by_node is set. "$@" are the programs that the
# code loads. Prints the output of $guard, or `denied USER`.
# include as_node.sh
set -- "$seconds" "$fact_code" "$fact_binary" "$binary_names" "$life_pid" "$@"
if [ -z "$by_node" ]; then
  sh -c "$guard" sh "$@"
elif can_be_node; then
  as_node "$guard" "$@"
else
  echo "denied $node_user"
fi
