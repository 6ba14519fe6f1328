# with base
hosts:
  m1: { address: 198.51.100.11, site: a }
  m2: { address: 198.51.100.12, site: b }
  m3: { address: 198.51.100.13, site: c }
  d1: { address: 198.51.100.21, site: a }
  d2: { address: 198.51.100.22, site: a }
  d3: { address: 198.51.100.23, site: b }
  w1: { address: 198.51.100.31 }
  lb1: { address: 198.51.100.10 }
ucp:
  version: 3.2.6
  managers: [m1, m2, m3]
  workers: [w1]
  adminPassword: env:UCP_ADMIN_PASSWORD
dtr:
  version: 2.7.6
  externalUrl: https://dtr.example.com
  replicas:  # ! RB0319 other sites
    - host: d1
    - host: d2
    - host: d3
storage:
  kind: nfs
  url: nfs://198.51.100.40/export/dtr
loadBalancer:
  kind: haproxy
  hosts: [lb1]
  ucp: { name: ucp.example.com, port: 8443 }
  dtr: { name: dtr.example.com }
