runbook: 1
name: broken
hosts:
  m1: { address: 198.51.100.11 }
  d1: { address: 198.51.100.21 }
  lb1: { address: 198.51.100.10 }
docker:
  version: '19.03'
ucp:
  version: 3.2.6
  managers: [m1]
  workers: [d1]
  adminPassword: env:UCP_ADMIN_PASSWORD
storage:
  kind: local
loadBalancer:
  kind: haproxy
  hosts: [lb1]
  ucp: { name: ucp.example.com }
  dtr: { name: dtr.example.com, port: 444 }  # ! RB0616 delete
