# with base
ucp:
  version: 3.2.6
  managers: [m1]
  podCidr: 10.32.0.0/16  # ! RB0702 192.168.0.0/16
  adminPassword: env:UCP_ADMIN_PASSWORD
