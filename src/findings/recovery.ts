import type { FindingDocs } from './doc.ts'

/** Docs about recoveries. */
export const recoveryDocs = {
  RB0862: {
    severity: 'error',
    means: 'mayBeStale',
    title: "The chosen recovery procedure does not match the cluster's actual failure",
    why: 'The chosen recovery procedure does not match the failure that the hosts show. Running the wrong procedure does harm: an emergency repair, for example, would drop healthy cluster members.',
    fix: '`runbook recover FILE` lists the recovery procedures and marks the one that fits. Right after a failure, the hosts may still report their earlier state, so try again after half a minute. If you are sure of your choice, accept this error and give your evidence as the reason. Each step still checks the state right before it acts.',
    acceptable: true,
  },
  RB0863: {
    severity: 'error',
    title: 'This recovery may be unnecessary, because the stopped cluster members can be started again',
    why: 'The chosen recovery would needlessly discard cluster members and their data. These members are only stopped, and their hosts are reachable. Starting them would restore the quorum without losing data.',
    fix: 'Run `runbook apply FILE`, which starts the stopped members. If that has already failed, accept this error and give the failure as the reason. Exclude hosts that are gone with `--without`.',
    acceptable: true,
    sources: [
      'https://github.com/docker/docs/commits/main/ee/dtr/admin/disaster-recovery/repair-a-cluster.md',
      'https://github.com/docker/docs/commits/main/ee/admin/disaster-recovery.md',
    ],
  },
  RB0864: {
    severity: 'error',
    title: 'No surviving cluster member has the data needed to rebuild the cluster',
    why: 'The cluster has lost its quorum, and no reachable host has the data to rebuild it. The recovery needs the data of one surviving cluster member.',
    fix: 'Bring one host back with its disk, or use the recovery for a total loss, which restores a backup.',
  },
  RB0865: {
    severity: 'warning',
    title: 'Hosts that were declared lost could split the cluster if they start again',
    why: 'Hosts that were declared lost could split the cluster if they start again. A lost manager still has the old cluster state on its disk. Two lost managers can form a second cluster beside the recovered cluster (split brain). A lost DTR replica that starts again blocks ports and container names.',
    fix: "Keep Docker from running on the lost hosts: power them off, disconnect them, or run `systemctl disable docker`. If a drill stopped them, run `runbook drill stop FILE` before the recovery, which brings them back without data loss. After a recovery, the drill's timers would start them all at once. In all other cases, bring them back with `runbook recover site-rejoin`, which deletes their old state one host at a time.",
    sources: ['https://github.com/dockerpac/dr'],
  },
  RB0866: {
    severity: 'error',
    title: 'No cluster member survived, so the recovery needs a backup',
    why: 'No cluster member survived, so the cluster must be restored from backups, in this order: swarm, UCP, registry.',
    fix: 'See `runbook backup list FILE` and `runbook restore FILE`. For backups made in another way, restore the swarm, UCP and the registry by hand, in that order, with the same versions.',
    sources: ['https://github.com/docker/docs/commits/main/ee/admin/disaster-recovery.md'],
  },
  RB0867: {
    severity: 'warning',
    title: 'runbook cannot tell which surviving cluster member has the newest data',
    why: "runbook cannot tell which surviving cluster member has the newest data. The members' timestamps are too close, because they are accurate only to the minute and come from different clocks. The repair keeps the data of only one member, so a wrong choice may lose the last writes. `repair` and `recover` therefore show the plan, but run it only once you have named the member.",
    fix: 'On each host, look for the newest file below /var/lib/docker/volumes/dtr-rethink-ID/_data, other than log_file and metadata. Then repeat the command with `--survivor HOST`.',
  },
  RB1127: {
    severity: 'error',
    blocks: ['apply'],
    title: 'Starting Docker would bring back a manager or a DTR replica that was declared lost',
    why: "Starting Docker would bring back a manager or DTR replica that was removed from the cluster. The member's old state is still on the host's disk. Several removed members can form a second swarm, or a second DTR that writes to the same storage.",
    fix: '`runbook recover site-rejoin FILE` starts these hosts one at a time, deletes their old state and joins them again. `runbook apply FILE --prune` also deletes replicas that DTR no longer lists. To leave a host untouched, add `--without HOST`.',
  },
  RB1288: {
    severity: 'warning',
    title: 'A registry host still cannot read the storage',
    why: 'A registry host still cannot read the image storage, so the recovery from the storage outage cannot succeed. The recovery restarts the registry on hosts where it has not recovered by itself, which needs a readable storage.',
    fix: 'Repair the storage server, its export or the network. The warning RB0871 shows the error that each host got. Then run `runbook repair FILE`.',
  },
  RB1280: {
    severity: 'note',
    means: 'editIgnored',
    title: 'The repair ignores a playbook edit that was never applied',
    why: 'The playbook has an edit that was never applied, and this command ignores that edit. Repairs, restores, backups, garbage collections and drills use the settings of the last `apply`, so that they do not roll out your edit as a side effect.',
    fix: "Nothing needs fixing. `runbook apply FILE` applies your playbook edit afterwards.\n\nEach host stores these settings of the last `apply` in /var/lib/runbook/applied.NAME.json: cluster members, versions, ports, node labels, the kind of load balancer and its shared IP address. They are used as long as the healthy hosts still match them.\n\nThese settings are read from the running cluster instead: the versions of UCP and DTR, DTR's image folder or NFS export, the open-source registry's NFS export, UCP's CA, and each stack's release. Everything else comes from the current playbook, such as the users of a registry host that is set up again.\n\nYour edit is used in two cases. (1) If it replaces an unreachable or wiped host, or deletes a host from `hosts`, the current lists of cluster members are used. Workers are still not promoted. (2) A restore follows the current playbook if you pass `--to`, or if the backup fits only the current playbook.",
  },
  RB1281: {
    severity: 'error',
    acceptable: true,
    title: 'Your checkout of the playbook is older than the commit that was last applied',
    why: 'Your checkout of the playbook is older than the last applied commit, so `apply` would revert the newer changes. The hosts record the git commit of the last complete `apply`. Commands other than `apply` only warn.',
    fix: 'Update the checkout. To go back on purpose, revert the change in a new commit, or accept this error for one `apply`.',
  },
  RB1282: {
    severity: 'warning',
    title: "A host's copy of the last applied playbook cannot be read",
    why: "A host's copy of the last applied playbook is damaged, or was written by a newer version of runbook. runbook uses the other hosts' copies instead. If there are no other copies, repairs follow the current playbook.",
    fix: 'Nothing needs fixing: the next run that changes hosts replaces the file.',
  },
  RB1283: {
    severity: 'warning',
    title: 'The hosts disagree about which playbook was last applied',
    why: "Each host keeps a copy of the settings of the last `apply`, and one host's copy differs from the others without being older. runbook ignores that copy: it trusts a copy only if two hosts agree on it, or if only one host answers.",
    fix: 'An earlier run may have reached only that host, or the host was cloned from a cluster of the same name. Otherwise somebody edited the copy, so find out who has root access to that host. The next `runbook apply FILE` replaces the file.',
  },
  RB1284: {
    severity: 'warning',
    means: 'editTaken',
    title: 'The repair may also roll out playbook edits that you have not applied yet',
    why: 'This repair uses the playbook as it is now, so it may also roll out edits that you have not applied yet. A repair normally avoids that by using the settings of the last `apply` (RB1280).',
    fix: 'Read the plan. If the playbook has an edit that should wait, revert the edit until the repair is done.\n\nThe settings of the last `apply` cannot be used if the cluster members, ports or versions on a healthy host no longer match them. This happens after a manual change, or after an `apply` with runbook 0.3.0 or earlier. Commands, logins, files, names and URLs always come from the current playbook, so that a tampered host cannot make runbook run other commands or leak a secret.',
  },
  RB1289: {
    severity: 'error',
    title: 'The repair is refused, because it would change a healthy cluster member',
    why: "`runbook repair` refuses this plan, because it would change a healthy cluster member's version, storage, port, release or location, or break a quorum. The cause is an edit of the playbook. runbook cannot leave that edit out, because the hosts do not show what was applied before it.",
    fix: 'Revert your playbook edit until the repair is done. If the edit is half applied, finish it with `runbook apply FILE`.',
  },
} satisfies FindingDocs
