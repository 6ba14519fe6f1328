import { readBackupSummary } from '../../adapters/stores/backupSets.ts'
import { CommandError } from '../../adapters/terminal/exit.ts'
import { formatCommand } from '../../adapters/terminal/formatCommand.ts'
import type { Io } from '../../adapters/terminal/io.ts'
import { recordFormerStorage } from '../observe/formerStorageNote.ts'
import { acceptsLostImages, provesNoImageIsLost } from '../../diagnosis/imageLoss.ts'
import type { BackupSet } from '../../products/backupSets/backupSet.ts'
import {
  accessRegistryMember,
  findStorageArgs,
  listRegistryAccesses,
  type RegistryAccess,
} from '../../products/inventory/facts.ts'
import {
  compareInventories,
  type Comparison,
  describeHowTagsWereVerified,
  formatCount,
  formatTagShare,
  type Inventory,
  listBrokenTags,
  type ListedTag,
  nameSomeTags,
  type InventoryFailure,
} from '../../products/inventory/inventory.ts'
import { runningQuery } from '../../products/registry/running.ts'
import { readFactsFromHosts } from '../../run/observe.ts'
import { ignoreStoreError, StoreError } from '../../run/store.ts'
import { sanitizeOutput } from '../../views/clean.ts'
import type { Connection } from '../observe/hostSessions.ts'
import { buildDetectedImageLoss, readRecordedImageLoss, writeImageLossRecord } from '../observe/knownLoss.ts'
import type { ValidPlaybook } from '../observe/load.ts'
import { hasSoundInventory, listAssessedBackups, readInventory, readPullableTags } from './assessedBackups.ts'
import { readBackupsQuietly } from './backups.ts'
import { pullAllTags, withConnectionToHosts } from './registryHosts.ts'
import { chooseRestore } from '../../diagnosis/chooseRestore.ts'
import { isMarked } from '../../diagnosis/soundBackups.ts'

/** Number of attempts to list the tags. A registry that has just started may refuse logins for some seconds. */
const LIST_ATTEMPTS = 4
const LIST_RETRY_MS = 5_000
const MAX_NAMED_TAGS = 200

/** The backup that the registry's contents are compared with. `tags` is absent if the backup has no list of image tags. */
interface Expectation {
  readonly set?: BackupSet
  readonly tags?: readonly ListedTag[]
  /**
   * True if this backup is the best source of images: the default of `runbook restore`, with no sign of lost images.
   * Also true for a later backup that adds more images to the default backup.
   */
  readonly isBest?: boolean
  /**
   * A second backup that is needed to recover all images. `isLater` says whether it is the newer of the two.
   * The images count as recovered only when the tags of both backups can be pulled.
   */
  readonly other?: { readonly name: string; readonly tags: readonly ListedTag[]; readonly isLater: boolean }
  /** True if some images were already lost when the backup was made, and the user has not accepted that loss. */
  readonly showsLoss?: boolean
}

interface RestoreState {
  /** True if the restore brought back UCP but not DTR, which a later command has to set up. */
  readonly isDtrPostponed?: boolean
  /** True if the restore did not load the backup's images, because the registry's storage already contained other images. */
  readonly hasSkippedImages?: boolean
  /**
   * Resolves once the backup store knows which old cluster this restore has replaced. Wait for it before choosing the best
   * backup, since that choice depends on it.
   */
  readonly takeover?: Promise<void>
}

/**
 * Checks that every image tag of a backup can be pulled from the registry. Saves on the hosts whether images are lost.
 * @param restoredBackup the backup that was just restored. Defaults to the newest backup with no sign of lost images.
 * @returns the result, such as '4,812 of 4,812 tags can be pulled'
 * @throws CommandError 'failed' if tags are missing, or if the registry does not list its tags
 */
