import type { HostFindingDocs, FindingDocs } from './doc.ts'

export const CLIENTS_NOT_KEPT_OUT = 'RB1432'

export const NOT_ONE_CLUSTER = 'RB1428'

export const customServiceRulesDocs = {
  RB1420: {
    severity: 'error',
    title: 'A service is declared in a way that cannot work',
    why: 'It needs more members than it has, shares its name with another service, has a command without its companion, such as `handOver` without `leader`, or has `data` with keys that do not go together or a folder that is not its own.',
    fix: 'Correct the key that the message names. `runbook explain services` lists all keys.',
  },
  RB1421: {
    severity: 'warning',
    acceptable: true,
    title: 'A service has no member to spare',
    why: 'It needs all its members, so each restart interrupts it. Two members still go one after the other. With more, every restart is refused.',
    fix: 'Add a member, or lower `needs`.',
  },
  RB1424: {
    severity: 'warning',
    acceptable: true,
    title: "A step file's service is not guarded",
    why: 'The members of a service must be known before any host is asked. Here `when`, `forEach` or `with` of the `uses` step depends on `machine` or `facts`.',
    fix: "Choose the hosts by `hosts`, or declare the service under the playbook's own `services`.",
  },
} as const satisfies FindingDocs

export const customServiceDocs = {
  RB1422: {
    severity: 'warning',
    title: 'A command of a service gives no answer',
    why: 'The command did not end within 10 seconds, was not found, printed its usage, or printed a secret. The member then counts as neither up nor down. Its output is never stored or shown. `plan` and `status` do not retry a command, so it must not fail at random.',
    fix: "Try it with `runbook exec HOST -- sh -c 'COMMAND'`, and correct it. For another user than root, write `runuser -u USER -- …`.",
  },
  RB1423: {
    severity: 'error',
    blocks: ['apply', 'restore'],
    acceptable: true,
    title: 'A member would go down while another is not known to be healthy',
    why: 'A member runs, but its health command fails or gives no answer, or it refuses the client, and no step restarts it. The command may be wrong, so that the quorum cannot be counted. Or an earlier run of the same change has broken that member, and would now break the next.',
    fix: 'Correct the command, or repair the member. `--without HOST` leaves one member as it is. If the service is really down, stop its unit on all members: the next `apply` then starts them together.',
  },
  RB1425: {
    severity: 'error',
    blocks: ['apply'],
    acceptable: true,
    title: 'A service cannot be backed up',
    why: 'None of its members is healthy, or a restore of it is unfinished. Only `backup create` reports this.',
    fix: 'Run `runbook status FILE`. To make backups without the service meanwhile, accept this code.',
  },
  RB1426: {
    severity: 'error',
    blocks: ['restore'],
    title: 'A service cannot be restored',
    why: 'The backup lacks its data, or has it in another form than `data` now says. Or `--service` names one that is not installed, and installs nothing.',
    fix: "Choose another backup, or use the playbook in the backup's papers.tar. Without `--service`, a restore installs what is missing.",
  },
  RB1427: {
    severity: 'error',
    blocks: ['apply'],
    acceptable: true,
    title: "A service's data is lost, and a backup has it",
    why: 'Fewer members than the service needs have its unit and something in its folder, or a restore of it is unfinished. A member that has a note, and on which `identity` prints nothing, has lost its data even if it is healthy. Or all members belong to another cluster than the noted one. `apply` would start it empty.',
    fix: 'Run the restore that the message names; on new hosts the service runs empty for a moment. Members that still have files may be newer than the backup: with `bootstrap`, accept this code for one `apply` to continue from the newest. To begin anew, accept this code for one `apply`; after an unfinished restore, also delete /var/lib/runbook/restores/NAME on the members.',
  },
  RB1428: {
    severity: 'error',
    blocks: ['apply', 'restore'],
    acceptable: true,
    means: 'notOneCluster',
    title: 'The members of a service are not one cluster',
    why: '`identity` differs between members, or from the note of the last `apply`. Or `members.list` shows healthy members in separate groups, as after a bootstrap by hand. A member that restarts may replace its data by that of the other side, so a person has to choose the side that stays.',
    fix: 'Save what you need from the side that is to go. On its members, stop the unit and move the data away. `apply` then lets them join the others. If the side that stays is not the noted one, accept this code and RB1427 for that one `apply`.',
  },
  RB1429: {
    severity: 'warning',
    acceptable: true,
    title: 'A service has a member that the playbook does not list',
    why: '`members.list` prints it. Nothing is removed unasked, so it may still count for the quorum. Unless its host is under `hosts`, runbook cannot see whether it runs.',
    fix: 'Run `runbook apply FILE --prune`, or list its host again.',
  },
  RB1430: {
    severity: 'error',
    blocks: ['apply'],
    title: 'A new member would cost a service its quorum',
    why: 'A member counts for the quorum as soon as it is added, before it runs. Too few of the others are known to be up for that.',
    fix: 'Remove former members with `--prune`, or first repair those that are down, with `--without` for the new one.',
  },
  RB1432: {
    severity: 'error',
    blocks: ['restore'],
    acceptable: true,
    title: 'Clients cannot be kept away from a service while its dump is loaded',
    why: "A client that reaches a half-loaded service reads wrong answers, and its writes may be overwritten or break the load. So a restore closes the TCP ports of the service's units to all hosts but the members. It stops before the load if it cannot: the units listen on no port themselves, as with a container, or the host lacks iproute2 or Linux 4.17. Closing the ports does not keep out programs that run on the hosts of the members.",
    fix: 'Stop the clients yourself, accept this code, and restore again. The restore then closes no port. Do the same if `load` reaches the service through another host, such as a load balancer.',
  },
  RB1431: {
    severity: 'error',
    blocks: ['apply'],
    acceptable: true,
    title: 'A service cannot be started while a member does not answer',
    why: 'No member is known to be healthy. The silent one may have the newest data, or run a cluster already, so `bootstrap` runs nowhere. While a member is healthy, `bootstrap` is not needed: the stopped ones are started, and it is restarted last.',
    fix: "Bring the host back. If it is gone for good, take it out of the service's hosts: what only it had is lost then.",
  },
} as const satisfies HostFindingDocs
