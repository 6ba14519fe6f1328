# 'ucp' makes a swarm by itself.
runbook: 1
name: both
hosts:
  m1: { address: 198.51.100.11 }
docker:
  version: 19.03.15
ucp:
  version: 3.2.6
  managers: [m1]  # ! RB0324 use 3 managers
  adminPassword: env:UCP_ADMIN_PASSWORD
swarm:  # ! RB0245 can be in only one swarm
  managers: [m1]  # ! RB0324 use 3 managers
