# at 8: RB1004 certificates
runbook: 1
name: broken
hosts:
  r1: { address: 198.51.100.21 }
  r2: { address: 198.51.100.22 }
  lb1: { address: 198.51.100.10 }
registry:  # ! RB1005 users
  hosts: [r1, r2]
  version: '2.8'
  secret: env:REGISTRY_SECRET
  externalUrl: http://other.example.com  # ! RB1006 delete 'registry.externalUrl'
storage: { kind: local }  # ! RB1001 nfs, s3 or swift
loadBalancer:
  kind: haproxy
  hosts: [lb1]
  registry: { name: registry.example.com }
