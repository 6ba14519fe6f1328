runbook: 1
name: broken
hosts:
  r1: { address: 198.51.100.21 }
registry:  # ! RB1004 certificates
  hosts: [r1]
  version: '2.8'
  secret: env:REGISTRY_SECRET
  mirrorOf:
    url: https://registry.example.com
    username: team  # ! RB1015 users
    password: env:TEAM_PASSWORD
    testImage: team/app
