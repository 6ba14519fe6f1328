# Prints when a DTR replica last wrote to its database tables, in Unix time.
# The database's log and metadata files are ignored: every start rewrites them, which would make old data look recent.
id=$1
v=$(docker volume ls --quiet --filter "name=dtr-rethink-$id") || exit
case $v in *"dtr-rethink-$id"*) ;; *) echo none=1; echo end=1; exit 0 ;; esac
folder=$(docker volume inspect --format '{{.Mountpoint}}' "dtr-rethink-$id") || exit
[ -r "$folder" ] && cd "$folder" || { echo "cannot look into $folder" >&2; exit 1; }
newest() { times=$(find . -type f "$@" -exec stat -c %Y {} +) && printf '%s\n' "$times" | sort -n | tail -n 1; }
at=$(newest ! -name log_file ! -name '*metadata' ! -path '*/tmp/*') || exit
[ -n "$at" ] || at=$(newest) || exit
[ -n "$at" ] && echo "written=$at" || echo none=1
echo end=1
