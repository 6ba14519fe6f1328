# with base
hostsFrom: { file: ../../../support/fixtures/hostsFrom/ansible.json, groups: [proxied] }  # ! RB0134 runbook_jump
