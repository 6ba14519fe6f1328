# Archives all of the storage `$at` but its blobs as `$tmp`, with `$tags` as scratch folder. The blobs must be read after it.
# A push writes an image's layers first and its tag last. The script therefore reads the tags first, waits for NFS caches to
# expire, and then reads the other links. That way, every archived tag has all its data.
# Half-written tags are read again. tar's exit code 1 (a file changed) is harmless.
# Anchored patterns save tar half of its time. The tags are read from their archive: unpacked, each takes seven files and folders.
# shellcheck disable=SC2154
pack() { LC_ALL=C tar -C "$at" --anchored --exclude='*/_uploads/????????-????-*' "$@" || [ $? -eq 1 ] || exit 2; }
broken=docker/registry/v2/incomplete tries=0
rm -rf "$tags" && mkdir -p "$tags/${broken%/*}" || exit
while :; do
  pack --exclude='*/_layers/sha256' --exclude='*/_manifests/revisions' --hard-dereference -cf "$tags.tar" docker/registry/v2/repositories
  # tar prints each name in a line, and then the file's text, which ends without a line break.
  tar -xvOf "$tags.tar" >"$tags/texts" 2>&1 || { tail -n 2 "$tags/texts" >&2; exit 2; }
  sed 's,docker/registry/v2/,\n&,' "$tags/texts" |
    awk '/\/_manifests\/tags\// && sub("/current/link$", "") { text = ""; getline text; print $0, substr(text, 8) }' >"$tmp.links" || exit
  cut=$(awk 'length($2) < 64 { print $1; exit }' "$tmp.links")
  [ -n "$cut" ] || break
  tries=$((tries + 1))
  [ "$tries" -lt 10 ] || { echo "runbook: this tag points to no image: $cut. A full disk can cause this. Push it again, or delete that folder in $at; then resume" >&2; exit 1; }
  sleep 1
done
# `$seconds` is NFS's default. The kernel lists the times of a mount that has others.
seconds=$(findmnt -no OPTIONS -T "$at" 2>/dev/null | tail -n 1 | tr , '\n' |
  awk -F = -v usual="$seconds" '/^ac(reg|dir)max=/ { count++; if ($2 > most) most = $2 } END { print (count == 2 || most > usual ? most + 0 : usual) }') || exit
# The file `$awaited`, if the caller names one, has the tags for which an earlier backup on this host has waited.
if [ -z "${awaited:-}" ]; then
  sleep "$seconds"
else
  tar --full-time -tvf "$tags.tar" >"$tags/times" || exit
  state=$(grep '/current/link$' "$tags/times" | sort - "$tmp.links" | sha256sum) || exit
  [ "$state" = "$(cat "$awaited" 2>/dev/null)" ] || { sleep "$seconds" && echo "$state" >"$awaited"; }
fi
pack --exclude='*/_manifests/tags' -cvf "$tmp" --index-file="$tags/names" docker/registry/v2/repositories
awk 'NR == FNR { there[$0]; next }
{ repository = $1; sub("/_manifests/tags/[^/]*$", "", repository)
  if (!((repository "/_manifests/revisions/sha256/" $2 "/link") in there)) print $1 }' "$tags/names" "$tmp.links" >"$tmp.gone" || exit
sed 's,^docker/registry/v2/repositories/,left out\, since its image is deleted: ,' "$tmp.gone"
[ ! -s "$tmp.gone" ] || { tar -C "$tags" -X "$tmp.gone" -xf "$tags.tar" && tar -C "$tags" -cf "$tags.tar" docker/registry/v2/repositories; } || exit
# The Perl program prints the image tags whose data (blobs) is missing from the storage.
# Garbage collection in registry 2.x leaves such broken tags behind, so they must not fail the backup.
# Argument: the blob folder. Stdin: lines of TAG MANIFEST.
list_broken_tags() { ! command -v perl >/dev/null || perl -e '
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
' "$at/docker/registry/v2/blobs/sha256" <"$tmp.links"; }
list_broken_tags >"$tags/$broken" || exit
sed 's,^docker/registry/v2/repositories/,copied as it is\, since the registry itself has not all of it: ,' "$tags/$broken"
tar -C "$tags" -rf "$tags.tar" "$broken" && tar -Af "$tmp" "$tags.tar" || exit
