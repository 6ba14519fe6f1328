# with base
dtr:
  version: 2.6.14  # ! RB0402 use 2.7.x
  externalUrl: https://dtr.example.com
  replicas:
    - host: d1
