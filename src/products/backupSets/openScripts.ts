import { FREE_MB } from '../../os/diskSpace.ts'
import { SPARE_MB } from './scripts.ts'

/** Path of the images relative to the registry's storage folder. */
const IMAGES_ROOT = 'docker/registry/v2'
/** Time for which an NFS client may serve a cached directory listing. */
export const NFS_CACHE_SECONDS = 60

/**
 * Defines the shell function `held`, which prints the state of the registry's storage folder $at, or fails if it is unreadable:
 * - `none`: it has no images except runbook's test images.
 * - `some`: it has users' images.
 * - `begun` or `restored`: a restore has started or finished, according to the marker file $mark.
 */
const STORAGE_STATE_FUNCTIONS = `any() {
  said=$(LC_ALL=C ls "$at" 2>&1 >/dev/null) || case $said in *'No such file'*) return 0 ;; *) echo "$said" >&2; return 1 ;; esac
  [ ! -e "$at/${IMAGES_ROOT}/repositories" ] ||
    find "$at/${IMAGES_ROOT}/repositories" -type f -path '*/_manifests/revisions/*' ! -path "*/repositories/\${tests:-runbook/check}/*" -print -quit
}
held() {
  image=$(any) || return
  if [ -e "$mark" ] && { [ -n "$image" ] || [ -s "$mark" ]; }; then echo restored
  elif [ -e "$mark.begun" ]; then echo begun
  elif [ -n "$image" ]; then echo some
  else echo none; fi
}`

/** Archives the playbook and the registry's certificate, key and users. Arguments: FOLDER. */
export const ARCHIVE_REGISTRY_CONFIG = `set -u; umask 077
cd "$1/papers" || exit
for one in cert.pem key.pem users; do [ ! -e "/etc/docker/registry/$one" ] || cp "/etc/docker/registry/$one" . || exit; done
tar -cf ../.papers.tar.tmp * || exit
cd .. && mv -f .papers.tar.tmp papers.tar && rm -rf papers`

/**
 * Perl script that prints the image tags whose data (blobs) is missing from the storage.
 * Garbage collection in registry 2.x leaves such broken tags behind, so they must not fail the backup.
 * Argument: the blob folder. Stdin: lines of TAG MANIFEST.
 */
const LIST_INCOMPLETE_TAGS = `
my ($blobs) = @ARGV;
my %lacks;
sub place { $blobs . "/" . substr($_[0], 0, 2) . "/$_[0]/data" }
sub lacks {
  my ($name) = @_;
  return $lacks{$name} if exists $lacks{$name};
  open(my $in, "<", place($name)) or return $lacks{$name} = 1;
  my $text = do { local $/; <$in> };
  # Layers that are had from elsewhere.
  $text =~ s/[{][^{}]*"urls"[^{}]*[}]//g;
  my $list = $text =~ /"manifests"\\s*:/;
  my @parts = $text =~ /"(?:digest|blobSum)"\\s*:\\s*"sha256:([0-9a-f]{64})"/g;
  return $lacks{$name} = grep({ $list ? lacks($_) : !-e place($_) } @parts) ? 1 : 0;
}
while (<STDIN>) { my ($tag, $name) = split; print "$tag\\n" if lacks($name) }
`

/**
 * Script that archives the registry's images while clients keep pushing.
 * A push writes an image's layers first and its tag last. The script therefore reads the tags first, waits for NFS caches to
 * expire, and then reads the manifests and layers. That way, every archived tag has all its data.
 * Half-written tags are read again. tar's exit code 1 (a file changed) is harmless.
 * Arguments: OUTPUT-FOLDER STORAGE-FOLDER NFS-CACHE-SECONDS.
 */
