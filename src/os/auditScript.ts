/**
 * Script that appends one line of JSON ($1) to the host's audit log. The log's folder depends on whether the user is root.
 * If the disk is full and runbook keeps its files in memory, the line is queued in `audit.waiting` (see hosts/agent/lease.sh).
 */
export const auditScript = `if [ "$(id -u)" = 0 ]; then folder=/var/log/runbook; else folder=$HOME/.runbook; fi
umask 077; mkdir -p "$folder" && printf '%s\\n' "$1" >> "$folder/audit.jsonl" ||
{ [ -e /var/lib/runbook/.in-memory ] && printf '%s\\n' "$1" >> /var/lib/runbook/audit.waiting; }`
