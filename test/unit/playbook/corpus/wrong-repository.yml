# with base
ucp:
  version: 3.2.6
  repository: mirantis  # ! RB0404 'docker'
  managers: [m1]
  adminPassword: env:UCP_ADMIN_PASSWORD
dtr:
  version: 2.7.8
  repository: docker  # ! RB0404 'mirantis'
  externalUrl: https://dtr.example.com
  replicas:
    - host: d1
