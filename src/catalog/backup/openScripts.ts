import { SPARE_MB } from './scripts.ts'

/** Shell texts of backup and restore of the open registry. Its images are files of a folder, which all members share. */

/** Where a registry keeps its images below its folder. */
const ROOT = 'docker/registry/v2'
/** A host that has a network file system mounted may take an old listing for a new one for so long. */
export const SETTLE_SECONDS = 60

/**
 * Says what images folder $at has: `none`, `begun` or `restored` by $mark, which a restore leaves there, or `some`. Test images of runbook's own
 * do not count. A mark alone is no image: somebody may have deleted the folder beside it. Ends with 1 where it cannot be told.
 */
const HELD = `any() {
  said=$(LC_ALL=C ls "$at" 2>&1 >/dev/null) || case $said in *'No such file'*) return 0 ;; *) echo "$said" >&2; return 1 ;; esac
  [ ! -e "$at/${ROOT}/repositories" ] ||
    find "$at/${ROOT}/repositories" -type f -path '*/_manifests/revisions/*' ! -path '*/repositories/runbook/check/*' -print -quit
}
held() {
  image=$(any) || return
  if [ -e "$mark" ] && { [ -n "$image" ] || [ -s "$mark" ]; }; then echo restored
  elif [ -e "$mark.begun" ]; then echo begun
  elif [ -n "$image" ]; then echo some
  else echo none; fi
}`

/** Words: FOLDER. The playbook (already there), and what the registry was set up with: certificate, key, and users with their hashes. */
export const OPEN_PAPERS = `set -u; umask 077
cd "$1/papers" || exit
for one in cert.pem key.pem users; do [ ! -e "/etc/docker/registry/$one" ] || cp "/etc/docker/registry/$one" . || exit; done
tar -cf ../.papers.tar.tmp * || exit
cd .. && mv -f .papers.tar.tmp papers.tar && rm -rf papers`

/**
 * Words: the folder of the blobs; standard input: TAG MANIFEST. Prints the tags of which the registry itself lacks a part, as collectors of 2.x leave them: they
 * must not keep all others from being saved.
 */
const INCOMPLETE = `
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
 * Words: FOLDER AT SECONDS. Archives the images below AT while clients push. A push writes layers first, then the manifest, then the tag; so tags are read
 * first, then the links to manifests and layers, then these: whatever a tag names was there before. SECONDS are waited behind the tags, until
 * no listing is older than they are. A tag that is being written is read again; one whose image was deleted meanwhile is left out. tar ends
 * with 1 where something changed as it was read.
 */
export const OPEN_IMAGES = `set -u; umask 077
folder=$1 at=$2 seconds=$3
[ -d "$at/${ROOT}/repositories" ] ||
  { echo "runbook: there are no images in $at, so the storage is not mounted there" >&2; exit 3; }
# Of sets that never came into their store. Others' archives of that name have no such mark.
for old in "\${folder%/*}"/*/images.tar.begun; do rm -f "\${old%.begun}" "$old"; done
mkdir -p "$folder" && : >"$folder/images.tar.begun" || exit
need=$(du -sm "$at/${ROOT}" 2>/dev/null | cut -f 1)
free=$(df -Pm "$folder" | awk 'NR == 2 { print $4 }')
[ "$free" -gt "$((need + need / 50 + ${String(SPARE_MB)}))" ] ||
  { echo "runbook: the images take $need MB, and $free MB are free in $folder: name a larger disk as backup.spool" >&2; exit 3; }
tmp=$folder/.images.tar.tmp tags=$folder/tags
trap 'rm -rf "$tmp" "$tmp.gone" "$tmp.links" "$tags" "$tags.tar"' EXIT
trap 'exit 143' TERM INT HUP
pack() { tar -C "$at" --exclude='_uploads/????????-????-*' "$@" || [ $? -eq 1 ] || exit 2; }
tries=0
while :; do
  pack --exclude='_layers/sha256' --exclude='_manifests/revisions' -cf "$tags.tar" ${ROOT}/repositories
  rm -rf "$tags" && mkdir "$tags" && tar -C "$tags" -xf "$tags.tar" || exit
  cut=$(find "$tags" -type f -path '*/current/link' -size -71c | head -n 1)
  [ -n "$cut" ] || break
  tries=$((tries + 1))
  [ "$tries" -lt 10 ] || { echo "runbook: this tag names no image: $cut" >&2; exit 1; }
  sleep 1
done
sleep "$seconds"
pack --exclude='_manifests/tags' -cf "$tmp" ${ROOT}/repositories
tar -tf "$tmp" >"$tags.tar" || exit
(cd "$tags" && find . -type f -path '*/_manifests/tags/*/current/link' -exec grep -H '' {} +) |
  sed 's,^\\./,,; s,/current/link:sha256:, ,' >"$tmp.links"
awk 'NR == FNR { there[$0]; next }
{ repository = $1; sub("/_manifests/tags/[^/]*$", "", repository)
  if (!((repository "/_manifests/revisions/sha256/" $2 "/link") in there)) print $1 }' "$tags.tar" "$tmp.links" >"$tmp.gone" || exit
while read -r tag; do echo "left out, since its image is deleted: \${tag#${ROOT}/repositories/}"; rm -rf "$tags/$tag"; done <"$tmp.gone"
broken=${ROOT}/incomplete
{ ! command -v perl >/dev/null || perl -e '${INCOMPLETE}' "$at/${ROOT}/blobs/sha256" <"$tmp.links"; } >"$tags/$broken" || exit
sed 's,^${ROOT}/repositories/,copied as it is\\, since the registry itself has not all of it: ,' "$tags/$broken"
tar -C "$tags" -rf "$tmp" ${ROOT}/repositories "$broken" || exit
pack -rf "$tmp" ${ROOT}/blobs
mv -f "$tmp" "$folder/images.tar"`

/** Read-only. Words: AT SET. Prints the answer of `held`; without a SET, `begun` if the restore of any set broke off. */
export const STORED = `at=$1 mark=$1/.runbook-restore-$2
[ -n "$2" ] || for begun in "$mark"*.begun; do [ ! -e "$begun" ] || { echo begun; exit; }; done
${HELD}
held`

/**
 * Words: FOLDER AT UID. Puts the images of an archive where there are none, as the registry's own user: a network file system may refuse root.
 * The mark goes with the storage, so that one that is lost again gets them again. It says so where the archive has no image.
 */
export const RESTORE_OPEN_IMAGES = `set -u
folder=$1 at=$2 uid=$3
mark=$at/.runbook-\${folder##*/}
${HELD}
as() { setpriv --reuid="$uid" --regid="$uid" --clear-groups "$@"; }
now=$(held) || exit
case $now in
  restored) ;;
  some) echo "runbook: there are images in $at, and a restore would mix two registries: runbook explain RB0536 shows the way out" >&2; exit 3 ;;
  *)
    as touch "$mark.begun" && as tar -C "$at" --no-same-owner -xf - <"$folder/images.tar" && image=$(any) || exit
    [ -n "$image" ] || echo empty | as tee "$mark.begun" >/dev/null || exit
    as mv -f "$mark.begun" "$mark" || exit ;;
esac
rm -f "$folder/images.tar"`
