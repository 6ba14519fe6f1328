runbook: 1
name: broken
hosts:
  r1: { address: 198.51.100.21 }
  r2: { address: 198.51.100.22 }
  lb1: { address: 198.51.100.10 }
registry:
  hosts: [r1, r2]
  version: '2.8'
  secret: env:REGISTRY_SECRET
  users: { alice: env:ALICE }
  certificates: { ca: files/ca.pem, cert: files/ca.pem, key: env:KEY }
storage: 
  kind: azure  # ! RB1003 s3
  accountName: images
  accountKey: env:AZURE
  container: images
loadBalancer:
  kind: haproxy
  hosts: [lb1]
  registry: { name: registry.example.com }
