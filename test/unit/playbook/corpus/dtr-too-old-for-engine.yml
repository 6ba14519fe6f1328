# with base
docker:
  version: '29'
ucp:
  version: 3.8.11
  managers: [m1]
  adminPassword: env:UCP_ADMIN_PASSWORD
dtr:
  version: 2.9.28  # ! RB0408 set dtr.version to 2.10.0
  externalUrl: https://dtr.example.com
  replicas: [d1]
