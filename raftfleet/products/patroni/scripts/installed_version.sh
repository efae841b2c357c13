# Prints the major version of the postgres binary that Patroni would start, without running it. In: $program; $search_path.
binary=$(PATH=$search_path command -v "$program") || exit 0
LC_ALL=C grep -aos -m 1 'postgres (PostgreSQL) [0-9]*' "$binary" | head -n 1 | tr -cd 0-9
