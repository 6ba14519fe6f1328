import type { RulePage } from '../../plan/finding.ts'

/** Explanations of the errors in a drill file that the schema cannot catch. */
export const drillPages: readonly RulePage[] = [
  {
    code: 'RB0950',
    severity: 'error',
    title: 'The drill names a host that is not in its playbook',
    why: 'A fault on a host outside the cluster under test would break something else, or nothing.',
    fix: 'Name a host of the playbook given under `cluster`.',
  },
  {
    code: 'RB0951',
    severity: 'error',
    title: 'The drill names a role that is not in its playbook',
    why: 'Roles are manager, worker, dtr, registry, loadBalancer and those that the playbook defines.',
    fix: 'Use one of these roles, or name hosts.',
  },
  {
    code: 'RB0952',
    severity: 'error',
    title: 'The drill names a site that is not in its playbook',
    why: "A site exists if a host of the playbook has it as its 'site'.",
    fix: "Give the hosts their 'site', or name hosts.",
  },
  {
    code: 'RB0953',
    severity: 'error',
    title: "The drill's selection matches no host",
    why: 'The drill would pass without having tested anything.',
    fix: 'Name a role and a site that have hosts in common, or name hosts.',
  },
  {
    code: 'RB0954',
    severity: 'error',
    title: 'Two phases of the drill have the same name',
    why: 'Answers and measurements are stored under the names of the phases.',
    fix: "Give one of them another 'id'.",
  },
  {
    code: 'RB0955',
    severity: 'error',
    title: 'The drill names an unknown recipe',
    why: 'A drill recovers with the recipes of `runbook recover`, and there is none of this name.',
    fix: '`runbook recover FILE` lists the recipes. `apply` means applying the playbook.',
  },
  {
    code: 'RB0956',
    severity: 'warning',
    title: 'The canaries (test clients) run on a host that the drill breaks',
    why: 'A failed request may then be caused by the broken client host instead of the registry, so the measured outage would be too long.',
    fix: "Name another host as 'canaries.from'.",
  },
  {
    code: 'RB0957',
    severity: 'error',
    title: "The drill's cluster has no registry",
    why: 'A drill measures recovery time and data loss by pushing to and pulling from a registry.',
    fix: "Name a playbook with a 'dtr' or 'registry' section.",
  },
  {
    code: 'RB0958',
    severity: 'error',
    title: 'An abortWhen rule must name either a quorum or a canary',
    why: 'Each rule that aborts a drill watches exactly one thing: how many members of a group are up (quorum), or whether a test client fails (canary).',
    fix: 'Write { canary: pull, for: 10m } or { quorum: swarm raft, below: 2 }.',
  },
  {
    code: 'RB0959',
    severity: 'error',
    title: 'A network partition fault names only one side',
    why: 'A partition cuts hosts off from other hosts of the playbook, which are given as `from`. Administrators can still reach them.',
    fix: "Add 'from', as in from: { role: dtr }.",
  },
]
