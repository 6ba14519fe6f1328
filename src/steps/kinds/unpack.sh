# Extracts one file or folder (`member`) from an archive to `path`. `mode` and `owner` are optional.
# An extracted file replaces the old file. An extracted folder is merged into the existing folder.
# Files that came from the previous archive and are not in the new one are deleted.
part=$1 path=$2 from="$3 $4" member=$4 mode=$5 owner=$6
. ./unpackRecord.sh
. ./takeOver.sh
dir=$(mktemp -d "${path%/*}/.runbook-XXXXXX") || exit
trap 'rm -rf -- "$dir"' EXIT
trap 'exit 143' TERM INT HUP
# Others may not look into $dir, and what becomes the folder at the path is for all.
all=$dir/all
mkdir "$all" || exit
if tar -tf "$part" >/dev/null 2>&1; then tar -xof "$part" -C "$all"
elif command -v unzip >/dev/null; then unzip -q "$part" -d "$all"
else echo "$part is not a tar archive that this host can read, and unzip is not installed" >&2; exit 1; fi || exit
chmod 755 "$all" || exit
new=$all/$member
if [ ! -e "$new" ]; then echo "the archive has no $member; it has: $(cd "$all" && echo ./* | cut -c1-200)" >&2; exit 1; fi
# A single file that exists keeps its owner and mode.
[ ! -f "$new" ] || [ -L "$new" ] || take_over "$path" "$new" "keep:$(stat -c %a -- "$new")" || exit
[ -z "$owner" ] || chown -R "$owner" "$new" || exit
# With fewer than five digits a folder keeps the group bit that it has from the one above it.
[ -z "$mode" ] || chmod "0$mode" "$new" || exit
mkdir -p "$records" || exit
if [ -d "$new" ]; then
  names=$(cd "$new" && find . -type f | LC_ALL=C sort)
  [ -d "$path" ] || mkdir -m "$(stat -c %a "$new")" "$path" || exit
  # Not "$new/.", with which cp also copies the mode and owner of the folder itself.
  find "$new/" -mindepth 1 -maxdepth 1 -exec sh -c 'cp -a --remove-destination -- "$@" "$0"' "$path/" {} + || exit
  cd -- "$path" || exit
  [ -z "$owner" ] || chown "$owner" . || exit
  [ -z "$mode" ] || chmod "0$mode" . || exit
  if [ -f "$record" ]; then
    sed 1d "$record" | cut -d' ' -f3- | while read -r old; do
      printf '%s\n' "$names" | grep -qxF -e "$old" || rm -f -- "$old"
    done
  fi
else
  names=${path##*/}
  if [ -d "$path" ]; then echo "$path is a folder" >&2; exit 1; fi
  mv -f -- "$new" "$path" && cd -- "${path%/*}/" || exit
fi
{ printf '%s\n' "$from" && printf '%s\n' "$names" | files; } >"$record" && rm -f -- "$part"
