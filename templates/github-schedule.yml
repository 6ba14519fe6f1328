# Scheduled checks: a nightly backup, an hourly check of health and drift, and a weekly drill.
# Put it into .github/workflows/, and write your playbook for site.yml and your drill for drill.yml.
# Only schedule a drill on spare hosts (docs/spare-hosts.md): a drill checks no approvals.
# The playbook's backup.to must outlast the job: a bucket, or a folder outside the checkout.
# The checkout lacks the backups' key: store it as the secret BACKUP_KEY, and write `encrypt: { identity: env:BACKUP_KEY }`.
# If the backup's job fails with exit code 21, the backup is complete, and the log names a risk that needs an edit.
# Write a commit's full sha for every <sha>. GitHub tells the person who last edited a `cron` line when a run fails.
name: runbook schedule
on:
  schedule:
    - cron: '10 2 * * *'
    - cron: '40 * * * *'
    - cron: '10 4 * * 1'

permissions:
  contents: read

jobs:
  backup:
    if: github.event.schedule == '10 2 * * *'
    runs-on: self-hosted
    timeout-minutes: 720
    environment: production
    steps:
      - uses: actions/checkout@<sha>
      - run: runbook backup create site.yml --yes --lock-timeout 1h
        env:
          UCP_ADMIN_PASSWORD: ${{ secrets.UCP_ADMIN_PASSWORD }}
          BACKUP_KEY: ${{ secrets.BACKUP_KEY }}

  drift:
    if: github.event.schedule == '40 * * * *'
    runs-on: self-hosted
    environment: production
    steps:
      - uses: actions/checkout@<sha>
      - run: runbook status site.yml && runbook plan site.yml --detailed-exitcode
        env:
          UCP_ADMIN_PASSWORD: ${{ secrets.UCP_ADMIN_PASSWORD }}

  drill:
    if: github.event.schedule == '10 4 * * 1'
    runs-on: self-hosted
    timeout-minutes: 720
    environment: production
    steps:
      - uses: actions/checkout@<sha>
      - run: runbook drill run drill.yml --yes
        env:
          UCP_ADMIN_PASSWORD: ${{ secrets.UCP_ADMIN_PASSWORD }}
          BACKUP_KEY: ${{ secrets.BACKUP_KEY }}
      - if: '!cancelled()'
        run: runbook drill report --format html --out drill.html
      - if: '!cancelled()'
        uses: actions/upload-artifact@<sha>
        with:
          name: drill
          path: drill.html