export const ARCHIVE_REGISTRY_IMAGES = `set -u; umask 077
folder=$1 at=$2 seconds=$3
[ -d "$at/${IMAGES_ROOT}/repositories" ] ||
  { echo "runbook: there are no images in $at, so the storage is not mounted there" >&2; exit 3; }
# Of sets that never came into their store. Others' archives of that name have no such mark.
for old in "\${folder%/*}"/*/images.tar.begun; do rm -f "\${old%.begun}" "$old"; done
mkdir -p "$folder" && : >"$folder/images.tar.begun" || exit
need=$(du -sm "$at/${IMAGES_ROOT}" 2>/dev/null | cut -f 1)
${FREE_MB}
free=$(free_mb "$folder") || exit
[ "$free" -gt "$((need + need / 50 + ${String(SPARE_MB)}))" ] ||
  { echo "runbook: the images take $need MB, and $free MB are free in $folder: name a larger disk as backup.spool" >&2; exit 3; }
tmp=$folder/.images.tar.tmp tags=$folder/tags
trap 'rm -rf "$tmp" "$tmp.gone" "$tmp.links" "$tags" "$tags.tar"' EXIT
trap 'exit 143' TERM INT HUP
pack() { tar -C "$at" --exclude='_uploads/????????-????-*' "$@" || [ $? -eq 1 ] || exit 2; }
tries=0
while :; do
  pack --exclude='_layers/sha256' --exclude='_manifests/revisions' -cf "$tags.tar" ${IMAGES_ROOT}/repositories
  rm -rf "$tags" && mkdir "$tags" && tar -C "$tags" -xf "$tags.tar" || exit
  cut=$(find "$tags" -type f -path '*/current/link' -size -71c | head -n 1)
  [ -n "$cut" ] || break
  tries=$((tries + 1))
  [ "$tries" -lt 10 ] || { echo "runbook: this tag names no image: $cut" >&2; exit 1; }
  sleep 1
done
sleep "$seconds"
pack --exclude='_manifests/tags' -cf "$tmp" ${IMAGES_ROOT}/repositories
tar -tf "$tmp" >"$tags.tar" || exit
(cd "$tags" && find . -type f -path '*/_manifests/tags/*/current/link' -exec grep -H '' {} +) |
  sed 's,^\\./,,; s,/current/link:sha256:, ,' >"$tmp.links"
awk 'NR == FNR { there[$0]; next }
{ repository = $1; sub("/_manifests/tags/[^/]*$", "", repository)
  if (!((repository "/_manifests/revisions/sha256/" $2 "/link") in there)) print $1 }' "$tags.tar" "$tmp.links" >"$tmp.gone" || exit
while read -r tag; do echo "left out, since its image is deleted: \${tag#${IMAGES_ROOT}/repositories/}"; rm -rf "$tags/$tag"; done <"$tmp.gone"
broken=${IMAGES_ROOT}/incomplete
{ ! command -v perl >/dev/null || perl -e '${LIST_INCOMPLETE_TAGS}' "$at/${IMAGES_ROOT}/blobs/sha256" <"$tmp.links"; } >"$tags/$broken" || exit
sed 's,^${IMAGES_ROOT}/repositories/,copied as it is\\, since the registry itself has not all of it: ,' "$tags/$broken"
tar -C "$tags" -rf "$tmp" ${IMAGES_ROOT}/repositories "$broken" || exit
pack -rf "$tmp" ${IMAGES_ROOT}/blobs
mv -f "$tmp" "$folder/images.tar"`

/**
 * Script that prints whether the registry's storage is empty, has images, or is being restored from a backup.
 * Arguments: STORAGE-FOLDER BACKUP-NAME [tests]. With an empty name, an interrupted restore of any backup is reported.
 * With `tests`, the test images count too.
 */
export const PRINT_STORAGE_STATE = `at=$1 mark=$1/.runbook-restore-$2 tests=\${3:+-}
[ -n "$2" ] || for begun in "$mark"*.begun; do [ ! -e "$begun" ] || { echo begun; exit; }; done
${STORAGE_STATE_FUNCTIONS}
held`

/**
 * Script that adds to the registry's storage what a backup has and the storage lacks. Clients may push meanwhile.
 * 1. Layers and manifests are named by their digests, so only those are unpacked that are missing or cut short.
 * 2. Tags come last, so that none appears before its image. A tag that exists keeps its image.
 * 3. A tag file that stays empty was left by a write that broke off, and counts as missing.
 * It runs as the registry's user, since NFS may refuse root. It leaves a "restored" marker file in the storage. If the storage
 * is lost again, so is the marker, and the restore can rerun. Arguments: FOLDER STORAGE UID.
 */
export const RESTORE_OPEN_IMAGES = `set -u
folder=$1 at=$2 uid=$3 tests=
mark=$at/.runbook-\${folder##*/}
${STORAGE_STATE_FUNCTIONS}
as() { setpriv --reuid="$uid" --regid="$uid" --clear-groups "$@"; }
unpack() { as tar -C "$at" --no-same-owner -xf - "$@" <"$folder/images.tar"; }
cd / && as touch "$mark.begun" && as mkdir -p "$at/${IMAGES_ROOT}" || exit
as find "$at/${IMAGES_ROOT}" -ignore_readdir_race -name _uploads -prune -o -type f -printf '%s ${IMAGES_ROOT}/%P\\n' >"$folder/.there" || exit
tar --numeric-owner --quoting-style=literal -tvf "$folder/images.tar" >"$folder/.kept" && : >"$folder/.empty" || exit
awk -v empty="$folder/.empty" 'FILENAME == ARGV[1] { size[$2] = $1 + 0; next }
/^-/ && $6 in size { if (size[$6] >= $3 + 0) print $6; else if (size[$6] == 0 && $6 ~ "/_manifests/tags/") print $6 >empty }' "$folder/.there" "$folder/.kept" >"$folder/.whole" || exit
chmod 644 "$folder/.whole" && unpack --exclude=_manifests/tags --anchored --no-wildcards -X /dev/fd/3 3<"$folder/.whole" || exit
[ ! -s "$folder/.empty" ] || sleep 2
while read -r link; do as test -s "$at/$link" || as rm -f "$at/$link" || exit; done <"$folder/.empty"
unpack --skip-old-files && image=$(any) || exit
[ -n "$image" ] || echo empty | as tee "$mark.begun" >/dev/null || exit
as mv -f "$mark.begun" "$mark" && rm -f "$folder/images.tar" "$folder/.there" "$folder/.kept" "$folder/.whole" "$folder/.empty"`
