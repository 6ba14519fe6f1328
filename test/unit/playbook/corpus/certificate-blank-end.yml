# with base
dtr:
  version: 2.7.6
  certificates:
    ca: files/ca.pem
    cert: files/blank-end.pem  # ! RB0205 exactly one newline
    key: file:files/key.txt
  externalUrl: https://dtr.example.com
  replicas:
    - host: d1
