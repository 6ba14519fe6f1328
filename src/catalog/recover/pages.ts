import { createFindingFactory } from '../../plan/finder.ts'
import type { RulePage } from '../../plan/finding.ts'

/** Help pages that `runbook explain` shows for recovery findings. */
export const recoverPages: readonly RulePage[] = [
  {
    code: 'RB0862',
    severity: 'error',
    title: 'The hosts do not show the loss that this recipe is for',
    why: 'The wrong recipe does harm: an emergency repair drops members that are alive, and a removal needs an existing majority. What the hosts report points to another loss, or is not enough to tell.',
    fix: '`runbook recover FILE` lists the recipes and marks the one that fits. Right after a failure the hosts may still report the state before it: try again after half a minute. If you know better, accept this finding and say how you know; each step still checks the state right before it acts.',
    acceptable: true,
  },
  {
    code: 'RB0863',
    severity: 'error',
    title: 'Stopped members could be started instead of running this recovery',
    why: 'Some members are on hosts that answer and could be started. Bringing a majority back that way loses nothing and changes no membership. The recipe would lose whatever only those members hold, and that cannot be undone.',
    fix: '`runbook apply FILE` starts what can be started. If you tried that and it failed, accept this finding and say so. Name hosts that are gone with `--without`.',
    acceptable: true,
    sources: [
      'https://github.com/docker/docs/commits/main/ee/dtr/admin/disaster-recovery/repair-a-cluster.md',
      'https://github.com/docker/docs/commits/main/ee/admin/disaster-recovery.md',
    ],
  },
  {
    code: 'RB0864',
    severity: 'error',
    title: 'No survivor to rebuild from',
    why: 'Recovering from a lost majority builds on the data of one surviving member. None of the hosts that answer has any.',
    fix: 'Bring one host back with its disk, or use the recipe for a total loss, which restores a backup.',
  },
  {
    code: 'RB0865',
    severity: 'warning',
    title: 'Hosts that were given up must not come back by themselves',
    why: 'An old manager that starts still believes in the group as it was. Two of them together can be a majority of the old group and act for it beside the new one: split brain, in the swarm, in etcd and in the auth store. An old registry member does not join anything, but occupies ports and names.',
    fix: "Keep their engines off: power, network or `systemctl disable docker`. If a drill stopped them, run `runbook drill stop FILE` before the recovery: it brings them back with nothing lost, while after the recovery the drill's timers would start them together. Otherwise bring them back with `runbook recover site-rejoin`, which clears them one at a time.",
    sources: ['https://github.com/dockerpac/dr'],
  },
  {
    code: 'RB0866',
    severity: 'error',
    title: 'This recipe needs a backup',
    why: 'The last member is lost, so only the backups are left. They are restored in this order: swarm, UCP, registry.',
    fix: 'See `runbook backup list FILE` and `runbook restore FILE`. For backups made in another way, restore by hand in that order, with the same versions.',
    sources: ['https://github.com/docker/docs/commits/main/ee/admin/disaster-recovery.md'],
  },
  {
    code: 'RB0867',
    severity: 'warning',
    title: 'Cannot tell which survivor has the newest data',
    why: 'The repair keeps one member and drops the others, with everything that only they hold. It prefers the member whose database files were written last. Here that could not be read, or two are equal to the minute, so it takes one that is running, or else the first in the playbook.',
    fix: 'If it matters, compare them by hand: the newest file below /var/lib/docker/volumes/dtr-rethink-ID/_data. Exclude the hosts that should not be chosen with `--without`.',
  },
]

/** Creates a recovery finding with the severity from its explain page. */
export const recoveryFinding = createFindingFactory(recoverPages)
