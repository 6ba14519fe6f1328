/** Appends its argument, one line of JSON, to the host's audit log: in /var/log/runbook for root, otherwise in ~/.runbook. */
export const auditScript = `if [ "$(id -u)" = 0 ]; then folder=/var/log/runbook; else folder=$HOME/.runbook; fi
umask 077; mkdir -p "$folder" && printf '%s\\n' "$1" >> "$folder/audit.jsonl"`