export function compareRegistryWithBackup(
  playbook: ValidPlaybook,
  restoredBackup: string | undefined,
  io: Io,
  { isDtrPostponed, hasSkippedImages, takeover }: RestoreState = {},
): Promise<string> {
  const isAfterRestore = restoredBackup !== undefined
  const argsToVerifyLayersOnDisk = isAfterRestore ? findStorageArgs(playbook.topology) : undefined
  const options = { isAfterRestore, extraQueryArgs: argsToVerifyLayersOnDisk }
  return pullRegistryTags(playbook, options, io, async (pulled, connection) => {
    await takeover
    const isRegistryDown = pulled.tags === undefined && !pulled.isDenied
    if (isDtrPostponed && isRegistryDown)
      return 'the swarm and UCP are restored, but DTR does not serve yet, as the plan warned. Its images were not checked. `runbook repair` continues from here'
    return requireAllTagsAndSummarize(playbook, pulled, restoredBackup, !hasSkippedImages, connection, io)
  })
}

/** Pulls every tag of the registry, and passes the result to `judge` while the hosts are still connected. */
export function pullRegistryTags<Result>(
  playbook: ValidPlaybook,
  options: { readonly isAfterRestore: boolean; readonly extraQueryArgs: RegistryAccess['args'] | undefined },
  io: Io,
  judge: (inventory: Inventory | InventoryFailure, connection: Connection) => Result | Promise<Result>,
): Promise<Result> {
  const { topology, without } = playbook
  const accesses = listRegistryAccesses(topology, new Map()).filter(({ host }) => !without.includes(host))
  // After a restore, the registry's hosts may still use their old port and scheme (http or https), so ask each host first.
  const registry = options.isAfterRestore ? topology.registry : undefined
  const queries = registry ? accesses.map(({ host }) => runningQuery(registry, host)) : []
  return withConnectionToHosts(playbook, [accesses, queries], io, async connection => {
    const { facts } = await readFactsFromHosts(queries, connection.runtime, connection.sessions)
    const currentAccesses = accesses
      .map(access => (registry ? accessRegistryMember(registry, access.host, facts) : access))
      .map(({ host, args }) => ({ host, args: { ...args, ...options.extraQueryArgs } }))
    return judge(await pullAllTagsWithRetries(currentAccesses, connection), connection)
  })
}

