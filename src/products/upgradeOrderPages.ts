import type { RulePage } from '../plan/finding.ts'

export const upgradeOrderPages: readonly RulePage[] = [
  {
    code: 'RB0815',
    title: 'The requested versions cannot be reached by any supported upgrade order',
    severity: 'error',
    acceptable: true,
    why: 'runbook upgrades Docker Engine, UCP and DTR in turns, so that their versions stay compatible throughout. For the requested versions, every possible order would pass through an incompatible combination.',
    fix: 'Often an engine between the old and the new one is missing: write it in docker.upgrade.through. If you accept the finding, all engines are upgraded first, then UCP, then DTR.',
    sources: [
      'https://docs.mirantis.com/mke4/3.9/release-notes/3-9-7/',
      'https://github.com/docker/docs/blob/master/ee/upgrade.md',
    ],
  },
  {
    code: 'RB0814',
    title: 'The cluster is not healthy enough for a multi-stage upgrade',
    severity: 'error',
    why: 'This upgrade has several stages, which upgrade Docker Engine, UCP and DTR in turns. All managers and DTR replicas must be healthy before it starts. To repair them first, set the playbook back to the versions that are running now.',
    fix: 'Set the playbook to the running versions and run `runbook apply` to repair the cluster. Then set the new versions again.',
    sources: ['https://github.com/docker/docs/blob/master/ee/ucp/admin/install/upgrade.md'],
  },
  {
    code: 'RB1145',
    title: 'MKE 3.8 can restart the containers of all workers at once',
    severity: 'warning',
    acceptable: true,
    why: 'MKE 3.8 ships Kubernetes 1.31, which computes container hashes differently and therefore restarts running containers. The vendor recommends upgrading the workers in batches.',
    fix: 'Write `ucp.upgrade.workersAtOnce`: workers are then upgraded in waves of that size.',
    sources: ['https://docs.mirantis.com/mke/3.8/ops/upgrades-and-migrations/upgrade-mke.html'],
  },
]
