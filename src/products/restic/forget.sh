# Deletes the snapshots of removed backup sets, and the data that only they use. Each argument is the tags of one set.
# Standard input has the snapshots that other sets name, as after a set's folder was copied. These stay, and so do their copies.
# The tags and a due pruning are noted first, so that the next call makes up for one that fails.
. ./restic.sh
cat >"$notes/named" || exit
for tags; do echo "$tags"; done >>"$home/removed" || exit
[ -s "$home/removed" ] || exit 0
set --
while read -r tags; do set -- "$@" --tag "$tags"; done <"$home/removed"
describe_snapshots "$@" >"$notes/snapshots"
snapshots=$(sed 's/"parent":"[0-9a-f]*"//' "$notes/snapshots" | grep -vFf "$notes/named" | pick_ids)
if [ -n "$snapshots" ]; then
  : >"$home/unpruned" || exit
  # shellcheck disable=SC2086
  try_with_progress forget --prune $snapshots || explain_failure $?
elif [ -e "$home/unpruned" ]; then
  try_with_progress prune || explain_failure $?
fi
rm -f "$home/removed" "$home/unpruned"
[ ! -e "$notes/summary" ] || sed -n 's/^total prune: .* \/ /restic has freed /p' "$notes/summary"
