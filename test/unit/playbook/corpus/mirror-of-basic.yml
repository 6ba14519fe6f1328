runbook: 1
name: broken
hosts:
  r1: { address: 198.51.100.21 }
registry:  # ! RB1004 certificates
  hosts: [r1]
  version: '2.8'
  secret: env:REGISTRY_SECRET
  users: { alice: env:ALICE_PASSWORD }
  mirrorOf:
    url: https://registry.example.com
    username: team  # ! RB1014 testImage
    password: env:TEAM_PASSWORD
