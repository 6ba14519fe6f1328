import type { Io } from '../../adapters/terminal/io.ts'
import { means } from '../../findings/finding.ts'
import { listInvolvedHosts } from '../../plan/namedHosts.ts'
import type { Step } from '../../plan/step.ts'
import { products } from '../../procedures/catalog/products.ts'
import { findDownloadedFile } from '../../products/backupSets/snapshot.ts'
import type { Connection } from '../observe/hostSessions.ts'
import { recordImageLossBeforeRun, readKnownImageLoss } from '../observe/knownLoss.ts'
import type { ValidPlaybook } from '../observe/load.ts'
import { readHosts } from '../observe/readHosts.ts'
import type { Observation } from '../observe/observation.ts'
import { listUnfinishedSteps } from './openCommands.ts'
import { tryLoadPlaybookOfRun } from './outdated.ts'
import type { StoredRun } from './runFolder.ts'

export interface ObservedPlaybook {
  readonly playbook: ValidPlaybook
  readonly observation: Observation
}

/**
 * True if resuming the run could write to the open-source registry's storage, and so hide that its images are lost.
 * That is no concern if the run is about to restore or delete the images anyway.
 */
function mayResumeWriteToWipedStorage(run: StoredRun, { topology }: ValidPlaybook): boolean {
  const { registry, backup } = topology
  const stepsLeft = listUnfinishedSteps(run).filter(mayWriteToImageStorage)
  const couldRestoreImagesInstead = registry !== undefined && backup !== undefined
  if (!couldRestoreImagesInstead || willReplaceOrRemoveImages(run, stepsLeft)) return false
  const hostsWithWorkLeft = listInvolvedHosts({ hosts: run.plan.hosts, steps: stepsLeft, quorums: [] })
  return registry.hosts.some(host => hostsWithWorkLeft.includes(host))
}

/** Installing the storage client writes no images. It must be allowed, because detecting lost images needs that client. */
function mayWriteToImageStorage({ kind }: Step): boolean {
  const onlyInstallsStorageClient = kind === 'storage.client'
  return !onlyInstallsStorageClient
}

function willReplaceOrRemoveImages({ origin }: StoredRun, stepsLeft: readonly Step[]): boolean {
  const command = origin.by?.verb
  if (command === 'migrate' || command === 'reset') return true
  const downloadsBackup = (step: Step): boolean => step.run.some(findDownloadedFile)
  const restoresData = (step: Step): boolean => step.risk === 'irreversible' || downloadsBackup(step)
  return command === 'restore' && stepsLeft.some(restoresData)
}

/**
 * Returns a reason not to resume the run, if the open-source registry's lost images should be restored first.
 * A resumed run could push test images or back up the empty storage, and the loss would go unnoticed.
 * @param observed the hosts' state, if the caller has already read it
 */
export async function explainLostData(
  run: StoredRun,
  io: Io,
  observed?: ObservedPlaybook,
): Promise<string | undefined> {
  const { at, origin } = run
  const playbook = observed?.playbook ?? (await tryLoadPlaybookOfRun(run, io))
  if (!playbook || !mayResumeWriteToWipedStorage(run, playbook)) return undefined
  const observation = observed?.observation ?? (await observeOnce(playbook, io))
  const errors = observation.findings.filter(({ severity }) => severity === 'error')
  const isStorageMoved = errors.some(error => means(error, 'dataElsewhere') && error.path[0] === 'storage')
  if (playbook.digest !== origin.inputs?.playbook && isStorageMoved)
    return `the storage in ${origin.named} was changed after run ${at.id} began, so runbook cannot tell whether the storage of that run still has its images. To let it check, restore the previous 'storage' setting`
  const { data, finding } = observation.losses?.[0] ?? {}
  if (data?.is !== 'lost' || data.part !== 'openRegistry' || finding?.severity !== 'error') return undefined
  return `${finding.code}: ${finding.message}`
}

/**
 * If the open-source registry's storage has been wiped, saves a note of that on the hosts before the run resumes.
 * The remaining steps may push test images, after which the storage would no longer look empty.
 */
export async function recordRegistryWipeBeforeResume(
  run: StoredRun,
  connection: Connection,
  io: Io,
): Promise<void> {
  const mayRefillWipedRegistry = listUnfinishedSteps(run).some(({ kind }) => kind.startsWith('registry.'))
  const isMigrationToNewRegistry = run.origin.by?.verb === 'migrate'
  if (!mayRefillWipedRegistry || isMigrationToNewRegistry) return
  const playbook = await tryLoadPlaybookOfRun(run, io)
  if (!playbook) return
  const { topology, without: skippedHosts } = playbook
  const imageLoss = await readKnownImageLoss(topology, new Map(), skippedHosts, connection)
  await recordImageLossBeforeRun(topology, imageLoss, connection, io)
}

async function observeOnce(playbook: ValidPlaybook, io: Io): Promise<Observation> {
  await using hosts = await readHosts(playbook, products, 'look', io)
  return hosts.observation
}
