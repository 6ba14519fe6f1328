import type { FindingDocs } from './doc.ts'

/** Docs about drills. */
export const drillsDocs = {
  RB0940: {
    severity: 'error',
    title: "Another cluster's full backup would be restored onto a running cluster",
    why: "You are restoring another cluster's full backup onto a cluster that is already running; check that you have not swapped the two playbooks. The restore would treat the running cluster as a copy and isolate it from the network, which in production is an outage. It would not replace any working data, and could only add what is missing.",
    fix: 'Name the data to replace with `--volume`, or first run `runbook reset` and delete the volumes that it keeps. A restore that has failed can be repeated with the same backup. To add missing data to a running copy, accept this code in its playbook.',
    acceptable: true,
  },
  RB0941: {
    severity: 'warning',
    title: "A stack's test request would go to the original cluster, not to its restored copy",
    why: "This cluster is a copy of another cluster, but the URL that tests one of its stacks (`client`) still points at the original. runbook sends the test request to the copy's managers instead, if they publish the URL's port. Otherwise it skips the test.",
    fix: "Give the stack its own `client` in the copy's playbook, such as `http://127.0.0.1:8000/`. A redirected request keeps its host name, and gets a note instead of this warning. runbook checks the URL in a restore, and in any playbook that has a `copy` section or extends another cluster's playbook.",
    acceptable: true,
  },
  RB0942: {
    severity: 'error',
    title: "A cluster restored from another cluster's backup may change that cluster's data",
    why: "This cluster is a restored copy of another cluster, and could change the original's data. Its playbook either inherits the original's custom steps, or can write to a network share that the original uses.",
    fix: "Write `steps: null` or other steps in the copy's playbook; a playbook with a `copy` section inherits no steps. Mount the original's shares with `options: ro`. If the steps are safe on a copy, accept this code in the copy's playbook. runbook blocks the copy only from the servers that the original's playbook names. Custom steps can still reach any other server, and runbook cannot tell what they do there.",
    acceptable: true,
  },
  RB0943: {
    severity: 'error',
    title:
      'A restored copy of a cluster cannot be firewalled from the original, because an IP address is unknown',
    why: "This cluster is a restored copy of another cluster, and firewall rules should keep it from reaching the original. runbook does not know one of the original's IP addresses, so it cannot block that address. The copy's hosts could therefore reach the original, as could custom steps and containers that use the host's network.",
    fix: "Let the copy's hosts resolve the names, with their IPv6 addresses if both sides have IPv6. Or separate the two by your own firewall, and accept this code. runbook never contacts the original's hosts to get their addresses. Containers that do not use the host's network are isolated in any case. You get just a warning if the unknown address belongs to a server that the copy is allowed to use.",
    acceptable: true,
  },
  RB0944: {
    severity: 'error',
    title: 'A restored copy would share hosts, addresses or storage with the original cluster',
    why: "A restored copy would share a host, an address or storage with the original cluster, and could damage the original. For example, DTR's restored database still has the original's settings for storage, garbage collection, mirrors and webhooks. The copy needs its own NFS server, not just its own export, because runbook isolates it by IP address. In an object store, the copy needs its own bucket and keys. A share with the original's data must not be mounted inside one of the copy's data folders.",
    fix: 'Give the copy its own name, hosts, storage, addresses and place for backups. A copy with one replica can use `storage: { kind: local }`.',
  },
  RB0945: {
    severity: 'error',
    title: "The drill's spare hosts are not safe to wipe",
    why: 'The drill would wipe its spare hosts, but they may have data that somebody needs. The playbook of the spare hosts must declare them disposable. Each host must be empty, apart from the leftovers of an earlier drill. That playbook must also have no `services` section, because a drill cannot wipe those services.',
    fix: 'Write `copy: { disposable: true }` in the spare playbook, and give it empty hosts.',
  },
  RB0946: {
    severity: 'warning',
    title: "A restored copy of a cluster cannot pull images from the original's registry",
    why: "A restored copy cannot pull a stack's images, because they are in the original cluster's registry. runbook blocks the copy's access to the original cluster.",
    fix: 'List that registry under `copy.downloadsFrom`, or let the stack pull from the restored one.',
  },
  RB0947: {
    severity: 'error',
    title: 'A drill mixes the settings of a fault test and a restore test',
    why: 'The drill mixes the keys of two kinds of drill. A drill with `phases` injects faults into a cluster. A drill with `spare` restores a backup on spare hosts. One file cannot do both.',
    fix: 'Remove the key, or write two drills.',
  },
  RB0948: {
    severity: 'error',
    title: "A drill's recovery playbook names a host outside the drill's cluster",
    why: "The drill's recovery playbook (`procedure`) names a host that is not part of the drill's cluster, or uses a different address or login for a host. The recovery could therefore change the wrong machines, such as production during a drill on staging.",
    fix: 'Give both playbooks the same hosts and logins, for example from one file.',
  },
  RB0949: {
    severity: 'warning',
    title: "A drill's abort rule or objective refers to something that is not monitored",
    why: "An `abortWhen` rule or an objective refers to a quorum or test client that the drill does not monitor. The rule would never abort the drill, and the objective would never be measured. A quorum name must match exactly one of the cluster's quorums. A test client, such as `metadata`, must be enabled under `canaries`.",
    fix: "Write one of the quorums that the warning lists, or set 'canaries.metadata' or 'canaries.url'.",
  },
  RB0950: {
    severity: 'error',
    title: 'The drill names a host that is not in its playbook',
    why: 'The drill names a host that is not in the playbook of the tested cluster. A fault on that host would break an unrelated system, or test nothing.',
    fix: 'Name a host of the playbook given under `cluster`.',
  },
  RB0951: {
    severity: 'error',
    title: 'The drill names a role that is not in its playbook',
    why: "The drill selects hosts by a role that the cluster's playbook does not have. Valid roles are manager, worker, dtr, registry and loadBalancer, plus any custom roles defined in the playbook.",
    fix: 'Use one of these roles, or name hosts.',
  },
  RB0952: {
    severity: 'error',
    title: 'The drill names a site (data centre) that is not in its playbook',
    why: "The drill selects hosts by site (data centre), but no host in the cluster's playbook has that `site`.",
    fix: "Give the hosts their 'site', or name hosts.",
  },
  RB0953: {
    severity: 'error',
    title: "The drill's host selection matches no host",
    why: "No host matches the drill's selection, so the drill would pass without testing anything.",
    fix: 'Name a role and a site that have hosts in common, or name hosts.',
  },
  RB0954: {
    severity: 'error',
    title: 'Two phases of the drill have the same name',
    why: 'Two phases of the drill have the same name. The names must be unique, because a drill stores its results by phase name.',
    fix: "Give one of them another 'id'.",
  },
  RB0955: {
    severity: 'error',
    title: 'The drill names an unknown recovery procedure',
    why: 'The drill names a recovery procedure that does not exist. `runbook recover` lists the valid names.',
    fix: '`runbook recover FILE` lists the recipes. `apply` means applying the playbook.',
  },
  RB0956: {
    severity: 'warning',
    title: "The drill's test clients (`canaries`) run on a host that the drill breaks",
    why: 'The drill breaks the host on which its test clients run. Their requests would fail even while the registry works, so the measured outage would be too long.',
    fix: "Name another host as 'canaries.from'.",
  },
  RB0957: {
    severity: 'error',
    title: 'The drill has no test client with which to measure an outage',
    why: 'The drill has no test client, so it cannot measure recovery time or data loss. A test client can push and pull images, request a URL, or run the `client` commands of an entry under `services`.',
    fix: "Name a playbook with a 'dtr' or 'registry' section, or set 'canaries.url' or 'canaries.service'.",
  },
  RB0958: {
    severity: 'error',
    title: "A drill's `abortWhen` rule has both `quorum` and `canary`, or neither",
    why: 'An `abortWhen` rule must have exactly one of the keys `quorum` and `canary`. A `quorum` rule stops the drill when too few cluster members are up. A `canary` rule stops the drill when a test client fails.',
    fix: 'Write { canary: pull, for: 10m } or { quorum: swarm raft, below: 2 }.',
  },
  RB0959: {
    severity: 'error',
    title: "A drill's network partition names only one of its two sides",
    why: 'The drill has a network partition without `from`. A partition cuts the selected hosts off from a second group of hosts, which `from` must list. Administrators can still reach all hosts.',
    fix: "Add 'from', as in from: { role: dtr }.",
  },
} satisfies FindingDocs
