# with base
dtr:
  version: 2.7.6
  certificates:
    ca: files/ca.txt  # ! RB0205 not a certificate
    cert: files/key.txt  # ! RB0205 private key
    key: file:files/key.txt
  externalUrl: https://dtr.example.com
  replicas:
    - host: d1
