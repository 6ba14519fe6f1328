# with base
dtr:
  version: 2.7.6
  externalUrl: https://dtr.example.com
  replicas:
    - host: dl  # ! RB0201 did you mean
