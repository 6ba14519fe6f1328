import { execFileSync } from 'node:child_process'
import { randomBytes } from 'node:crypto'
import { installs, playbook } from '../../simulation/faults/processes.ts'
import { childrenOf, type Team, until } from './team.ts'

/** Who is killed: the worker, the `runbook` that it had started, or both. */
export type Victim = 'worker' | 'runbook' | 'both'

/** When it happens: the change has got so far. */
export interface Moment {
  readonly name: string
  /** So many steps of the change are in the database. */
  readonly steps?: number
  /** So many records are in the journal of its run. */
  readonly records?: number
  readonly victim: Victim
}

/** Every stage of a change: what is on record before its run begins, and its run from the first record to the last. */
export function moments(): readonly Moment[] {
  const victims: readonly Victim[] = ['both', 'worker', 'runbook']
  const before = [0, 1, 2, 4, 6, 8].map((steps, i) => ({
    name: `step ${String(steps)}`,
    steps,
    victim: i % 2 === 0 ? ('worker' as const) : ('both' as const),
  }))
  const during = Array.from({ length: 30 }, (_, i) => ({
    name: `record ${String(1 + i * 2)}`,
    records: 1 + i * 2,
    victim: victims[i % 3] ?? 'both',
  }))
  return [...before, ...during]
}

/**
 * A change of a bare cluster that needs two people, during which somebody is killed with `kill -9`; another worker is there.
 * @returns what is wrong afterwards; nothing when it went on and did each step once. Undefined: it was over before that moment
 */
export async function killedAt(here: Team, moment: Moment): Promise<readonly string[] | undefined> {
  here.raze()
  await here.staff(2)
  const cluster = `minimal-${randomBytes(4).toString('hex')}`
  const id = await here.requests.ask(cluster, { file: playbook, by: 'test' })
  const killed = killWhen(here, id, moment)
  for (const who of ['ann', 'bob'] as const) {
    await until(`${who} is asked`, async () => {
      const { stage, approvals, counts } = await here.requests.find(id)
      return stage === 'to approve' && counts > 0 && approvals.length === (who === 'ann' ? 0 : 1)
    })
    await here.sign(id, who)
  }
  await until('it is over', async () => (await here.requests.find(id)).stage === 'over')
  if (!(await killed)) return undefined
  const end = await here.requests.find(id)
  const done = here
    .records(id)
    .flatMap(one => (one.kind === 'step-done' && one.how === 'changed' ? [one.step] : []))
  const held = Object.entries(here.hosts.simulation.hosts).flatMap(([name, host]) =>
    host.custody?.leases.at(-1)?.ended === undefined ? [`${name} is still held`] : [],
  )
  const begun = installs(here.hosts).join()
  return [
    ...(end.code === 0 ? [] : [`exit code ${String(end.code)}: ${end.said}`]),
    ...(begun === 'dtr install,ucp install' ? [] : [`began ${begun === '' ? 'nothing' : begun}`]),
    ...(new Set(done).size === done.length ? [] : [`done twice: ${done.join(', ')}`]),
    ...held,
  ]
}

/** @returns whether that moment came */
async function killWhen(
  here: Team,
  id: string,
  { name, steps = 0, records = 0, victim }: Moment,
): Promise<boolean> {
  if (records > 0)
    // Looking at a file costs next to nothing, so that the moment is met.
    await until(name, () => here.records(id).length >= records || here.isOver(id), 10)
  else await until(name, async () => (await here.requests.find(id)).steps >= steps, 50)
  const pids = here.workers().flatMap(({ child }) => child.pid ?? [])
  const { worker, stage } = await here.requests.find(id)
  if (stage === 'over') return false
  const pid = pids.find(one => worker?.includes(`-${String(one)}-`) === true) ?? pids[0]
  if (pid === undefined) return false
  const runbooks = childrenOf(pid)
  if (victim === 'runbook' && runbooks.length === 0) return false
  if (victim !== 'runbook') process.kill(pid, 'SIGKILL')
  if (victim !== 'worker' && runbooks.length > 0)
    execFileSync('kill', ['-9', ...runbooks.map(String)], { stdio: 'ignore' })
  return true
}
