import { withReadErrorsAsWarnings } from '../../adapters/stores/backupSets.ts'
import { openStore } from '../../adapters/stores/open.ts'
import { listVerifiedBackups, withDamagedBackup } from '../../diagnosis/backupFreshness.ts'
import { Unreachable } from '../../hosts/session.ts'
import type { Facts } from '../../plan/fact.ts'
import { readDamage } from '../../run/store.ts'
import type { Connection } from '../observe/hostSessions.ts'
import type { ValidPlaybook } from '../observe/load.ts'
import type { Observation } from '../observe/observation.ts'
import { readLastRestore } from '../backups/lastRestore.ts'

type Answers = Pick<Observation, 'facts' | 'unreachable'>

/** `status` reads a folder of backup sets, but costs no request to a bucket. */
function openStoreIfAtHand(
  { topology, folder }: ValidPlaybook,
  { unreachable }: Answers,
  { runtime, sessions, backupStore }: Connection,
) {
  const address = topology.backup?.store
  if (!address || 's3' in address || ('host' in address && unreachable.has(address.host))) return undefined
  const { secret, reportBadFile } = runtime
  return backupStore ?? openStore(address, { folder, secret, sessions, reportBadFile })
}

export async function findLastRestore(playbook: ValidPlaybook, answers: Answers, connection: Connection) {
  const store = openStoreIfAtHand(playbook, answers, connection)
  const backupNames = listVerifiedBackups(playbook.topology, answers.facts)
  return readLastRestore(playbook, store, backupNames, connection.runtime.clock.now()).catch(
    (error: unknown) => {
      if (!(error instanceof Unreachable)) throw error
    },
  )
}

/** Asks a folder of backup sets whether the newest have failed a check. The hosts' records have the damage in a bucket. */
export async function addDamageOfBackups(
  playbook: ValidPlaybook,
  answers: Answers,
  connection: Connection,
): Promise<Facts> {
  const [{ topology }, { facts }] = [playbook, answers]
  const store = openStoreIfAtHand(playbook, answers, connection)
  if (!store) return facts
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
