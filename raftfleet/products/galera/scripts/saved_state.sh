folder=$(my_print_defaults --mysqld | sed -n 's/^--datadir=//p' | tail -n 1)
cat "${folder:-/var/lib/mysql}/grastate.dat"
