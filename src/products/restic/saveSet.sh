# Saves the files of the backup set `$name` as a snapshot. `$upload` has a line `file NAME` for each, and then its content in base64.
upload=$1 name=$2
. ./takeSnapshot.sh
trap 'rm -rf "$notes" "$upload" "$home/set"' EXIT
umask 077
rm -rf "$home/set" && mkdir -p "$home/set/$name" && cd "$home/set" || exit
awk -v folder="$name" '$1 == "file" && NF == 2 { close(to); to = folder "/" $2 ".base64"; printf "" >to; next } { print >to }' "$upload" || exit
rm "$upload"
for file in "$name"/*.base64; do base64 -d "$file" >"${file%.base64}" && rm "$file" || exit; done
take_snapshot "./$name" || explain_failure $?
