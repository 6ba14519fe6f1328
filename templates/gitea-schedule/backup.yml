# A nightly backup. Write your playbook for site.yml. Its backup.to must be a bucket, or a folder outside the checkout.
# The checkout lacks the backups' key: store it as the secret BACKUP_KEY, and write `encrypt: { identity: env:BACKUP_KEY }`.
# If the backup's job fails with exit code 21, the backup is complete, and the log names a risk that needs an edit.
# Put it into .gitea/workflows/ or .forgejo/workflows/. Each schedule has a file of its own, since Gitea 1.25 does not tell
# a job which one has started it.
name: runbook backup
on:
  schedule:
    - cron: '10 2 * * *'

jobs:
  backup:
    runs-on: bastion
    env:
      GITEA_TOKEN: ${{ github.token }}
      UCP_ADMIN_PASSWORD: ${{ secrets.UCP_ADMIN_PASSWORD }}
      BACKUP_KEY: ${{ secrets.BACKUP_KEY }}
    steps:
      - name: check out
        run: |
          # The token goes to git in the environment, which other users cannot read.
          export GIT_CONFIG_COUNT=1 GIT_CONFIG_KEY_0=http.extraHeader
          export GIT_CONFIG_VALUE_0="Authorization: Basic $(printf 'token:%s' "$GITEA_TOKEN" | base64 | tr -d '\n')"
          git init -q .
          git fetch -q "${GITHUB_SERVER_URL%/}/$GITHUB_REPOSITORY.git" '+refs/heads/*:refs/remotes/origin/*'
          git checkout -q --force --detach "$GITHUB_SHA"
      - run: runbook backup create site.yml --yes --lock-timeout 1h
