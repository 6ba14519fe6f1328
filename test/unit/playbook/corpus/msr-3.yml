# with base
dtr:
  version: 3.1.2  # ! RB0405 2.5 to 2.10
  externalUrl: https://dtr.example.com
  replicas:
    - host: d1
