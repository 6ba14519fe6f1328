# Functions that read a storage, which is a folder or the URL of a bucket. `use` chooses one.
# A registry keeps the same files in both. Their names fix their content, except for the link from a tag to its image.
# shellcheck disable=SC2154
fail() { echo "runbook: $1" >&2; exit 1; }
. ./urlEncode.sh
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
    [ "$next" != "$after" ] || fail "$place returned the same page of its file list twice"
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
)
