# Prints the files of the backup set `$name` in `$snapshot`, in the form that saveSet.sh takes.
snapshot=$1 name=$2
. ./restic.sh
folder=$(mktemp -d "$home/set.XXXXXX") || exit
trap 'rm -rf "$notes" "$folder"' EXIT
try_with_progress restore --json --no-lock --exclude-xattr '*' --target "$folder" "$snapshot:/$name"
code=$?
[ $code = 0 ] || explain_failure $code
for file in "$folder"/*; do
  [ -f "$file" ] && [ ! -L "$file" ] || continue
  echo "file ${file##*/}" && base64 -w 16384 "$file" || exit
done
