runbook: 1
name: broken
hosts:  # ! RB0121 a map
  - m1
  - d1
docker:
  version: '19.03'
ucp:
  version: 3.2.6
  managers: [m1]
  adminPassword: env:UCP_ADMIN_PASSWORD
dtr:
  version: 2.7.6
  externalUrl: https://dtr.example.com
  replicas:
    - host: d1
storage:
  kind: local
