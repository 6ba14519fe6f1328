# Copies the registry's files from the local folder `$own` to the share at `$folder`, and then sets them aside. It deletes nothing.
# A file's name fixes its content, except for the link from a tag to its image. Of two such links, the later one counts.
# Manifests that are older than `$marker` were there before the registry used the share, and may have been deleted since.
# shellcheck disable=SC2154
set -u
umask 022
[ -e "$marker" ] || { echo "runbook: $folder is not the shared storage: it has no test file ${marker##*/}" >&2; exit 1; }
[ -d "$own" ] || exit 0
cd "$own" || exit
# The registry must be able to change the files, and a file server may refuse root.
owned=$folder/docker as=
[ -d "$owned" ] || owned=$folder
owner=$(stat -Lc %u "$owned") && group=$(stat -Lc %g "$owned") || exit
[ "$owner" = "$(id -u)" ] || as="setpriv --reuid=$owner --regid=$group --clear-groups"
files= copied=0
if [ -d docker ]; then
  files=$(find docker -name _uploads ! -path '*/_manifests/*' -prune -o \
    -type f \( ! -path '*/_manifests/*' -o -newermc "$marker" \) -print) || exit
fi
# Clients go on pulling, so nothing appears before what it refers to.
for pass in layers links tags; do
  while IFS= read -r file; do
    case $file in '') continue ;; */_manifests/tags/*/current/link) kind=tags ;; */v2/blobs/*) kind=layers ;; *) kind=links ;; esac
    [ "$kind" = "$pass" ] || continue
    if [ -s "$folder/$file" ]; then
      [ "$kind" = tags ] || continue
      later=$(find "$file" -newer "$folder/$file") || exit
      [ -n "$later" ] || continue
    fi
    written=$(stat -c %Y "$file") || exit
    $as sh -c 'mkdir -p "${1%/*}" && cat >"$1.part" && touch -d "@$2" "$1.part" && mv -f "$1.part" "$1"' \
      "$0" "$folder/$file" "$written" <"$file" || exit
    copied=$((copied + 1))
  done <<END
$files
END
done
sync -f "$folder" || sync || exit
aside=$(mktemp -d copied-to-share.XXXXXX) || exit
# The mount may only show this very folder, as a bind mount onto itself does.
[ ! -e "$folder/$aside" ] || { rmdir "$aside"; exit; }
for name in docker .runbook-*; do [ ! -e "$name" ] || mv "$name" "$aside" || exit; done
echo "copied $copied files to the share. The originals stay on this host's disk, in $folder/$aside beneath the mount"
