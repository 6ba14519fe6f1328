import type { RulePage } from '../../plan/finding.ts'

/** Explanations of the errors in a drill file that the schema cannot catch. */
export const drillPages: readonly RulePage[] = [
  {
    code: 'RB0950',
    severity: 'error',
    title: 'The drill names a host that is not in its playbook',
    why: 'Injecting a fault on a host outside the tested cluster would either break an unrelated system or test nothing.',
    fix: 'Name a host of the playbook given under `cluster`.',
  },
  {
    code: 'RB0951',
    severity: 'error',
    title: 'The drill names a role that is not in its playbook',
    why: 'Valid roles are manager, worker, dtr, registry and loadBalancer, plus any custom roles defined in the playbook.',
    fix: 'Use one of these roles, or name hosts.',
  },
  {
    code: 'RB0952',
    severity: 'error',
    title: 'The drill names a site that is not in its playbook',
    why: "A drill can only name sites that are set as the 'site' of at least one host in the playbook.",
    fix: "Give the hosts their 'site', or name hosts.",
  },
  {
    code: 'RB0953',
    severity: 'error',
    title: "The drill's host selection matches no host",
    why: 'The drill would pass without having tested anything.',
    fix: 'Name a role and a site that have hosts in common, or name hosts.',
  },
  {
    code: 'RB0954',
    severity: 'error',
    title: 'Two phases of the drill have the same name',
    why: 'Phase names must be unique, because a drill stores its answers and measurements by phase name.',
    fix: "Give one of them another 'id'.",
  },
  {
    code: 'RB0955',
    severity: 'error',
    title: 'The drill names an unknown recovery recipe',
    why: 'A drill can only use the recovery recipes that `runbook recover` lists, and none of them has this name.',
    fix: '`runbook recover FILE` lists the recipes. `apply` means applying the playbook.',
  },
  {
    code: 'RB0956',
    severity: 'warning',
    title: 'The canaries (test clients) run on a host that the drill breaks',
    why: 'If the drill breaks the host that runs the test client, requests fail even while the registry works, so the measured outage would be too long.',
    fix: "Name another host as 'canaries.from'.",
  },
  {
    code: 'RB0957',
    severity: 'error',
    title: 'The cluster that the drill tests has no registry',
    why: 'A drill measures recovery time and data loss by pushing to and pulling from a registry.',
    fix: "Name a playbook with a 'dtr' or 'registry' section.",
  },
  {
    code: 'RB0958',
    severity: 'error',
    title: 'An abortWhen rule must name either a quorum or a canary',
    why: 'Each `abortWhen` rule must watch exactly one thing: either how many cluster members are up (quorum), or whether a test client fails (canary).',
    fix: 'Write { canary: pull, for: 10m } or { quorum: swarm raft, below: 2 }.',
  },
  {
    code: 'RB0959',
    severity: 'error',
    title: 'A network partition fault names only one side',
    why: 'A network partition needs two sides: the selected hosts, and the hosts under `from` that they are cut off from. Administrators can still reach all hosts.',
    fix: "Add 'from', as in from: { role: dtr }.",
  },
]
