import { Quit } from '../../adapters/terminal/exit.ts'
import { formatCommand } from '../../adapters/terminal/formatCommand.ts'
import { isServedByEachMember, mayHaveUnnamedLeader } from '../../diagnosis/ownServices.ts'
import { lookUpAnswer } from '../../plan/fact.ts'
import type { Plan } from '../../plan/step.ts'
import { listOwnServices } from '../../products/ownServices/declared.ts'
import { listReplyQueries } from '../../products/ownServices/facts.ts'
import { readFactsFromHosts } from '../../run/observe.ts'
import { monotonicMs } from '../../run/world.ts'
import type { ValidPlaybook } from '../survey/load.ts'
import type { HostsRead } from '../survey/readHosts.ts'

const PAUSE_MS = 2_000

/**
 * Waits for a client's answer from any member, for each service of which the plan could not tell which member serves.
 * @throws Quit 'failed' if none answers in time
 */
export async function awaitAnyMember(
  { topology, file }: ValidPlaybook,
  plan: Plan,
  { seen, world, sessions }: HostsRead,
): Promise<void> {
  const services = listOwnServices(topology).filter(
    one => mayHaveUnnamedLeader(one) && !isServedByEachMember(one, seen.facts),
  )
  for (const service of services) {
    const isAwaited = (host: string): boolean =>
      plan.steps.some(({ id }) => id === `service.wait@${host}:${service.name}`)
    const queries = listReplyQueries(service, 'client.read')
    // A member that the run has left out may be the one that serves.
    if (queries.length === 0 || !queries.every(({ host }) => isAwaited(host))) continue
    const endMs = monotonicMs(world.clock) + service.withinSeconds * 1000
    for (;;) {
      const { facts } = await readFactsFromHosts(queries, world, sessions)
      if (queries.some(query => lookUpAnswer(query, facts)?.passes)) break
      if (monotonicMs(world.clock) >= endMs)
        throw new Quit(
          'failed',
          `all steps are done, but no member of ${service.name} answers a client within ${service.withinSeconds} s`,
          `try its 'client' on a member\nnext: ${formatCommand({ verb: 'status', file })}`,
        )
      await world.clock.sleep(PAUSE_MS)
    }
  }
}
