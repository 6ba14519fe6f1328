# at 4: RB0225 circle.steps.yaml
runbook: 1
name: broken
hosts:
  w1: { address: 198.51.100.11 }
docker: { version: '19.03' }
steps:
  - uses: circle.steps.yaml  # ! RB0226 add it under 'with'
