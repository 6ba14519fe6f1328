import { Quit } from '../../adapters/terminal/exit.ts'
import { checkHolds } from '../../plan/check.ts'
import { listInvolvedHosts } from '../../plan/namedHosts.ts'
import type { HostLease } from '../../run/leaseState.ts'
import { readFactsFromHosts } from '../../run/observe.ts'
import type { Sessions, World } from '../../run/world.ts'
import { replayJournal } from './openCommands.ts'
import { formatRunArgument, type StoredRun } from './runFolder.ts'

/**
 * Refuses to resume a run on a host that was reinstalled meanwhile. The remaining steps would rely on finished steps whose
 * work is gone, and could for example restore images into a folder where nothing is mounted.
 */
export async function requireNoRebuiltHost(
  run: StoredRun,
  leases: readonly HostLease[],
  world: World,
  sessions: Sessions,
  cwd: string,
): Promise<void> {
  const { at, plan } = run
  const { steps } = replayJournal(run)
  const doneSteps = plan.steps.filter(({ id }) => steps.get(id)?.state === 'done')
  const remaining = plan.steps.filter(({ id }) => steps.get(id)?.state !== 'done')
  const neededHosts = listInvolvedHosts({ hosts: plan.hosts, steps: remaining, quorums: [] })
  // The run has locked each of its hosts, so a host that was never locked has a new disk.
  const rebuilt = leases
    .filter(({ host, epoch }) => epoch === 0 && neededHosts.includes(host))
    .map(({ host }) => host)
  const suspects = doneSteps.filter(({ host }) => rebuilt.includes(host))
  const { facts } = await readFactsFromHosts(
    suspects.flatMap(({ goal }) => goal),
    world,
    sessions,
  )
  const undone = suspects.find(({ goal }) => !goal.every(check => checkHolds(check, facts)))
  if (undone === undefined) return
  throw new Quit(
    'stale',
    `${undone.host} has no record of run ${at.id} and seems to be reinstalled: there is no sign of the finished step ${undone.id}`,
    `nothing was changed. A new plan includes the work that was lost:\nnext: runbook resume ${formatRunArgument(at, cwd)} --replan`,
  )
}
