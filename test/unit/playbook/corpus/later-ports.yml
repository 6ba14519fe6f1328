# with base
docker:
  version: '25.0'
ucp:
  version: 3.7.16
  managers: [m1]
  controllerPort: 9055  # ! RB0709 443
  adminPassword: env:UCP_ADMIN_PASSWORD
dtr:
  version: 2.9.16
  externalUrl: https://dtr.example.com:9100
  replicas:
    - host: d1
      httpPort: 9091  # ! RB0709
      httpsPort: 9100  # ! RB0709
