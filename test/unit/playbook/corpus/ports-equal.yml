# with base
dtr:
  version: 2.7.6
  externalUrl: https://dtr.example.com
  replicas:
    - { host: d1, httpPort: 443 }  # ! RB0708 change one
