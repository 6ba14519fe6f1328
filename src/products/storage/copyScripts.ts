import { URL_ENCODE } from './scripts.ts'

/**
 * Shell functions that read a storage, which is a folder or the URL of a bucket. `use` chooses one.
 * A registry keeps the same files in both. Their names fix their content, except for the link from a tag to its image.
 */
const STORAGE_FUNCTIONS = String.raw`fail() { echo "runbook: $1" >&2; exit 1; }
${URL_ENCODE}
use() { place=$1 region=$2 insecure=$3 login=$4; }
isBucket() { case $1 in /*) return 1 ;; esac; }
s3() { # CURL-ARGUMENT…; stdin: more of curl's configuration
  { printf '%s\n' "$login" | sed 's/[\\"]/\\&/g; s/.*/user = "&"/'; [ "$insecure" != yes ] || echo insecure; cat; } |
    $writer curl -q --no-progress-meter -g --fail --fail-early --retry 2 --connect-timeout 10 --speed-limit 1 --speed-time 120 \
      --aws-sigv4 "aws:amz:$region:s3" -H 'x-amz-content-sha256: UNSIGNED-PAYLOAD' --config - "$@"
}
transfer() { # LIST OPTION: downloads (output) or uploads (upload-file) files of the current folder
  rm -f "$work"/part.*; split -a 4 -l 2000 "$1" "$work/part." || exit
  for part in "$work"/part.*; do
    [ -e "$part" ] || continue
    awk -v url="$place/$v2" -v option="$2" '{ printf "url = \"%s/%s\"\n%s = \"%s\"\n", url, $0, option, $0 }' "$part" |
      s3 --parallel --parallel-max 16 || fail "a request to $place failed"
  done
}
download() { sed 's|/[^/]*$||' "$1" | $writer xargs -r mkdir -p && transfer "$1" output; }
listBucket() {
  path=$(echo "$place/" | cut -d / -f 5-)$v2/ bucket=$(echo "$place" | cut -d / -f 1-4) after=
  while :; do
    echo "url = \"$bucket?list-type=2&prefix=$(encode "$path")$after\"" | s3 -o "$work/page" || fail "$place cannot be listed"
    tr '<' '\n' <"$work/page" >"$work/fields" && grep -qx '/ListBucketResult>' "$work/fields" || fail "$place gave no list of files"
    awk -F '>' -v path="$path" '$1 == "Key" { key = substr($2, length(path) + 1) } $1 == "Size" { print key, $2 }' "$work/fields" || exit
    grep -qx 'IsTruncated>true' "$work/fields" || return 0
    next="&start-after=$(encode "$(sed -n 's/^Key>//p' "$work/fields" | tail -n 1)")"
    [ "$next" != "$after" ] || fail "$place repeats a page of its list"
    after=$next
  done
}
listFolder() {
  said=$(timeout -s KILL 20 ls "$place/$v2/" 2>&1) || case $said in *'No such file'*) return 0 ;; *) fail "$place cannot be read. $said" ;; esac
  find -L "$place/$v2/" -ignore_readdir_race -name _uploads ! -path '*/_manifests/*' -prune -o -type f -printf '%P %s\n'
}
list() ( # FILE: takes "PATH SIZE" of each file that matches $wanted, and "PATH DIGEST" of each tag
  if isBucket "$place"; then listBucket; else listFolder; fi >"$work/all" || exit
  : >"$work/tags"
  awk -v wanted="$wanted" -v tags="$work/tags" 'NF != 2 || $1 !~ "^[A-Za-z0-9._/-]+/(data|link)$" || $1 !~ wanted || $1 ~ "/[.][.]/" { next }
    $1 ~ "/_manifests/tags/[^/]+/current/link$" { print $1 >tags; next }
    $1 ~ "^blobs/|/_layers/|/_manifests/"' "$work/all" >"$1" || exit
  [ -s "$work/tags" ] || exit 0
  if isBucket "$place"; then mkdir "$1.tags" && cd "$1.tags" && download "$work/tags"; else cd "$place/$v2"; fi || exit
  xargs awk 'FNR == 1 { print FILENAME, $1 }' <"$work/tags" >>"$1"
)`

/**
 * Shell functions for the old storage. Each product adds code that sets `old` to the folder of its running registry, or else
 * defines `setting NAME` and `secret NAME VARIABLE` for the keys of its S3 driver and calls `findOldBucket`.
 * That code may also replace `prepareFolder`, and set `writer` there to the command that writes as the registry's user.
 */
