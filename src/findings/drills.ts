import type { FindingDocs } from './doc.ts'

/** Docs about drills. */
export const drillsDocs = {
  RB0940: {
    severity: 'error',
    title: 'A full backup of another cluster would be restored onto a running cluster',
    why: 'A full restore never replaces data that works, so it would refresh nothing on a running cluster. At most, it would add missing data. But it would also block the network traffic of the cluster, as for every restored copy. If the two playbooks were swapped by mistake, that is an outage of production.',
    fix: 'Name the data to replace with `--volume`, or first run `runbook reset` and delete the volumes that it keeps. A restore that has failed can be repeated with the same backup. To add missing data to a running copy, accept this code in its playbook.',
    acceptable: true,
  },
  RB0941: {
    severity: 'warning',
    title: 'The test client of a restored copy would reach the original cluster',
    why: "A stack's `client` URL points to the original cluster, whose answer would not show that the copy works. If the copy's managers publish the URL's port, the request is sent to them under the same host name, and this is only a note. Otherwise the client is skipped. Outside of a restore, this check applies to a playbook that extends another cluster's playbook, or has a `copy` section.",
    fix: "Give the stack its own `client` in the copy's playbook, such as `http://127.0.0.1:8000/`.",
    acceptable: true,
  },
  RB0942: {
    severity: 'error',
    title: 'The custom steps of a restored copy may change the original cluster',
    why: "The copy's hosts are blocked only from the servers that the original's playbook names. Custom steps can still reach any other server, and runbook cannot tell what their commands do there.",
    fix: "Write `steps: null` or other steps in the copy's playbook; a playbook with a `copy` section inherits no steps. Mount the original's shares with `options: ro`. If the steps are safe on a copy, accept this code in the copy's playbook.",
    acceptable: true,
  },
  RB0943: {
    severity: 'error',
    title: 'An address needed to isolate a restored copy is unknown',
    why: "Firewall rules isolate the copy from the original cluster. The rules need IP addresses, and runbook never contacts the original's hosts to get them. Containers can reach only allowed addresses in any case. But the hosts, their custom steps and containers on the host's network can reach an address that no rule names. An allowed name that does not resolve is only a warning.",
    fix: "Let the copy's hosts resolve the names, with their IPv6 addresses if both sides have IPv6. Or separate the two by your own firewall, and accept this code.",
    acceptable: true,
  },
  RB0944: {
    severity: 'error',
    title: 'A restored copy would share hosts, addresses or storage with the original cluster',
    why: "Restored data still points to the original cluster: DTR's database contains the settings for its storage, garbage collection, mirrors and webhooks. The copy is isolated by IP address, so another export on the same NFS server is not enough. In an object store, the copy needs its own bucket and keys. A share that holds the original's data must not be mounted under the copy's.",
    fix: 'Give the copy its own name, hosts, storage, addresses and place for backups. A copy with one replica can use `storage: { kind: local }`.',
  },
  RB0945: {
    severity: 'error',
    title: 'A drill may not wipe these hosts',
    why: 'A drill wipes its spare hosts, so the playbook must declare them disposable. Each host must be empty, or contain only the leftovers of an earlier drill. A drill cannot wipe a service that is declared under `services`.',
    fix: 'Write `copy: { disposable: true }` in the spare playbook, and give it empty hosts.',
  },
  RB0946: {
    severity: 'warning',
    title: 'A restored copy cannot pull its images',
    why: "A stack's images are in the original's registry, from which the copy is cut off.",
    fix: 'List that registry under `copy.downloadsFrom`, or let the stack pull from the restored one.',
  },
  RB0947: {
    severity: 'error',
    title: 'A drill mixes keys for faults and for spare hosts',
    why: 'A drill either breaks its cluster, in `phases`, or restores its backup on `spare` hosts.',
    fix: 'Remove the key, or write two drills.',
  },
  RB0948: {
    severity: 'error',
    title: "A drill's procedure runs on other hosts than the drill",
    why: 'A drill locks, breaks and watches the hosts of its `cluster`. A procedure with other addresses would act on machines that are not part of the drill, such as production during a drill on staging.',
    fix: 'Give both playbooks the same hosts and logins, for example from one file.',
  },
  RB0949: {
    severity: 'warning',
    title: "A drill's `abortWhen` rule or objective names something that the drill does not watch",
    why: 'The rule never aborts the drill, and the objective is never measured. The name matches no quorum of the cluster, or matches several. Or it names a test client that is not enabled, such as `metadata`.',
    fix: "Write one of the quorums that the warning lists, or set 'canaries.metadata' or 'canaries.url'.",
  },
  RB0950: {
    severity: 'error',
    title: 'The drill names a host that is not in its playbook',
    why: 'Injecting a fault on a host outside the tested cluster would either break an unrelated system or test nothing.',
    fix: 'Name a host of the playbook given under `cluster`.',
  },
  RB0951: {
    severity: 'error',
    title: 'The drill names a role that is not in its playbook',
    why: 'Valid roles are manager, worker, dtr, registry and loadBalancer, plus any custom roles defined in the playbook.',
    fix: 'Use one of these roles, or name hosts.',
  },
  RB0952: {
    severity: 'error',
    title: 'The drill names a site (data centre) that is not in its playbook',
    why: 'A drill can only name a site (data centre) that at least one host in the playbook has as its `site`.',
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
    why: 'Phase names must be unique, because a drill stores its results by phase name.',
    fix: "Give one of them another 'id'.",
  },
  RB0955: {
    severity: 'error',
    title: 'The drill names an unknown recovery procedure',
    why: 'The drill names a recovery procedure (recipe) that does not exist. `runbook recover` lists the valid names.',
    fix: '`runbook recover FILE` lists the recipes. `apply` means applying the playbook.',
  },
  RB0956: {
    severity: 'warning',
    title: "The drill's test clients (`canaries`) run on a host that the drill breaks",
    why: 'If the drill breaks the host that runs the test client, requests fail even while the registry works, so the measured outage would be too long.',
    fix: "Name another host as 'canaries.from'.",
  },
  RB0957: {
    severity: 'error',
    title: 'The drill has no client to measure',
    why: 'A drill measures recovery time and data loss by pushing to and pulling from a registry, by requesting a URL, or by the `client` of a declared service.',
    fix: "Name a playbook with a 'dtr' or 'registry' section, or set 'canaries.url' or 'canaries.service'.",
  },
  RB0958: {
    severity: 'error',
    title: "A drill's `abortWhen` rule has both `quorum` and `canary`, or neither",
    why: 'An `abortWhen` rule stops a drill early, and watches exactly one thing. `quorum` watches how many cluster members are up. `canary` watches whether a test client fails.',
    fix: 'Write { canary: pull, for: 10m } or { quorum: swarm raft, below: 2 }.',
  },
  RB0959: {
    severity: 'error',
    title: "A drill's network partition names only one of its two sides",
    why: 'A network partition in a drill cuts the selected hosts off from a second group of hosts. That second group must be listed under `from`. Administrators can still reach all hosts.',
    fix: "Add 'from', as in from: { role: dtr }.",
  },
} satisfies FindingDocs
