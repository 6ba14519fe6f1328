// Judges, for each part of a backup, whether a restore has shown that it works.
import { basename } from 'node:path'
import { COPY_DIFFERS, COUNT_FAILED } from '../../findings/volumes.ts'
import type { Plan } from '../../plan/step.ts'
import type { Topology } from '../../playbook/topology.ts'
import { type BackupSet, namePartFile } from '../../products/backupSets/backupSet.ts'
import { findDownloadedFile } from '../../products/backupSets/snapshot.ts'
import { NOT_WHOLE } from '../../products/backupSets/trials.ts'
import { listRegistryAccesses } from '../../products/inventory/facts.ts'
import { compareInventories, formatTagShare, nameSomeTags } from '../../products/inventory/inventory.ts'
import { listStacksFromDifferentMoments } from '../../products/volumes/moments.ts'
import type { Proof } from '../../run/drillEvent.ts'
import type { Event } from '../../run/event.ts'
import { findWarningCode } from '../../run/outputLines.ts'
import { WITHHELD } from '../../run/redact.ts'
import type { Store } from '../../run/store.ts'
import { sanitizeOutput } from '../../views/clean.ts'
import type { Connection } from '../observe/hostSessions.ts'
import { readInventory } from './assessedBackups.ts'
import { listLostTags, pullAllTagsWithRetries } from './compare.ts'
import { isBackedUp, listTrackedVolumes, nameVolumeData } from '../../products/volumes/declared.ts'
import { lacksImages } from '../../procedures/copy/restore.ts'
import { listDataItems } from '../../procedures/catalog/endpoints.ts'
import { listVolumeDataItems } from '../../procedures/status/volumes.ts'

export interface RestoreRun {
  readonly plan: Plan
  readonly events: readonly Event[]
}

/**
 * Reports, for each part of a backup, whether a restore has brought it back completely. The results come from the restore's log.
 * A missing database table counts as a failure here, although the restore itself just warns about it.
 */
export function listProofsOfParts(backupSet: BackupSet, { plan, events }: RestoreRun): readonly Proof[] {
  const started = new Set(events.flatMap(event => (event.kind === 'op-started' ? event.step : [])))
  const ops = plan.steps.filter(({ id }) => started.has(id)).flatMap(({ run }) => run)
  const downloaded = ops.map(op => basename(findDownloadedFile(op) ?? ''))
  const lines = events.flatMap(event =>
    event.kind === 'output' && /^(volume|service)\./.test(event.step) ? event.line : [],
  )
  const judge = (part: string, file: string, detail: string): Proof =>
    downloaded.includes(file) ? { part, ok: true, detail } : { part, ok: null, detail: 'not restored' }
  const ofProducts = backupSet.parts.filter(part => part !== 'papers' && part !== 'swarm')
  return [
    ...ofProducts.map(part => judge(part, namePartFile(backupSet, part), 'restored')),
    ...(backupSet.data ?? []).map(
      ({ name, file }) =>
        findFlawOfData(name, lines) ?? judge(name, file, 'restored, and compared with the backup'),
    ),
  ]
}

function findFlawOfData(part: string, lines: readonly string[]): Proof | undefined {
  if (lines.includes(WITHHELD)) return { part, ok: null, detail: 'the output of its comparison is withheld' }
  const isDoubt = (line: string) =>
    findWarningCode(line) === COPY_DIFFERS || findWarningCode(line) === COUNT_FAILED
  const warning = lines.filter(isDoubt).findLast(line => line.includes(` ${part} `))
  if (warning === undefined) return undefined
  const isWrong = warning.includes(NOT_WHOLE) || warning.includes('has another checksum')
  return {
    part,
    ok: isWrong ? false : null,
    detail: sanitizeOutput(warning.replace(/^.*? is loaded, but /, '')),
  }
}

const hasData = ({ data = [] }: BackupSet, part: string): boolean => data.some(({ name }) => name === part)

/**
 * Adds a failed result for each volume or service that should be in the backup but is missing.
 * The playbook of the backed-up cluster decides what should be there. The playbook of the restore's target is ignored.
 */
export function withMissingDataFailed(
  proofs: readonly Proof[],
  original: Topology,
  backupSet: BackupSet,
): readonly Proof[] {
  const missing = listDataItems(original)
    .filter(({ name, isDataPart }) => isDataPart && !hasData(backupSet, name))
    .map(({ name }) => name)
  const detail = `the playbook backs it up, but backup ${backupSet.set} does not have it. Make a backup with this playbook`
  return [
    ...proofs.filter(({ part }) => !missing.includes(part)),
    ...missing.map(part => ({ part, ok: false, detail })),
  ]
}

/**
 * Lists the backup's shortcomings that a drill's report must mention even if the restore succeeds, such as volumes that are not
 * backed up.
 */
export function listCaveatsOfBackup(original: Topology, backupSet: BackupSet): readonly string[] {
  const leftOut = listVolumeDataItems(original)
    .filter(({ name, isDataPart }) => !isDataPart && !hasData(backupSet, name))
    .map(({ name, excuse }) => `${name} is not in the backup (${excuse ?? 'the playbook does not list it'})`)
  const moments = listStacksFromDifferentMoments(original, backupSet.data ?? [])
  return [...leftOut, ...moments.map(({ message }) => message)]
}

/**
 * Checks a full restore into a second cluster, and returns a result for each part of the backup. The images are checked by
 * pulling every tag.
 * @throws StoreError
 */
export async function proveCopy(
  topology: Topology,
  backupSet: BackupSet,
  run: RestoreRun,
  store: Store,
  connection: Connection,
): Promise<readonly Proof[]> {
  const declared = listTrackedVolumes(topology)
    .filter(({ decision }) => isBackedUp(decision))
    .map(nameVolumeData)
  const absent = declared.filter(part => !hasData(backupSet, part))
  const ofParts = [
    ...listProofsOfParts(backupSet, run).filter(({ part }) => part !== 'images'),
    ...absent.map(part => ({ part, ok: null, detail: 'the backup does not have it' })),
  ]
  if (!backupSet.dtr && !backupSet.registry) return ofParts
  const { ok, detail } = await proveImages(topology, backupSet, store, connection)
  return [...ofParts, { part: 'images', ok, detail: sanitizeOutput(detail) }]
}

async function proveImages(topology: Topology, backupSet: BackupSet, store: Store, connection: Connection) {
  const accesses = listRegistryAccesses(topology, new Map())
  if (accesses.length === 0) return { ok: null, detail: `${topology.name} has no registry` }
  if (lacksImages(topology, backupSet))
    return {
      ok: null,
      detail: `the backup has no images, and the 'storage' of ${topology.name} names no copy of them`,
    }
  const expected = (await readInventory(store, { name: backupSet.set, set: backupSet }))?.tags
  const pulled = await pullAllTagsWithRetries(accesses, connection)
  if (!pulled.tags) return { ok: false, detail: `the tags could not be listed: ${pulled.unlisted}` }
  const comparison = compareInventories(expected ?? pulled.tags, pulled.tags)
  const { missing, unchecked, expected: total } = comparison
  const share = `${formatTagShare(total - missing.length - unchecked.length, total)} can be pulled`
  if (missing.length > 0) return { ok: false, detail: [share, ...listLostTags(comparison)].join('; ') }
  if (unchecked.length > 0)
    return { ok: null, detail: `${share}; could not check ${nameSomeTags(unchecked)}` }
  return expected
    ? { ok: true, detail: share }
    : { ok: null, detail: `${share}, but the backup has no list of its tags` }
}
