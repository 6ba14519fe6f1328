runbook: 1
name: broken
hosts:
  m1: { address: 198.51.100.11 }
docker:
  version: '19.03'
ucp:
  version: 3.2.6
  managers: [m1]
  adminPassword: env:UCP_ADMIN_PASSWORD
bundle: nowhere  # ! RB0230 bundle.json does not exist
