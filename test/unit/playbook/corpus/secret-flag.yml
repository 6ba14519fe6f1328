# with base
dtr:
  version: 2.7.6
  extraFlags: ['--ucp-password=hunter2']  # ! RB0342 command line
  externalUrl: https://dtr.example.com
  replicas:
    - host: d1
