# at 5: RB0121 a list
runbook: 1
name: broken
hosts:
  m1: &m { address: 198.51.100.11, roles: *m }  # ! RB0111 *m
  d1: { address: 198.51.100.21 }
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
