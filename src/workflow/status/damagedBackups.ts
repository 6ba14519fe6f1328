import { withReadErrorsAsWarnings } from '../../adapters/stores/backupSets.ts'
import { openStore } from '../../adapters/stores/open.ts'
import { listVerifiedBackups, withDamagedBackup } from '../../diagnosis/backupFreshness.ts'
import { Unreachable } from '../../hosts/session.ts'
import type { Facts } from '../../plan/fact.ts'
import { readDamage } from '../../run/store.ts'
import type { Connection } from '../observe/hostSessions.ts'
import type { ValidPlaybook } from '../observe/load.ts'
import type { Observation } from '../observe/observation.ts'

/** Asks a folder of backup sets whether the newest have failed a check. A bucket is not asked: the hosts' records have its damage. */
export async function addDamageOfBackups(
  { topology, folder }: ValidPlaybook,
  { facts, unreachable }: Pick<Observation, 'facts' | 'unreachable'>,
  { runtime, sessions, backupStore }: Connection,
): Promise<Facts> {
  const address = topology.backup?.store
  if (!address || 's3' in address || ('host' in address && unreachable.has(address.host))) return facts
  const { secret, reportBadFile } = runtime
  const store = backupStore ?? openStore(address, { folder, secret, sessions, reportBadFile })
  let corrected = facts
  try {
    for (const backupName of listVerifiedBackups(topology, facts)) {
      const [problem] = Object.values(await readDamage(withReadErrorsAsWarnings(store), backupName))
      if (problem === undefined) break
      corrected = withDamagedBackup(topology, corrected, backupName, problem)
    }
  } catch (error) {
    if (!(error instanceof Unreachable)) throw error
  }
  return corrected
}
