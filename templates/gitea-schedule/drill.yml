# A weekly drill. Only schedule a drill on spare hosts (docs/spare-hosts.md): a drill checks no approvals.
# Put it into .gitea/workflows/ or .forgejo/workflows/. Each schedule has a file of its own, since Gitea 1.25 does not tell
# a job which one has started it.
name: runbook drill
on:
  schedule:
    - cron: '10 4 * * 1'

jobs:
  drill:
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
      - run: runbook drill run drill.yml --yes
      - if: always()
        run: runbook drill report --format html --out drill.html
      # Later versions of this action refuse to work with Gitea.
      - if: always()
        uses: actions/upload-artifact@v3
        with:
          name: drill
          path: drill.html