const OLD_STORAGE = String.raw`oldRegion= oldInsecure= oldLogin=
unquote() { sed '/^".*"$/ { s/^"//; s/"$//; s/\\\(.\)/\1/g; }'; }
findOldBucket() {
  oldRegion=$(setting region) oldLogin=$(secret accesskey ACCESSKEY):$(secret secretkey SECRETKEY) old=$(setting regionendpoint)
  [ "$oldLogin" != : ] || fail 'the old storage is neither a folder nor an S3 bucket with access keys'
  [ -n "$old" ] || case $oldRegion in cn-*) old=s3.$oldRegion.amazonaws.com.cn ;; *) old=s3.$oldRegion.amazonaws.com ;; esac
  case $old in *://*) ;; *) if [ "$(setting secure)" = false ]; then old=http://$old; else old=https://$old; fi ;; esac
  old=$(echo "$old/$(setting bucket)/$(setting rootdirectory)" | sed 's|\([^:]\)//*|\1/|g; s|/$||')
  [ "$(setting skipverify)" != true ] || oldInsecure=yes
}
useOld() { use "$old" "$oldRegion" "$oldInsecure" "$oldLogin"; }
prepareFolder() { :; }`

/**
 * Shell code that defines `useNew`. Arguments: `folder PATH`, `s3 URL REGION INSECURE` with KEY:SECRET on stdin, or
 * `nfs SOURCE OPTIONS`, which needs a mount namespace of its own.
 */
const NEW_STORAGE = String.raw`new=$2 newRegion=$3 newInsecure=$4 newLogin=$(cat) mounted=
work=$(mktemp -d) || exit
trap 'cd /; rm -rf "$work"; [ -z "$mounted" ] || { umount -l "$mounted" 2>/dev/null; rmdir "$mounted"; }' EXIT
trap 'exit 1' HUP INT TERM
if [ "$1" = nfs ]; then
  mounted=$(mktemp -d) && mount --make-rprivate / && timeout 20 mount -t nfs -o "$3,$access" "$2" "$mounted" || fail "$2 cannot be mounted"
  new=$mounted
fi
useNew() { use "$new" "$newRegion" "$newInsecure" "$newLogin"; }`

/** Shell code that lists both storages. The file `due` then names what the new one lacks or has otherwise. */
const listDifferences = (findOld: string): string => String.raw`set -u
LC_ALL=C; export LC_ALL
v2=docker/registry/v2 writer=
${STORAGE_FUNCTIONS}
${OLD_STORAGE}
${findOld}
${NEW_STORAGE}
useOld; list "$work/old" || exit
useNew; list "$work/new" || exit
awk 'FILENAME ~ "/new$" { has[$1] = $2; next } !($1 in has) || has[$1] != $2 { print $1 }' "$work/new" "$work/old" >"$work/due" || exit`

/** Builds the script that compares a registry's storage with a new one, file by file, and prints the counts. Arguments: see NEW_STORAGE. */
export const buildCompareScript = (findOld: string): string => String.raw`access=ro wanted=.
${listDifferences(findOld)}
awk '{ isTag = $1 ~ "/_manifests/tags/[^/]+/current/link$" }
  FILENAME ~ "/old$" { files++; old[$1] }
  FILENAME ~ "/new$" && isTag { tags[$1]; if (!($1 in old)) extra++ }
  FILENAME ~ "/due$" { if ($1 in tags) moved++; else missing++ }
  END { printf "files=%d missing=%d moved=%d extra=%d\n", files, missing, moved, extra }' "$work/old" "$work/new" "$work/due"`

/**
 * Builds the script that copies what the new storage lacks or has otherwise. It deletes nothing, and a file that was cut short is copied again.
 * Arguments: those of NEW_STORAGE filled up to four, and `layers` or `all`.
 * `layers` leaves out manifests' links and tags, so that an image that a client deletes meanwhile does not come back.
 */
export const buildCopyScript = (findOld: string): string => String.raw`access=rw wanted=.
[ "$5" = all ] || wanted='^blobs/|/_layers/sha'
${listDifferences(findOld)}
[ -s "$work/old" ] || fail "$old shows no files: is it mounted?"
umask 022
if isBucket "$new"; then
  cd "$old/$v2" && transfer "$work/due" upload-file
else
  prepareFolder && $writer mkdir -p "$new/$v2" || exit
  if isBucket "$old"; then useOld; cd "$new/$v2" && download "$work/due"
  else cd "$old/$v2" && $writer xargs -r cp --parents -t "$new/$v2" <"$work/due"
  fi && { sync -f "$new" 2>/dev/null || sync; }
fi || exit
echo "copied $(wc -l <"$work/due") of $(wc -l <"$work/old") files"`
