runbook: 1
name: lines
hosts: { m1: { address: 198.51.100.11 } }
docker: { version: '19.03' }
steps:
  - name: Put script
    file:
      source: files/windows.sh # ! RB0219 'files/windows.sh' has Windows line endings
      path: /usr/local/bin/run.sh
      mode: '0755'
