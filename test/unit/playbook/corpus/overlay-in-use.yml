# with base
dtr:
  version: 2.7.6
  extraFlags: ['--overlay-subnet=198.51.100.0/24']  # ! RB0706 unused address range
  externalUrl: https://dtr.example.com
  replicas:
    - host: d1
