# with base
dtr:
  version: 2.7.6
  extraFlags: [--skip-network-test]  # ! RB0344 accept RB0344
  externalUrl: https://dtr.example.com
  replicas:
    - host: d1
