# with base
dtr:
  version: 2.7.6
  externalUrl: https://198.51.100.21  # ! RB0610 fully qualified
  replicas:
    - host: d1
