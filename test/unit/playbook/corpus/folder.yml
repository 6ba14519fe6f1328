runbook: 1
name: broken
hosts:
  w1: { address: 198.51.100.11 }
steps:
  - name: Site
    file:
      path: /srv/site
      source: files/site
      validate: { argv: [test] }  # ! RB0228 delete 'validate'
