# Takes a release back. A record without specs is that of the stack's first release.
record=$1 stack=$2 folder=$3
. ./sendRequests.sh
. ../../steps/kinds/undoRecord.sh
. ./releaseRecords.sh
open_note "$record"
[ -d "$note" ] || { echo "the undo record $note is gone" >&2; exit 1; }
mkdir -p -- "$folder" && date +%s >"$folder/deployed" || exit
end_release "$stack" undone "$(cat "$note/run")" </dev/null
for file in "$note"/*.json; do [ -e "$file" ] || exec docker stack rm "$stack"; done
send_requests
let_update_begin
