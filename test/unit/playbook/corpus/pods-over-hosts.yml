# with base
ucp:
  version: 3.2.6
  managers: [m1]
  podCidr: 198.51.0.0/16  # ! RB0701 no host
  adminPassword: env:UCP_ADMIN_PASSWORD
