# with base
dtr:
  version: 2.7.6
  externalUrl: https://dtr.example.com
  replicas:  # ! RB0316 use 3 replicas
    - host: d1