async function requireAllTagsAndSummarize(
  playbook: ValidPlaybook,
  actual: Inventory | InventoryFailure,
  restoredBackup: string | undefined,
  mayHaveLoadedImages: boolean,
  connection: Connection,
  io: Io,
): Promise<string> {
  const { file, topology } = playbook
  const expected = await readBackupToCompareWith(playbook, restoredBackup, io)
  // If the backup came from a different image storage, the old storage's name was saved on the hosts when the restore began. Save
  // it again, since hosts that were unreachable then may answer now.
  if (restoredBackup !== undefined)
    await recordFormerStorage(topology, expected.set?.registry, connection, io)
  const createUncheckedError = (reason: string) =>
    new CommandError(
      'failed',
      `the images could not be checked: ${reason}`,
      `every step has ended, but clients may not be served yet\nnext: ${formatCommand({ verb: 'status', file })}`,
    )
  if (actual.tags === undefined) {
    const failure = createUncheckedError(actual.unlisted)
    // If an external token server handles logins, it may limit runbook's account to runbook's own test repository. Being denied
    // the list of tags is then just a warning.
    if (actual.isDenied && topology.registry?.tokenServer) return `warning[RB1124] ${failure.message}`
    throw failure
  }
  const { set: backupSet, tags = actual.tags } = expected
  const comparison = compareInventories(tags, actual.tags)
  const { missing, unchecked, otherBroken } = comparison
  const describeBasis = (noun: string): string =>
    backupSet && expected.tags
      ? `compared with ${noun} ${backupSet.set}`
      : "using the registry's own tag list"
  const { claim, method } = describeHowTagsWereVerified(
    restoredBackup !== undefined && !!findStorageArgs(topology),
  )
  const share = `${formatTagShare(comparison.expected - missing.length - unchecked.length, comparison.expected)} ${claim}`
  const result = `${share} (${describeBasis('backup')})`
  const isEmpty = actual.tags.length === 0
  // This backup contains neither images nor a list of tags. If the registry is empty after the restore, report a failure.
  const lacksCopy = restoredBackup !== undefined && !expected.tags && backupSet?.images?.kind === 'elsewhere'
  const knownLoss = await readRecordedImageLoss(topology, connection)
  if (missing.length + otherBroken.length === 0 && !(isEmpty && lacksCopy)) {
    if (unchecked.length > 0)
      throw createUncheckedError(`${result}; could not check ${nameSomeTags(unchecked)}`)
    const { other } = expected
    const onlyInOther = compareInventories(other?.tags ?? [], actual.tags).missing
    if (other?.isLater && onlyInOther.length > 0 && !acceptsLostImages(topology)) {
      const symptom = `backup ${other.name} was made after a loss, and ${formatTagShare(onlyInOther.length, other.tags.length)} in it cannot be pulled`
      const loss = knownLoss.loss ?? buildDetectedImageLoss(topology, knownLoss, symptom, connection)
      await writeImageLossRecord(topology, knownLoss.facts, { loss }, connection, io)
      const restore = formatCommand({ verb: 'restore', file, flags: { backup: other.name } })
      return [result, ...method, sanitizeOutput(`${symptom}: run \`${restore}\` too`)].join('\n')
    }
    // Consider the lost images recovered only if the registry matches the best backup.
    // Matching any other backup proves nothing, because that backup may itself lack images.
    const endsLoss =
      knownLoss.loss !== undefined &&
      expected.isBest === true &&
      onlyInOther.length === 0 &&
      (restoredBackup !== undefined || provesNoImageIsLost(topology, comparison, expected.tags))
    if (endsLoss) await writeImageLossRecord(topology, knownLoss.facts, { loss: undefined }, connection, io)
    const ending = endsLoss
      ? ['images that were pushed between that backup and the loss are not in the backup']
      : []
    return [result, ...method, ...describeMovedTags(comparison), ...ending].join('\n')
  }
  const hasOnlyOtherBrokenTags = missing.length === 0 && otherBroken.length > 0
  const tagsBrokenInBackup = new Set(listBrokenTags({ tags: expected.tags ?? [] }).map(({ tag }) => tag))
  if (
    [...missing, ...otherBroken].some(({ tag }) => expected.showsLoss || !tagsBrokenInBackup.has(tag)) &&
    !acceptsLostImages(topology)
  ) {
    // This text appears in monitoring output, so keep its wording stable.
    const shortfall = hasOnlyOtherBrokenTags
      ? `${nameSomeTags(otherBroken)} cannot be pulled`
      : `only ${share} (${describeBasis('backup')})`
    const symptom = `after a ${restoredBackup === undefined ? 'recovery' : 'restore'}, ${shortfall}`
    // Remember that restoring this backup did not bring the images back.
    // This needs the loss to be known beforehand, since only then is the restore sure to have loaded the images.
    const tried = knownLoss.loss &&
      mayHaveLoadedImages &&
      restoredBackup !== undefined && { triedSet: restoredBackup }
    const loss = { ...buildDetectedImageLoss(topology, knownLoss, symptom, connection), ...tried }
    await writeImageLossRecord(topology, knownLoss.facts, { loss }, connection, io)
  }
  const details = [...(isEmpty ? ["the registry's storage is empty"] : []), ...listLostTags(comparison)]
  const headline = hasOnlyOtherBrokenTags
    ? `${result}, but images of other tags are missing`
    : `images are missing: ${result}`
  throw new CommandError(
    'failed',
    [headline, ...details.map(line => `  ${line}`)].join('\n'),
    sanitizeOutput(adviseOnLostTags(backupSet, restoredBackup !== undefined, file)) +
      `\nnext: ${formatCommand({ verb: 'status', file })}`,
  )
}

