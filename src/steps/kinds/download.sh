# Downloads a file and verifies its sha256, if given. Without a destination, the file stays at its temporary path.
url=$1 part=$2 sha256=$3 mode=$4 path=$5
mkdir -p -- "${part%/*}/" && rm -f -- "$part" || exit
[ -z "$path" ] || umask 077
if command -v curl >/dev/null; then
  curl -fsSL --proto-redir =http,https --connect-timeout 30 --speed-time 60 --speed-limit 1 --retry 3 -o "$part" --url "$url"
elif command -v wget >/dev/null; then wget -q -T 60 -O "$part" "$url"
else echo 'neither curl nor wget is installed on this host' >&2; exit 3; fi
code=$?
sum=$(sha256sum <"$part")
if [ $code != 0 ]; then
  rm -f -- "$part"
  echo "$url could not be fetched" >&2
  exit 1
elif [ -n "$sha256" ] && [ "${sum%% *}" != "$sha256" ]; then
  rm -f -- "$part"
  echo "$url has the sha256 ${sum%% *}, and $sha256 is expected; nothing was changed" >&2
  exit 1
fi
[ -n "$path" ] || exit 0
if [ -d "$path" ]; then echo "$path is a folder" >&2; exit 1; fi
. ./takeOver.sh
take_over "$path" "$part" "$mode" && mv -f -- "$part" "$path"
