# Tries logins to other members in parallel. Prints `NUMBER|ERROR` for each that fails, and then `complete`.
# In: $psql; $attempts, with one line for each login: its purpose, and then libpq's variables as NAME=BASE64.
# The script arrives on standard input, so no process list shows a password.
(
  cd / || exit
  [ ! -s ~/.pgpass ] || echo 'has .pgpass'
  # Only a password in $attempts has been verified.
  unset PGPASSWORD PGSERVICE
  export PGPASSFILE=/dev/null/none PGCONNECT_TIMEOUT=4 PGAPPNAME=raftfleet LC_ALL=C
  attempt() {
    for variable in $variables; do export "${variable%%=*}=$(echo "${variable#*=}" | base64 -d)"; done
    if [ "$purpose" = replication ]; then
      set -- -d replication=true -c IDENTIFY_SYSTEM
    else
      set -- -c "SET TRANSACTION READ ONLY; SET LOCAL search_path = pg_catalog, pg_temp;
        SELECT bool_and(has_function_privilege(name, 'execute')) FROM unnest(ARRAY['pg_ls_dir(text,boolean,boolean)',
        'pg_stat_file(text,boolean)', 'pg_read_binary_file(text)', 'pg_read_binary_file(text,bigint,bigint,boolean)']) name"
    fi
    result=$("$psql" -XAtqw "$@" 2>&1 </dev/null) && [ "$result" != f ] && return
    [ "$result" != f ] || result="the role $PGUSER is not allowed to execute the file functions that pg_rewind uses"
    printf '%s\n' "$number|$result" | head -n 1
  }
  printf '%s\n' "$attempts" | {
    number=0
    while read -r purpose variables && [ -n "$purpose" ]; do
      attempt &
      number=$((number + 1))
    done
    wait
  }
  echo complete
)
