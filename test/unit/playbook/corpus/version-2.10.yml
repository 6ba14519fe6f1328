runbook: 1
name: broken
hosts:
  m1: { address: 198.51.100.11 }
  d1: { address: 198.51.100.21 }
docker:
  version: '19.03'
ucp:
  version: 3.2.6
  managers: [m1]
  adminPassword: env:UCP_ADMIN_PASSWORD
dtr:
  version: 2.10  # ! RB0121 Full product version (X.Y.Z)
  externalUrl: https://dtr.example.com
  replicas:
    - host: d1
storage:
  kind: local
