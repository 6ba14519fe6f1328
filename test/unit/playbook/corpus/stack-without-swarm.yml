runbook: 1
name: alone
hosts:
  m1: { address: 198.51.100.11 }
docker:
  version: 19.03.15
stacks:  # ! RB1301 swarm
  shop:
    files: [files/loose.compose.yml]
