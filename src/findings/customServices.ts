import type { HostFindingDocs, FindingDocs } from './doc.ts'

export const CLIENTS_NOT_KEPT_OUT = 'RB1432'

export const NOT_ONE_CLUSTER = 'RB1428'

export const customServiceRulesDocs = {
  RB1420: {
    severity: 'error',
    title: 'An entry under `services` is invalid',
    why: 'An entry under `services` in the playbook is invalid, for one of four reasons. (1) The service needs more members than it has. (2) Another service has the same name. (3) A command is missing its required counterpart, such as `handOver` without `leader`. (4) The `data` section has conflicting keys, or names a folder that does not belong to this service alone.',
    fix: 'Correct the key that the message names. `runbook explain services` lists all keys.',
  },
  RB1421: {
    severity: 'warning',
    acceptable: true,
    title: 'A service loses its quorum if any one member stops',
    why: 'A service needs all of its members for a quorum, so every restart interrupts it. With two members, runbook still restarts them one after the other. With more members, runbook refuses every restart.',
    fix: 'Add a host to the service, or lower `needs`, the number of members that must be up.',
  },
  RB1424: {
    severity: 'warning',
    acceptable: true,
    title: 'An included file declares a service whose hosts are not known yet',
    why: "An included file declares a clustered service, and runbook cannot keep its restarts from breaking the quorum. To do that, runbook must know the service's hosts before it contacts any host. But the `uses` step that includes the file depends on values read from the hosts: its `when`, `forEach` or `with` refers to `machine` or `facts`.",
    fix: "Select the step's hosts with the `hosts` key instead, or declare the service under `services` in the playbook itself.",
  },
} as const satisfies FindingDocs

export const customServiceDocs = {
  RB1422: {
    severity: 'warning',
    title: 'A command that checks a service gave no usable result',
    why: "A command that checks a service gave no usable result, so the service's member counts as neither up nor down. The command took over 10 seconds, was not found, printed its usage text, or printed a secret. `plan` and `status` do not retry the command, so it must not fail at random. The command's output is never stored or shown.",
    fix: "Test the command with `runbook exec HOST -- sh -c 'COMMAND'`, and correct it. To run it as a user other than root, write `runuser -u USER -- …`.",
  },
  RB1423: {
    severity: 'error',
    blocks: ['apply', 'restore'],
    acceptable: true,
    title: 'The plan would stop a member of a service while another may be unhealthy',
    why: 'The plan would stop a clustered service on one host while it may be unhealthy on another host. It is running on that other host, but fails its health check or a test request, or does not answer. The plan does not restart it there.',
    fix: 'There are two likely causes. If the health command is wrong, correct it. If an earlier run of this change broke the service on that host, repair it there, because this run would break the next host too. `--without HOST` leaves one member as it is. If the service is really down, stop its unit on all members: the next `apply` then starts them together.',
  },
  RB1425: {
    severity: 'error',
    blocks: ['apply'],
    acceptable: true,
    title: 'A service cannot be backed up',
    why: '`backup create` cannot back up a service under `services`: either none of its members is healthy, or a restore of the service is unfinished. No other command reports this error.',
    fix: 'Run `runbook status FILE`. To make backups without the service meanwhile, accept this error.',
  },
  RB1426: {
    severity: 'error',
    blocks: ['restore'],
    title: 'A service cannot be restored',
    why: "A service cannot be restored from this backup. Either the backup does not contain the service's data, or the playbook's `data` section now describes the data in a different form. This error also occurs if `--service` names a service that is not installed, because a restore with that flag installs nothing.",
    fix: "Choose another backup, or use the playbook in the backup's papers.tar. Without `--service`, a restore installs what is missing.",
  },
  RB1427: {
    severity: 'error',
    blocks: ['apply'],
    acceptable: true,
    title: 'A service has lost its data, which can be restored from a backup',
    why: 'A service has lost its data, so `apply` would start it empty. Typically, so many of its hosts have lost their data or the systemd unit that the others cannot form a quorum. An unfinished restore also causes this error.',
    fix: 'Run the restore command that the message shows; on new hosts, the service briefly runs without data. Members that still have files may have newer data than the backup. If the service has a `bootstrap` command, you can accept this error for one `apply` to continue from the newest member. To start afresh without the data, accept this error for one `apply`, and after an unfinished restore also delete /var/lib/runbook/restores/NAME on the members. The data also counts as lost if all members now belong to a different cluster than at the last `apply`. Even a healthy member counts as empty if its `identity` command no longer prints a cluster id.',
  },
  RB1428: {
    severity: 'error',
    blocks: ['apply', 'restore'],
    acceptable: true,
    means: 'notOneCluster',
    title: 'The members of a service have split into separate clusters',
    why: 'The members of a service have split into separate clusters, and you must choose which cluster to keep. A member that restarts may overwrite its data with that of the other cluster.',
    fix: 'Save any data that you need from the cluster that you will discard. On its members, stop the systemd unit and move the data away. `apply` then joins them to the remaining cluster. If the remaining cluster is not the one recorded at the last `apply`, accept this error and RB1427 for one `apply`. runbook detects a split when the `identity` command prints different values on different members, or a different value than at the last `apply`. A split also shows when `members.list` has healthy members in separate groups, for example after a manual bootstrap.',
  },
  RB1429: {
    severity: 'warning',
    acceptable: true,
    title: 'A service has a member that the playbook does not list',
    why: "The service's `members.list` command shows a member that is not in the playbook. runbook removes members only on request, so this member may still count towards the quorum. To see whether the member is running, runbook needs its host to be listed under `hosts`.",
    fix: 'To remove the member, run `runbook apply FILE --prune`. To keep it, add its host to the service again.',
  },
  RB1430: {
    severity: 'error',
    blocks: ['apply'],
    title: 'Adding a member would make a service lose its quorum',
    why: 'Adding a member would make a service lose its quorum. A new member counts towards the quorum as soon as it is added, even before it runs. Too few of the existing members are known to be up to reach that larger quorum.',
    fix: 'Remove former members with `--prune`. Or first repair the members that are down, and exclude the new member from that run with `--without`.',
  },
  RB1432: {
    severity: 'error',
    blocks: ['restore'],
    acceptable: true,
    title: "runbook cannot block a service's clients while its dump is restored",
    why: "The restore stops before it loads a service's dump, because runbook cannot keep clients away from the service meanwhile. Clients would read wrong data, and their writes could be overwritten or break the restore.",
    fix: "Stop the clients yourself, accept this error, and restore again. The restore then closes no port. Do the same if `load` reaches the service through another host, such as a load balancer. Normally, a restore closes the service's TCP ports to all hosts except those that run the service; programs on those hosts are never blocked. That needs iproute2, kernel 4.17 or later, and systemd units that listen on a port themselves, rather than through a container.",
  },
  RB1431: {
    severity: 'error',
    blocks: ['apply'],
    acceptable: true,
    title: 'A service cannot be started, because one of its members is unreachable',
    why: "runbook will not start a clustered service, because one of its hosts is unreachable and no other is known to be healthy. The unreachable host may have the newest data, or already run the cluster. It is therefore not safe to start a new cluster with the service's `bootstrap` command.",
    fix: "Bring the unreachable host back. If it is gone for good, remove it from the service's hosts; any data that only this host had is then lost. Once one member is healthy, runbook can start the stopped members, and restarts the healthy member last.",
  },
} as const satisfies HostFindingDocs
