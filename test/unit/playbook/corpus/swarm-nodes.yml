# Two managers, and labels for a host that is no node.
runbook: 1
name: nodes
hosts:
  m1: { address: 198.51.100.11 }
  m2: { address: 198.51.100.12 }
  w1: { address: 198.51.100.31 }
docker:
  version: '20.10'
swarm:
  managers: [m1, m2]  # ! RB0321 use 3 managers
  workers: [w1, m2]  # ! RB0212 as a manager or as a worker
  nodes:
    w2: { labels: { disk: ssd } }  # ! RB0244 nor a worker of this swarm
