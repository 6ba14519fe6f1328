import type { Io } from '../../adapters/terminal/io.ts'
import { isAccepted } from '../../compile/accept.ts'
import { listNodeHosts } from '../../diagnosis/volumes.ts'
import type { Plan } from '../../plan/step.ts'
import { checkAnonymousVolumes } from '../../procedures/backup/anonymousVolumes.ts'
import { anonymousQuery } from '../../products/volumes/facts.ts'
import { readFactsFromHosts } from '../../run/observe.ts'
import { sanitizeOutput } from '../../views/clean.ts'
import type { ValidPlaybook } from '../observe/load.ts'
import type { HostsRead } from '../observe/readHosts.ts'

/**
 * After a stack is deployed, warns about anonymous volumes that its services have written data to. The plan cannot warn about
 * them, because they don't exist until a task has run.
 */
export async function warnOfNewAnonymousVolumes(
  { topology, without }: ValidPlaybook,
  plan: Plan,
  { observation, runtime, sessions }: HostsRead,
  io: Io,
): Promise<void> {
  if (!plan.steps.some(({ kind }) => kind === 'stack.deploy')) return
  const skipped = [...without, ...observation.unreachable.keys()]
  const askedHosts = new Set(observation.refs.map(({ host }) => host))
  const nodes = listNodeHosts(topology).filter(host => askedHosts.has(host) && !skipped.includes(host))
  const queries = nodes.map(host => anonymousQuery(topology, host))
  const { facts } = await readFactsFromHosts(queries, runtime, sessions)
  const known = checkAnonymousVolumes(topology, observation.facts).map(({ message }) => message)
  for (const { code, message, help = '' } of checkAnonymousVolumes(topology, facts))
    if (!known.includes(message) && !isAccepted(topology, code))
      io.err(`warning[${code}] ${sanitizeOutput(message)}\n  = help: ${help}\n`)
}
