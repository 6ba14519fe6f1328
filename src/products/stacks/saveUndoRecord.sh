# Saves the specs of the release that last ran, once in a run, and marks the new release as
# unfinished. If the release before is unfinished too and `$UNREADY` is set, that release's record is kept and copied.
# Standard input: `SERVICE SPEC` in each line.
record=$1 run=$3
. ../../steps/kinds/undoRecord.sh
open_note "$record"
noted_run=
[ ! -e "$note/run" ] || noted_run=$(cat "$note/run") || exit
[ "$noted_run" != "$run" ] || exit 0
records=${note%/*}
umask 077
rm -rf -- "$records.new" && mkdir -p -- "$records.new" || exit
set -- "$records"/*/unfinished
set -- "${1%/*}"/*.json
if [ -n "$UNREADY" ] && [ -e "$1" ] && [ -e "${1%/*}/unfinished" ]; then
  cp -- "$@" "$records.new" || exit
  outdated=$note
else
  while read -r name spec; do printf '%s\n' "$spec" >"$records.new/$name.json" || exit; done
  outdated=$records
fi
echo "$run" >"$records.new/run" && : >"$records.new/unfinished" || exit
rm -rf -- "$outdated" && mkdir -p -- "$records" && mv -- "$records.new" "$note"
