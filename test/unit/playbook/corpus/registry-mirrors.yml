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
  mirrorOf: { url: https://registry-1.docker.io }
storage:
  kind: nfs  # ! RB1008 delete 'storage'
  url: nfs://198.51.100.40/export
loadBalancer:
  kind: haproxy
  hosts: [lb1]
  registry: { name: registry.example.com }
