# Files beside a database, and no word on whether they are saved at one moment.
runbook: 1
name: stop-undecided
hosts: { m1: 198.51.100.11, m2: 198.51.100.12, m3: 198.51.100.13 }
docker: { version: '29' }
swarm: { managers: [m1, m2, m3] }
backup: { to: { directory: backups }, encrypt: { identity: file:backup.agekey } }
stacks:
  shop:
    files: [files/two-volumes.compose.yml]
    volumes:
      orders: { database: postgresql }
      uploads: { copy: true } # ! RB1472 stop: true
