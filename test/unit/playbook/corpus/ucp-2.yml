# with base
ucp:
  version: 2.2.5  # ! RB0405 3.x
  managers: [m1]
  adminPassword: env:UCP_ADMIN_PASSWORD
