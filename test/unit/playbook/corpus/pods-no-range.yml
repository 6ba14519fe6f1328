# with base
ucp:
  version: 3.2.6
  managers: [m1]
  podCidr: 192.168.1.0/16  # ! RB0705 write 192.168.0.0/16
  adminPassword: env:UCP_ADMIN_PASSWORD
