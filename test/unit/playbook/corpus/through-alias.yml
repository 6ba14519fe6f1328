runbook: 1
name: broken
hosts:
  m1: { address: 198.51.100.11 }
  d1: { address: 198.51.100.21 }
docker:
  version: '19.03'
  install: { manager: apt, packages: ['docker-ee=5:19.03.1'] }
ucp:
  version: &v 19.03  # ! RB0121 Full product version (X.Y.Z)
  managers: [m1]
  adminPassword: env:UCP_ADMIN_PASSWORD
dtr:
  version: 2.7.6
  externalUrl: https://dtr.example.com
  replicas:
    - host: d1
storage:
  kind: local
