runbook: 1
name: broken
hosts: {}  # ! RB0127 one
docker: { version: '19.03' }
