# Claims an empty host for a drill, and ends the commands that a killed drill has left running.
cluster=$1 new_drill=$2
shift 2
. ./holdings.sh
# Only a running engine is sure to show all that it has.
! has_engine || systemctl start docker || exit
holdings=$(list_holdings "$@") || exit
held=$(printf '%s\n' "$holdings" | grep -m 1 '^holds ') && fail "this host $held, so no drill may use it"
if [ -n "$drill" ] && [ "$drill" != "$new_drill" ]; then
  for job in /var/lib/runbook/jobs/"$drill".*; do
    sh -c @ABORT_JOB@ runbook-abort "${job##*/}" "{\"at\":\"$(date -u +%FT%TZ)\",\"run\":\"$drill\",\"did\":\"aborted\"}" "ended by drill $new_drill" >/dev/null || exit
  done
fi
mkdir -p "${claim%/*}" && { echo "$cluster $new_drill" && for folder; do identify_folder "$folder"; done; } >$claim.new && sync $claim.new && mv $claim.new $claim
