# with base
docker:
  version: '23.0'
ucp:
  version: 3.7.1
  managers: [m1]
  adminPassword: env:UCP_ADMIN_PASSWORD
dtr:
  version: 2.10.0
  externalUrl: https://dtr.example.com
  replicas:
    - host: d1
storage:
  kind: swift  # ! RB0508 another
  authUrl: https://keystone.example.com/v3
  username: dtr
  password: env:SWIFT_PASSWORD
  container: dtr
