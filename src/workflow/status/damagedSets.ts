import { openStore } from '../../adapters/stores/open.ts'
import { readDamage } from '../../adapters/stores/sets.ts'
import { listVerifiedSets, withDamagedSet } from '../../diagnosis/backupFreshness.ts'
import { Unreachable } from '../../hosts/session.ts'
import type { Facts } from '../../plan/fact.ts'
import type { Connection } from '../survey/hostSessions.ts'
import type { ValidPlaybook } from '../survey/load.ts'
import type { Survey } from '../survey/survey.ts'

/** Asks a folder of sets whether the newest have failed a check. A bucket is not asked: the hosts' records have its damage. */
export async function addDamageOfSets(
  { topology, folder }: ValidPlaybook,
  { facts, unreachable }: Pick<Survey, 'facts' | 'unreachable'>,
  { world, sessions }: Connection,
): Promise<Facts> {
  const address = topology.backup?.store
  if (!address || 's3' in address || ('host' in address && unreachable.has(address.host))) return facts
  const { secret, reportBadFile } = world
  const store = openStore(address, { folder, secret, sessions, reportBadFile })
  let corrected = facts
  try {
    for (const set of listVerifiedSets(topology, facts)) {
      const [problem] = Object.values(await readDamage(store, set))
      if (problem === undefined) break
      corrected = withDamagedSet(topology, corrected, set, problem)
    }
  } catch (error) {
    if (!(error instanceof Unreachable)) throw error
  }
  return corrected
}
