# with base
ucp:
  version: 3.12.1  # ! RB0403 known: 3.0
  managers: [m1]
  adminPassword: env:UCP_ADMIN_PASSWORD
