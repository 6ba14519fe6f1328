# with base
dtr:
  version: 2.7.6
  externalUrl: https://dtr.example.com
  replicas:  # ! RB0316 three
    - host: d1
