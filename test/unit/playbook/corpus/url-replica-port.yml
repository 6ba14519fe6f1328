# with base
dtr:
  version: 2.7.6
  externalUrl: https://dtr.example.com:4443  # ! RB0606 write https://dtr.example.com:443
  replicas:
    - host: d1
