# Archives the registry's images while clients keep pushing.
# A push writes an image's layers first and its tag last. The script therefore reads the tags first, waits for NFS caches to
# expire, and then reads the manifests and layers. That way, every archived tag has all its data.
# Half-written tags are read again. tar's exit code 1 (a file changed) is harmless.
set -u; umask 077
folder=$1 at=$2 seconds=$3 spare_mb=@SPARE_MB@
[ -d "$at/docker/registry/v2/repositories" ] ||
  { echo "runbook: there are no images in $at, so the storage is not mounted there" >&2; exit 3; }
# Of backup sets that never came into their store. Others' archives of that name have no such mark.
for old in "${folder%/*}"/*/images.tar.begun; do rm -f "${old%.begun}" "$old"; done
mkdir -p "$folder" && : >"$folder/images.tar.begun" || exit
need=$(du -sm "$at/docker/registry/v2" 2>/dev/null | cut -f 1)
. ../../os/diskSpace.sh
free=$(free_mb "$folder") || exit
[ "$free" -gt "$((need + need / 50 + spare_mb))" ] ||
  { echo "runbook: the images take $need MB, and $free MB are free in $folder: name a larger disk as backup.spool" >&2; exit 3; }
tmp=$folder/.images.tar.tmp tags=$folder/tags
trap 'rm -rf "$tmp" "$tmp.gone" "$tmp.links" "$tags" "$tags.tar"' EXIT
trap 'exit 143' TERM INT HUP
pack() { tar -C "$at" --exclude='_uploads/????????-????-*' "$@" || [ $? -eq 1 ] || exit 2; }
tries=0
while :; do
  pack --exclude='_layers/sha256' --exclude='_manifests/revisions' -cf "$tags.tar" docker/registry/v2/repositories
  rm -rf "$tags" && mkdir "$tags" && tar -C "$tags" -xf "$tags.tar" || exit
  cut=$(find "$tags" -type f -path '*/current/link' -size -71c | head -n 1)
  [ -n "$cut" ] || break
  tries=$((tries + 1))
  [ "$tries" -lt 10 ] || { echo "runbook: this tag names no image: $cut" >&2; exit 1; }
  sleep 1
done
sleep "$seconds"
pack --exclude='_manifests/tags' -cf "$tmp" docker/registry/v2/repositories
tar -tf "$tmp" >"$tags.tar" || exit
(cd "$tags" && find . -type f -path '*/_manifests/tags/*/current/link' -exec grep -H '' {} +) |
  sed 's,^\./,,; s,/current/link:sha256:, ,' >"$tmp.links"
awk 'NR == FNR { there[$0]; next }
{ repository = $1; sub("/_manifests/tags/[^/]*$", "", repository)
  if (!((repository "/_manifests/revisions/sha256/" $2 "/link") in there)) print $1 }' "$tags.tar" "$tmp.links" >"$tmp.gone" || exit
while read -r tag; do echo "left out, since its image is deleted: ${tag#docker/registry/v2/repositories/}"; rm -rf "${tags:?}/$tag"; done <"$tmp.gone"
broken=docker/registry/v2/incomplete
# The Perl program prints the image tags whose data (blobs) is missing from the storage.
# Garbage collection in registry 2.x leaves such broken tags behind, so they must not fail the backup.
# Argument: the blob folder. Stdin: lines of TAG MANIFEST.
{ ! command -v perl >/dev/null || perl -e '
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
  my $list = $text =~ /"manifests"\s*:/;
  my @parts = $text =~ /"(?:digest|blobSum)"\s*:\s*"sha256:([0-9a-f]{64})"/g;
  return $lacks{$name} = grep({ $list ? lacks($_) : !-e place($_) } @parts) ? 1 : 0;
}
while (<STDIN>) { my ($tag, $name) = split; print "$tag\n" if lacks($name) }
' "$at/docker/registry/v2/blobs/sha256" <"$tmp.links"; } >"$tags/$broken" || exit
sed 's,^docker/registry/v2/repositories/,copied as it is\, since the registry itself has not all of it: ,' "$tags/$broken"
tar -C "$tags" -rf "$tmp" docker/registry/v2/repositories "$broken" || exit
pack -rf "$tmp" docker/registry/v2/blobs
mv -f "$tmp" "$folder/images.tar"
