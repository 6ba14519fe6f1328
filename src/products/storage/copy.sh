# Copies what the new storage lacks or has otherwise. It deletes nothing, and a file that was cut short is copied again.
# Arguments: those of listDifferences.sh filled up to four, and `layers` or `all`.
# `layers` leaves out manifests' links and tags, so that an image that a client deletes meanwhile does not come back.
# shellcheck disable=SC2154
extent=$5 access=rw wanted=.
[ "$extent" = all ] || wanted='^blobs/|/_layers/sha'
. ./listDifferences.sh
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
echo "copied $(wc -l <"$work/due") of $(wc -l <"$work/old") files"
