# at 1: RB0105 runbook: 1
# nothing else
