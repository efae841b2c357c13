# Prints the output of an externally managed node since the Unix time $since, using the supervisor's print_output. If
# $since is empty, it prints only the current time and whether the output is readable.
if [ -z "$since" ]; then
  date '+now %s'
  print_output "@$(($(date +%s) - 604800))" | head -n 1 | grep -q . && echo "readable yes"
else
  print_output "@$since"
fi
exit 0
