runbook: 1
name: broken
hosts:
  r1: { address: 198.51.100.21 }
registry:
  hosts: [r1]
  version: '3'
  image: mirror.example.com:5000/library/registry:2.8.3 # ! RB1010 the image contains registry 2.8.3, but 'version' is 3
  port: 443 # ! RB1011 a container that runs as user 5000 cannot listen on port 443
  secret: env:REGISTRY_SECRET
  externalUrl: https://registry.example.com
  users: { alice: env:ALICE_PASSWORD }
  certificates: { ca: files/ca.pem, cert: files/ca.pem, key: 'env:KEY' }
storage:
  kind: swift # ! RB1009 registry 3 has no driver for Swift
  authUrl: https://swift.example.com/v3
  username: images
  password: env:SWIFT_PASSWORD
  container: images
