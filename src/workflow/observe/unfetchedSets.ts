import type { Io } from '../../adapters/terminal/io.ts'
import { isAccepted } from '../../compile/accept.ts'
import { listMissingData } from '../../diagnosis/dataItems.ts'
import { findLosses, listQueriesToDetectRegistryLoss, wouldHideLoss } from '../../diagnosis/loss.ts'
import { createFinding } from '../../findings/finding.ts'
import { SETS_NOT_FETCHED } from '../../findings/restore.ts'
import { listStepsThatMayRun } from '../../plan/forecast.ts'
import { listRepositoryMounts } from '../../procedures/backup/restic.ts'
import type { Connection } from './hostSessions.ts'
import { readMissingFacts } from './knownLoss.ts'
import type { ValidPlaybook } from './load.ts'
import type { Observation } from './observation.ts'
import {
  explainUnfetchedSets,
  findNewestStoredMs,
  listRepositorySets,
  mayStoreLackSets,
} from './repositorySets.ts'
import { listBackups } from './restorable.ts'

const FETCH_HELP =
  '`runbook repair FILE` fetches the backups and restores the data. `apply` also installs restic and checks the repository first. It stops if a backup has the data or the check fails'
const NEWER_SETS_HELP =
  'a restore first checks the repository for a newer backup. If that fails, it uses the backups in backup.to'
const ABSENT_HELP =
  'this is normal for a first installation. After a loss, do not apply: run `runbook repair FILE` once the hosts reach the repository'

/**
 * Warns if data is missing on the hosts, and the restic repository may have backups that were not fetched yet.
 * Without those backups, we cannot tell a first installation from a data loss.
 */
export async function addUnfetchedSets(
  playbook: ValidPlaybook,
  observation: Observation,
  connection: Connection,
  io: Io,
): Promise<Observation> {
  const { topology } = playbook
  const { backup } = topology
  if (!backup?.restic || isAccepted(topology, SETS_NOT_FETCHED)) return observation
  const { plan, facts, findings, losses = [], unreachable } = observation
  const reachable = { ...playbook, without: [...playbook.without, ...unreachable.keys()] }
  if (!(await isDataMissing(reachable, observation, connection))) return observation
  const stored = await listBackups(playbook, connection, io)
  if ('unreadable' in stored) return observation
  const listing = await listRepositorySets(reachable, backup.restic, connection, io)
  const message = explainUnfetchedSets(topology, listing, stored)
  if (message === undefined) return observation
  const goesByStore =
    listing.is === 'unreadable'
      ? findNewestStoredMs(topology, stored) !== undefined
      : listing.is !== 'read' && !mayStoreLackSets(topology, stored, io.clock.now())
  if (goesByStore) {
    const warning = createFinding(SETS_NOT_FETCHED, ['backup', 'restic'], message, NEWER_SETS_HELP)
    return { ...observation, findings: [...findings, warning] }
  }
  const dueMounts = listRepositoryMounts(topology, listStepsThatMayRun(plan, facts))
  const isAbsent = listing.is === 'absent' && dueMounts.length === 0
  const finding = createFinding(
    SETS_NOT_FETCHED,
    ['backup', 'restic'],
    message,
    isAbsent ? ABSENT_HELP : FETCH_HELP,
  )
  const data = isAbsent ? ({ is: 'intact' } as const) : ({ is: 'unknown', mayBeInRepository: true } as const)
  return { ...observation, findings: [finding, ...findings], losses: [{ finding, data }, ...losses] }
}

async function isDataMissing(
  { topology, without }: ValidPlaybook,
  { plan, facts: planFacts, knownLoss }: Observation,
  connection: Connection,
): Promise<boolean> {
  if (knownLoss?.loss || listMissingData(topology, planFacts, []).some(({ needsStore }) => needsStore))
    return true
  const queries = listQueriesToDetectRegistryLoss(topology, planFacts)
  const facts = await readMissingFacts(queries, knownLoss?.facts ?? planFacts, without, connection)
  const losses = findLosses({ topology, facts, lost: without })
  return losses.some(loss => wouldHideLoss(loss, plan, facts) && !isAccepted(topology, loss.code))
}
