runbook: 1
name: one
hosts:
  a: { address: 198.51.100.11 }
steps:
  - name: Say a word
    hosts: [a]
    command:
      argv: [echo, "a\0b"] # ! RB0119 NUL
      creates: /etc/said
