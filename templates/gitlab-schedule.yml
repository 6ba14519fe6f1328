# Scheduled checks: a nightly backup, a check of health and drift, and a weekly drill. Include it, and set the variables
# of gitlab.yml, and RUNBOOK_DRILL to your drill. Then add three pipeline schedules, with the descriptions "runbook backup",
# "runbook drift" and "runbook drill". Before GitLab 17.8, give each the variable RUNBOOK_TASK instead: backup, drift or drill.
# That needs the project's CI/CD setting "Minimum role to use pipeline variables" to allow the schedule's owner.
# Only schedule a drill on spare hosts (docs/spare-hosts.md): a drill checks no approvals.
# The playbook's backup.to must outlast the job: a bucket, or a folder outside the checkout.
# The checkout lacks the backups' key: store its line AGE-SECRET-KEY-… as the masked and protected variable BACKUP_KEY,
# and write `encrypt: { identity: env:BACKUP_KEY }`.
# If the backup's job fails with exit code 21, the backup is complete, and the log names a risk that needs an edit.

.runbook schedule:
  tags: [$RUNBOOK_RUNNER]
  environment: { name: production, action: access }
  # A backup may wait an hour before it begins, which is GitLab's default limit.
  timeout: 12h
  before_script:
    - runbook() { ${RUNBOOK_COMMAND:?must say how to start your build of runbook} "$@"; }

runbook backup:
  extends: .runbook schedule
  rules:
    - if: $CI_PIPELINE_SOURCE == "schedule" && ($CI_PIPELINE_SCHEDULE_DESCRIPTION == "runbook backup" || $RUNBOOK_TASK == "backup")
  script:
    - runbook backup create "$RUNBOOK_PLAYBOOK" --yes --lock-timeout 1h

runbook drift:
  extends: .runbook schedule
  rules:
    - if: $CI_PIPELINE_SOURCE == "schedule" && ($CI_PIPELINE_SCHEDULE_DESCRIPTION == "runbook drift" || $RUNBOOK_TASK == "drift")
  script:
    - runbook status "$RUNBOOK_PLAYBOOK"
    - runbook plan "$RUNBOOK_PLAYBOOK" --detailed-exitcode

runbook drill:
  extends: .runbook schedule
  rules:
    - if: $CI_PIPELINE_SOURCE == "schedule" && ($CI_PIPELINE_SCHEDULE_DESCRIPTION == "runbook drill" || $RUNBOOK_TASK == "drill")
  script:
    - runbook drill run "$RUNBOOK_DRILL" --yes || code=$?
    - runbook drill report --format html --out drill.html
    - exit "${code:-0}"
  artifacts:
    when: always
    paths: [drill.html]
