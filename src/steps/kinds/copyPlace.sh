# Verifies a copied file and moves it into place. The transfer has noted the source's digest, or `there` if the target has that content.
part=$1 path=$2 mode=$3 ownership=$4
refuse() { echo "$1" >&2; exit 1; }
. ./takeOver.sh
if [ -L "$path" ] || { [ -e "$path" ] && [ ! -f "$path" ] && [ ! -d "$path" ]; }; then
  refuse "$path is a symbolic link or a special file, and was not changed. Name a regular file under 'path', or remove this path"
fi
expected=$(cat "$part.sha256") && rm -f -- "$part.sha256" || exit
if [ "$expected" = there ]; then
  rm -f -- "$part"
  part=$path
else
  sum=$(openssl dgst -sha256 -r <"$part" 2>/dev/null) || sum=$(sha256sum <"$part") || exit
  if [ "${sum%% *}" != "$expected" ]; then
    rm -f -- "$part"
    refuse "the copy has the sha256 ${sum%% *}, and the source has $expected; $path was not changed. Resume when the source is no longer being written"
  fi
  dd if=/dev/null of="$part" conv=notrunc,fsync 2>/dev/null || refuse "$path could not be flushed to disk; check its free space, then resume"
fi
[ ! -d "$path" ] || refuse "$path is a folder, but must be a file"
take_over "$path" "$part" "$mode" || exit
[ -z "$ownership" ] || { chown "$ownership" "$part" && chmod "$rb_mode" "$part"; } || exit
[ "$part" = "$path" ] || mv -f -- "$part" "$path" || exit
sync "${path%/*}/" 2>/dev/null || :
