# with base
hosts:
  m1: { address: 198.51.100.11 }
  m2: { address: 198.51.100.12 }
  m3: { address: 198.51.100.13 }
  d1: { address: 198.51.100.21 }
  d2: { address: 198.51.100.22 }
  d3: { address: 198.51.100.23 }
  w1: { address: 198.51.100.31 }
  lb1: { address: 198.51.100.10 }
  lb2: { address: 198.51.100.9 }
ucp:
  version: 3.2.6
  managers: [m1, m2, m3]
  workers: [w1]
  adminPassword: env:UCP_ADMIN_PASSWORD
dtr:
  version: 2.7.6
  externalUrl: https://dtr.example.com
  replicas:
    - host: d1
    - host: d2
    - host: d3
storage:
  kind: nfs
  url: nfs://198.51.100.40/export/dtr
loadBalancer:
  kind: haproxy
  hosts: [lb1, lb2]
  address: 198.51.100.9  # ! RB0631 already the address of host 'lb2'
  ucp: { name: ucp.example.com, port: 8443 }
  dtr:
    name: dtr.example.com
    bind: 198.51.100.10  # ! RB0633 not on the shared IP address
