# with base
dtr:
  version: 2.7.6
  extraFlags: [--unsafe-join]  # ! RB0343 delete it
  externalUrl: https://dtr.example.com
  replicas:
    - host: d1
