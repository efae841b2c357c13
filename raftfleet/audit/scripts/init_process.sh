# Prints the name and the signal handlers of PID 1 in the node's container.
pid=$node_pid
while status=$(cat "/proc/${pid:-none}/status"); do
  pid=$(printf '%s\n' "$status" | awk '$1 == "PPid:" { parent = $2 } $1 == "NSpid:" && $NF != 1 && NF > 2 { print parent }')
  [ -n "$pid" ] || { printf '%s\n' "$status" | grep -E '^(Name|NSpid|SigCgt):'; exit; }
done
exit 1
