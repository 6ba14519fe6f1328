# --set relase=r4
runbook: 1
name: broken
hosts:
  w1: { address: 198.51.100.11, roles: [web, db] }
roles:
  web: { vars: { port: 80 } }
  db: { vars: { port: 5432 } }  # ! RB0221 set it on w1
  wbe: { vars: { port: 81 } }  # ! RB0220 'web'
vars:  # ! RB0223 'release'
  release: r3
  size:  # ! RB0222 --set size=VALUE
steps:
  - name: Release
    file: { path: /srv/release, content: "${{ vars.release }}" }
