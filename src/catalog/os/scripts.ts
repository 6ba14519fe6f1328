/** Appends one line of JSON ($1) to the host's audit log, which is in /var/log/runbook for root and in ~/.runbook for other users. */
export const auditScript = `if [ "$(id -u)" = 0 ]; then folder=/var/log/runbook; else folder=$HOME/.runbook; fi
umask 077; mkdir -p "$folder" && printf '%s\\n' "$1" >> "$folder/audit.jsonl"`
