# with base
dtr:
  version: 2.7.6
  externalUrl: https://dtr.example.com:8443
  replicas:
    - { host: d1, httpsPort: 8443 }  # ! RB0710 4443
