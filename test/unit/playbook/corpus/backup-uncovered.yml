# A backup that says nothing of a service's data.
runbook: 1
name: backup-uncovered
hosts: { e1: 198.51.100.11, e2: 198.51.100.12, e3: 198.51.100.13 }
backup: { to: { directory: backups }, encrypt: { identity: file:backup.agekey } }
services:
  cache: { healthy: cache-health } # ! RB0526 disposable
