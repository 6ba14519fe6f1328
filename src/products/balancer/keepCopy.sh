# `keep_copy` saves the configuration `$cfg` beside itself, unless it is the one that `note_written` has seen last.
# The first foreign one becomes `.before-runbook`. Any other is named by its checksum, so that no copy replaces another.
# shellcheck disable=SC2154
keep_copy() {
  [ -e "$cfg" ] || return 0
  sum=$(cksum <"$cfg") || return
  [ "$sum" != "$(cat "$cfg.cksum" 2>/dev/null)" ] || return 0
  copy=$cfg.kept-${sum%% *}
  grep -q '^# Written by runbook' "$cfg" || [ -e "$cfg.before-runbook" ] || copy=$cfg.before-runbook
  cp -p "$cfg" "$copy" && echo "runbook: the former configuration is kept as $copy"
}
note_written() { cksum <"$cfg" >"$cfg.cksum"; }
