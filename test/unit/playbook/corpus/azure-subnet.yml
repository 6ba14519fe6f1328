runbook: 1
name: broken
hosts:
  m1: { address: 172.20.1.4 }
  w1: { address: 172.20.2.5 }
docker:
  version: '19.03'
ucp:
  version: 3.2.6
  managers: [m1]
  workers: [w1]
  adminPassword: env:UCP_ADMIN_PASSWORD
  podCidr: 172.20.1.0/24  # ! RB0711 'w1' (172.20.2.5)
  extraFlags: [--cloud-provider=Azure]
