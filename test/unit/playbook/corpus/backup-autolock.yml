# Backups of a swarm that Docker could not restore.
runbook: 1
name: locked
hosts: { m1: 198.51.100.11, m2: 198.51.100.12, m3: 198.51.100.13 }
docker: { version: '26.1' }
swarm:
  managers: [m1, m2, m3]
  autolock: true # ! RB0526 false
backup: # ! RB0523 recipients
  to: { directory: backups }
