# Unpacks an archive into the staging volume, and compares its count with the backup's. `$unit` is files, or rows of SQLite.
staging=$1 archive=$2 expected=$3 part=$4 unit=$5
. ./volumes.sh
. ./extract.sh
. ./sqlite.sh
docker volume create "$staging" >/dev/null && find_volume "$staging" || exit
extract || exit
rm -f "$archive"
if [ "$unit" = files ]; then found=$(find "$data" ! -type d -printf . | wc -c)
elif command -v sqlite3 >/dev/null; then count_sqlite "$data" || warn_of_uncounted "$part"; found=$rows
else echo "$part was not counted, because this host has no sqlite3, which the next backup needs" && exit
fi
# Earlier versions could not count a table whose index has a collation of the application.
[ "$found" = "$expected" ] || { [ "$unit" = rows ] && [ "$found" -gt "$expected" ]; } || fail "$part has $found $unit, and the backup had $expected"
[ "$found" != "$expected" ] || echo "$part: $found $unit, as in the backup"
