runbook: 1
name: broken
hosts:
  r1: { address: 198.51.100.21 }
registry:
  hosts: [r1]
  version: '2.8'
  secret: env:REGISTRY_SECRET
  externalUrl: https://registry.example.com
  users: { alice: env:ALICE_PASSWORD }
  certificates: { ca: files/ca.pem, cert: files/ca.pem, key: 'env:KEY' }
  tokenServer: # ! RB1012 the registry has 'users' and a token server
    realm: https://auth.example.com/token
    service: registry.example.com
    issuer: auth.example.com
    jwks: files/ca.pem # ! RB1013 registry 2.8 does not read 'jwks'
    username: runbook
    password: env:TOKEN_PASSWORD
