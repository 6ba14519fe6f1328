import { execFileSync } from 'node:child_process'
import { cpSync } from 'node:fs'
import { join } from 'node:path'
import { installs, playbook } from '../../simulation/faults/processes.ts'
import { childrenOf, type Team, until } from './team.ts'

/**
 * A change whose worker is killed with its `runbook` while it applies. The other worker has a folder of its own, as on another machine.
 * @returns how it ended, what the vendor's installers began, and what the worker that went on said
 */
export async function killedApart(here: Team): Promise<{
  readonly code: number | undefined
  readonly begun: readonly string[]
  readonly said: string
}> {
  await here.staff(1)
  const [first] = here.workers()
  const id = await here.requests.ask('apart', { file: playbook, by: 'test' })
  await until('somebody has to sign', async () => (await here.requests.find(id)).counts > 0)
  await here.sign(id, 'ann')
  await until('it is being applied', () => here.records(id).length >= 12, 10)

  const folder = join(here.hosts.folder, 'another')
  execFileSync('git', ['clone', '-q', here.folder, folder])
  cpSync(join(here.folder, 'files'), join(folder, 'files'), { recursive: true })
  const second = await here.workerIn(folder)
  const pid = first?.child.pid
  if (pid === undefined) throw new Error('the first worker is gone already')
  const runbooks = childrenOf(pid)
  process.kill(pid, 'SIGKILL')
  for (const one of runbooks) process.kill(one, 'SIGKILL')
  await until('it is over', async () => (await here.requests.find(id)).stage === 'over', 500)
  const { code } = await here.requests.find(id)
  return { code, begun: installs(here.hosts), said: second.output() }
}