function describeMovedTags({ moved }: Comparison): readonly string[] {
  return moved.length === 0
    ? []
    : [`the tag ${nameSomeTags(moved)} now points to a different image than in the backup`]
}

export function listLostTags({ missing, otherBroken }: Comparison): readonly string[] {
  const lines = [
    ...missing.map(({ tag, fault = '' }) => `${tag}: ${fault}`),
    ...otherBroken.map(({ tag, fault = '' }) => `${tag}: ${fault}, and the backup does not have it`),
  ]
  const omittedCount = lines.length - MAX_NAMED_TAGS
  return [
    ...lines.slice(0, MAX_NAMED_TAGS),
    ...(omittedCount > 0 ? [`and ${formatCount(omittedCount)} more`] : []),
  ]
}

function adviseOnLostTags(backupSet: BackupSet | undefined, wasRestored: boolean, file: string): string {
  const generalAdvice = 'Push the missing tags again, except any that were deleted on purpose'
  const { images } = backupSet ?? {}
  if (!backupSet || !images) return generalAdvice
  if (images.kind === 'elsewhere')
    return `backup ${backupSet.set} has no copy of the images, but records where they are: ${images.where}. Copy them from there into the storage`
  if (wasRestored)
    return `\`${formatCommand({ verb: 'status', file })}\` shows whether a restore can bring back more images. ${generalAdvice}`
  return `\`${formatCommand({ verb: 'restore', file, flags: { backup: backupSet.set } })}\` may bring them back. ${generalAdvice}`
}

async function readBackupToCompareWith(
  playbook: ValidPlaybook,
  name: string | undefined,
  io: Io,
): Promise<Expectation> {
  const { topology } = playbook
  if (!topology.backup) return {}
  try {
    return await readBackupsQuietly<Expectation>(playbook, io, async ({ store }) => {
      const backupSets = await listAssessedBackups(store, topology)
      const summary =
        name === undefined
          ? chooseRestore(topology, backupSets, { accepts: hasSoundInventory })?.source
          : await readBackupSummary(store, name)
      if (!summary?.set) return {}
      const tags = (await readInventory(store, summary))?.tags
      const showsLoss = summary.assessment?.keepsTags === true
      const expectation = { set: summary.set, showsLoss, ...(tags && { tags }) }
      const { source: best, laterImages: later } = chooseRestore(topology, backupSets) ?? {}
      if (!best || isMarked(best) || ![best.name, later?.name].includes(summary.name)) return expectation
      const isLater = summary.name === best.name
      const other = isLater ? later : best
      const otherTags = other && (await readPullableTags(store, other).catch(ignoreStoreError))
      if (!otherTags) return { ...expectation, isBest: isLater }
      return { ...expectation, isBest: true, other: { name: other.name, tags: otherTags, isLater } }
    })
  } catch (error) {
    // A recovery works without the backup store and its decryption key, so just warn if either is unavailable.
    if (!(error instanceof StoreError || error instanceof CommandError)) throw error
    io.err(
      `the backup's tag list cannot be read here, so missing tags cannot be detected: ${sanitizeOutput(error.message)}\n`,
    )
    return {}
  }
}

export async function pullAllTagsWithRetries(
  accesses: readonly RegistryAccess[],
  connection: Connection,
): Promise<Inventory | InventoryFailure> {
  let refusal: InventoryFailure | undefined
  for (let attempt = 0; attempt < LIST_ATTEMPTS && accesses.length > 0 && !refusal?.isDenied; attempt++) {
    if (attempt > 0) await connection.runtime.clock.sleep(LIST_RETRY_MS)
    for (const access of accesses) {
      const inventory = await pullAllTags(access, connection)
      if (inventory?.tags) return inventory
      refusal = inventory ?? refusal
    }
  }
  return refusal ?? { unlisted: 'no registry host answers', isDenied: false }
}
