# with base
ucp:
  version: 3.2.6
  managers: [m1]
  controllerPort: 12386  # ! RB0709 443
  adminPassword: env:UCP_ADMIN_PASSWORD
