# with base
ucp:
  version: 3.2.6
  managers: [m1]  # ! RB0324 use 3 managers
  adminPassword: env:UCP_ADMIN_PASSWORD
