drill: 1 # ! RB0122 `runbook drill plan FILE`
name: lb-loss
cluster: { playbook: ../dtr-ha.yml }
phases: []
