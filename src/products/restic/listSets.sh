# Prints `ID TAGS` for each snapshot with the files of one of `$cluster`'s backup sets, oldest first, and `data` if it has other snapshots.
# Prints `absent` if there is no repository. It takes no lock, and leaves nothing on the host.
cluster=$1
RB_RESTIC_FOLDER=/
. ./restic.sh
time_limit='timeout -k 10 40'
try_restic snapshots --json --no-lock --no-cache >"$notes/json"
code=$?
[ $code != 10 ] || { echo absent; exit 0; }
[ $code = 0 ] || explain_failure $code
split_snapshots | grep -F "\"hostname\":\"$cluster/set\"" | sed -n 's/.*"tags":\[\([^]]*\)\].*"id":"\([0-9a-f]*\)".*/\2 \1/p' | tr -d '"'
! grep -qF "\"hostname\":\"$cluster/" "$notes/json" || echo data
