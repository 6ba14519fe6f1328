runbook: 1
name: broken
hosts:
  r1: { address: 198.51.100.21 }
registry:  # ! RB1004 certificates
  hosts: [r1]
  version: '2.8'
  secret: env:REGISTRY_SECRET
  users: { alice: env:ALICE_PASSWORD }
storage:
  kind: s3
  bucket: images
  region: auto
  endpoint: https://storage.googleapis.com  # ! RB1018 nfs
