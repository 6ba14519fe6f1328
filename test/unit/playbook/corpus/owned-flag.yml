# with base
ucp:
  version: 3.2.6
  managers: [m1]
  extraFlags: ['--san=x.example.com']  # ! RB0341 'ucp.sans'
  adminPassword: env:UCP_ADMIN_PASSWORD
