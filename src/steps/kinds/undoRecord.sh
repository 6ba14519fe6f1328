# Functions for undo records. A record is a folder on the host where a step saves the old state for `runbook rollback`.
# - `open_note NAME` sets `$note` to the folder.
# - `begin_note NAME` starts a new record in place of the previous one, and `end_note` marks it as complete.
# An incomplete record from an interrupted attempt is kept, because it holds the state from before that attempt.
open_note() { note=$HOME/.runbook/undo/$1; [ ! -O /var/lib/runbook ] || note=/var/lib/runbook/undo/$1; }
begin_note() {
  open_note "$1"
  [ -e "$note/unfinished" ] || { rm -rf -- "${note%/*}" && (umask 077 && mkdir -p -- "$note") && : >"$note/unfinished"; }
}
end_note() { rm -f -- "$note/unfinished"; }
