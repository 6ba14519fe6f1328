runbook: 1 # ! RB0123 no 'docker'
name: no-engine
hosts:
  m1: { address: 198.51.100.11 }
ucp:
  version: 3.2.6
  managers: [m1]
  adminPassword: env:UCP_ADMIN_PASSWORD
