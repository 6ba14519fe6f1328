runbook: 1
name: broken
hosts:
  w1: { address: 198.51.100.11 }
docker: { version: '19.03' }
steps:
  - name: Release
    after: docker
    atOnce: 0%  # ! RB0125 25%
    steps:
      - name: File
        before: docker  # ! RB0224 write it on 'Release'
        file: { path: /srv/release, content: r4 }
