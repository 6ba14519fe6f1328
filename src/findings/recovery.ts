import type { FindingDocs } from './doc.ts'

/** Docs about recoveries. */
export const recoveryDocs = {
  RB0862: {
    severity: 'error',
    means: 'mayBeStale',
    title: "The chosen recovery procedure does not match the cluster's actual failure",
    why: 'The hosts do not show the failure that the chosen recovery procedure repairs. Running the wrong procedure does harm: an emergency repair, for example, would drop healthy cluster members.',
    fix: '`runbook recover FILE` lists the recipes and marks the one that fits. Right after a failure the hosts may still report the state before it: try again after half a minute. If you know better, accept this finding and say how you know; each step still checks the state right before it acts.',
    acceptable: true,
  },
  RB0863: {
    severity: 'error',
    title: 'This recovery may be unnecessary, because stopped members can be started again',
    why: 'Some cluster members are only stopped, and their hosts are reachable. Starting them would restore the quorum without losing data. The chosen recovery procedure would instead discard those members and their data.',
    fix: '`runbook apply FILE` starts what can be started. If you tried that and it failed, accept this finding and say so. Name hosts that are gone with `--without`.',
    acceptable: true,
    sources: [
      'https://github.com/docker/docs/commits/main/ee/dtr/admin/disaster-recovery/repair-a-cluster.md',
      'https://github.com/docker/docs/commits/main/ee/admin/disaster-recovery.md',
    ],
  },
  RB0864: {
    severity: 'error',
    title: 'No surviving cluster member has the data needed to rebuild the cluster',
    why: 'Recovering from a lost quorum needs the data of one surviving cluster member, but none of the reachable hosts has that data.',
    fix: 'Bring one host back with its disk, or use the recipe for a total loss, which restores a backup.',
  },
  RB0865: {
    severity: 'warning',
    title: 'Hosts that were declared lost could split the cluster if they start again',
    why: 'A manager that was declared lost still has the old cluster state on its disk. If two such managers start again, they can form a second cluster beside the recovered one (split brain). A lost DTR replica that starts again blocks ports and container names.',
    fix: "Keep their engines off: power, network or `systemctl disable docker`. If a drill stopped them, run `runbook drill stop FILE` before the recovery: it brings them back with nothing lost, while after the recovery the drill's timers would start them together. Otherwise bring them back with `runbook recover site-rejoin`, which clears them one at a time.",
    sources: ['https://github.com/dockerpac/dr'],
  },
  RB0866: {
    severity: 'error',
    title: 'No cluster member survived, so the recovery needs a backup',
    why: 'No cluster member survived, so the cluster must be restored from backups, in this order: swarm, UCP, registry.',
    fix: 'See `runbook backup list FILE` and `runbook restore FILE`. For backups made in another way, restore by hand in that order, with the same versions.',
    sources: ['https://github.com/docker/docs/commits/main/ee/admin/disaster-recovery.md'],
  },
  RB0867: {
    severity: 'warning',
    title: 'runbook cannot tell which surviving cluster member has the newest data',
    why: "The repair keeps the data of only one cluster member, normally the one that wrote its database last. The timestamps on the surviving hosts do not show which member that is, since they are read to the minute, by each host's own clock. A wrong choice may lose the last writes, so `repair` and `recover` show the plan, and run it only once you have named the member.",
    fix: 'On each host, look for the newest file below /var/lib/docker/volumes/dtr-rethink-ID/_data, other than log_file and metadata. Then repeat the command with `--survivor HOST`.',
  },
  RB1127: {
    severity: 'error',
    blocks: ['apply'],
    title: 'Starting Docker would bring back a manager or a DTR replica that was declared lost',
    why: 'The swarm or DTR has gone on without a member that is still on the disk of a stopped engine. Docker would start that member with its old state. Several such members can form a second swarm, or a second DTR that writes to the same storage.',
    fix: '`runbook recover site-rejoin FILE` starts these hosts one at a time, deletes their old state and joins them again. `runbook apply FILE --prune` deletes dropped replicas too. `--without HOST` leaves a host alone.',
  },
  RB1288: {
    severity: 'warning',
    title: 'The storage still refuses a host of the registry',
    why: 'The recipes for a lost storage restart the members that have not recovered by themselves. That cannot succeed while their hosts are unable to read the storage.',
    fix: 'Repair the server, its export or the network. RB0871 shows what each host was told. Then run `runbook repair FILE`.',
  },
  RB1280: {
    severity: 'note',
    title: 'The repair leaves out an edit that was never applied',
    why: 'Repairs, restores, backups, collections and drills plan toward the baseline: the description that the healthy hosts agree with. It comes from the record of what was applied, in /var/lib/runbook/applied.NAME.json, which gives members, versions, ports, node labels, the kind of balancer and its shared address. The running versions of UCP and DTR, the folder or export in which DTR keeps its images, the export that the open-source registry serves, the CA of UCP, and the release of each stack count as they are found. All else, such as the users of a registry member that is set up again, comes from the playbook. So do the lists of members, if the edit replaces a host that is silent or wiped, or deletes one from `hosts`; but no worker is promoted. A restore follows the playbook if it has `--to`, or if only the playbook fits the backup.',
    fix: 'Nothing needs fixing. `runbook apply FILE` carries the edit out afterwards.',
  },
  RB1281: {
    severity: 'error',
    acceptable: true,
    title: 'The playbook is from an older commit than the one that was applied',
    why: "The hosts' record names the commit of the last whole `apply`. This checkout is older and differs, so an `apply` would take that change back. Other commands only warn.",
    fix: 'Update the checkout. To go back on purpose, revert the change in a new commit, or accept this code for one `apply`.',
  },
  RB1282: {
    severity: 'warning',
    title: "A host's record of what was applied cannot be read",
    why: "The file is damaged, or a later version of runbook has written it. The other hosts' copies are used. Without them, repairs plan toward the playbook.",
    fix: 'Nothing needs fixing: the next run that changes hosts replaces the file.',
  },
  RB1283: {
    severity: 'warning',
    title: 'The hosts disagree about what was applied',
    why: "This host's record differs from the others', and is not older. Somebody has edited it, the host was cloned from a cluster of the same name, or a run could reach no other host. A record counts only if two hosts have it, or only one answers.",
    fix: 'If no run explains the difference, find out who is root on that host. The next `runbook apply FILE` replaces the file.',
  },
  RB1284: {
    severity: 'warning',
    means: 'editTaken',
    title: 'The repair follows the playbook, and may carry out an edit',
    why: 'A repair normally follows the record of what was applied (RB1280). It does not if a healthy host has other members, ports or versions than the record, as after a change by hand, or an `apply` of version 0.3.0 or earlier. Commands, logins, files, names and URLs are never taken from the record, since a host could then choose what runs, or where a secret goes.',
    fix: 'Read the plan. If the playbook has an edit that should wait, take the edit back until the repair is done.',
  },
  RB1289: {
    severity: 'error',
    title: 'A repair would change a healthy member',
    why: "`runbook repair` changes no healthy member's version, storage, port, release or place, and takes no quorum away. This stage would, because the playbook has an edit, and the hosts do not show what was applied before it.",
    fix: 'Take the edit out of the playbook until the repair is done. If the edit is half applied, finish it with `runbook apply FILE`.',
  },
} satisfies FindingDocs
