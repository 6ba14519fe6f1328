# Functions for the blobs in the storage `$at`. They run with `$as_user`, and name a blob `/sha256/XX/DIGEST/data`.
# - `pick_blobs` prints the blobs that its input mentions, and `list_blobs` those in the storage.
# - `set_broken_aside` reads blobs, and renames each one that does not match its digest.
# shellcheck disable=SC2086,SC2154
blobs=$at/docker/registry/v2/blobs
pick_blobs() { LC_ALL=C grep -o '/sha256/[0-9a-f]\{2\}/[0-9a-f]\{64\}/data' | sort -u; }
list_blobs() { $as_user find "$blobs/" -name data -type f 2>/dev/null | pick_blobs; }
set_broken_aside() {
  broken=$(BLOBS=$blobs awk -F / '{ print $4 "  " ENVIRON["BLOBS"] $0 }' | LC_ALL=C $as_user sha256sum --check 2>/dev/null | grep ': FAILED$' | pick_blobs)
  [ -n "$broken" ] || return 0
  for blob in $broken; do $as_user mv -f "$blobs$blob" "$blobs$blob.broken" || return; done
  echo "warning[@BROKEN_BLOBS@] layers that did not match their digests were renamed to data.broken: $(echo "$broken" | wc -l) in $blobs" >&2
}
