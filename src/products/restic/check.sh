# Checks the repository's structure, and reads `$percent` of its data. Further arguments are the snapshots of backup sets, with `--` between two sets.
# Prints `missing ID` or `unreadable ID` for each bad one, and `errors` if the repository has any.
# restic does not say which snapshots an error concerns, so after an error sets are read until one is whole.
percent=$1
shift
. ./restic.sh
. ./findSnapshot.sh
list_snapshots
present=
for reference; do
  if [ "$reference" = -- ]; then present="$present --"
  elif find_snapshot "$reference"; then present="$present $reference=$found"
  else present="$present missing" && echo "missing $reference"; fi
done
if [ "$percent" = 0 ]; then set --; else set -- "--read-data-subset=$percent%"; fi
try_with_progress check "$@"
code=$?
[ $code != 0 ] || exit 0
grep -q 'repository contains errors' "$notes/errors" || explain_failure $code
head -n 8 "$notes/errors" >&2
echo errors
# The usual cache would hide damaged folders.
trap 'rm -rf "$notes" "$home/check"' EXIT
is_bad=
for snapshot in $present; do
  case $snapshot in
  --) [ -n "$is_bad" ] || break; is_bad=; continue ;;
  missing) is_bad=yes; continue ;;
  esac
  { try_restic dump --no-lock --cache-dir "$home/check" "${snapshot#*=}" /; echo $? >"$notes/code"; } |
    while [ "$(head -c 100M | wc -c)" != 0 ]; do echo; done
  [ "$(cat "$notes/code")" = 0 ] || { is_bad=yes && list_snapshots && echo "unreadable ${snapshot%=*}"; }
done
