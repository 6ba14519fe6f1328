# Installs the load balancer's new configuration and reloads it. On failure, it restores the old one.
# A reload reports success even if the ports cannot be bound. So the code also waits until the shell function `is_loaded` has
# confirmed the new configuration three times in a row.
# The surrounding script must define `$cfg`, `$new`, `$unit`, `prepare CONFIG` and `is_loaded`.
# shellcheck disable=SC2154
. ./keepCopy.sh
next=$cfg; [ ! -e "$new" ] || next=$new
prepare "$next" || { [ ! -e "$cfg" ] || prepare "$cfg" >/dev/null 2>&1; exit 1; }
if [ -e "$new" ]; then
  [ ! -e "$cfg" ] || cp -p "$cfg" "$cfg.former" || exit 1
  keep_copy || exit 1
  mv -f "$new" "$cfg" || exit 1
fi
systemctl enable "$unit" || exit 1
if systemctl is-active --quiet "$unit"; then undo=reload-or-restart; systemctl reload "$unit" || systemctl restart "$unit"
else undo=stop; systemctl reset-failed "$unit" 2>/dev/null; systemctl restart "$unit"; fi
[ $? = 0 ] && deadline=$(($(date +%s) + 30)) || deadline=0
answers=0
while [ "$answers" -lt 3 ]; do
  if [ "$(date +%s)" -gt "$deadline" ]; then
    [ ! -e "$cfg.former" ] || { mv -f "$cfg.former" "$cfg" && prepare "$cfg"; }
    systemctl "$undo" "$unit"
    echo "runbook: $unit did not load the new configuration, so the former one was put back. See why: journalctl -u $unit" >&2
    exit 1
  fi
  sleep 0.1
  if is_loaded; then answers=$((answers + 1)); else answers=0; fi
done
[ "$next" = "$cfg" ] || note_written
rm -f "$cfg.former"
