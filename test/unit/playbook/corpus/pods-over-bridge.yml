# with base
ucp:
  version: 3.2.6
  managers: [m1]
  podCidr: 172.16.0.0/12  # ! RB0704 another
  adminPassword: env:UCP_ADMIN_PASSWORD
