# Backups of a cluster of one manager, whose keys lie in the clear, without images, through hosts that do something else.
# at 12: RB0520 copy
# at 12: RB0523 runbook new key
runbook: 1
name: backup
hosts:
  m1: { address: 198.51.100.11 }
  d1: { address: 198.51.100.21 }
docker: { version: '18.09' }
ucp: { version: 3.1.7, managers: [m1], adminPassword: env:UCP_ADMIN_PASSWORD }
dtr: { version: 2.6.6, externalUrl: 'https://dtr.example.com', replicas: [{ host: d1 }] }
backup: # ! RB0524 stopEngine
  to: { directory: backups }
  passphrase: env:UCP_BACKUP_PASSPHRASE # ! RB0522 encrypt
  swarmHost: d1 # ! RB0525 ucp.managers
  replica: m1 # ! RB0525 dtr.replicas
