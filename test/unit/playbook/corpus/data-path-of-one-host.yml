runbook: 1
name: broken
hosts:
  m1: { address: 198.51.100.11 }
  w1: { address: 198.51.100.21 }
docker:
  version: '19.03'
ucp:
  version: 3.2.6
  managers: [m1]
  workers: [w1]
  adminPassword: env:UCP_ADMIN_PASSWORD
  extraFlags: [--data-path-addr=10.9.0.1]  # ! RB0713 interface
