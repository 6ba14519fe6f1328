# with base
dtr:
  version: 2.99.0  # ! RB0403 2.9, 2.10
  externalUrl: https://dtr.example.com
  replicas:
    - host: d1
