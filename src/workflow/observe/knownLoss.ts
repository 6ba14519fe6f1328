import type { Io } from '../../adapters/terminal/io.ts'
import { listSwarmIds } from '../../diagnosis/backupFreshness.ts'
import {
  acceptsLostImages,
  describeSignOfRegistryWipe,
  findNewestImageLossNote,
  findRecordedImageLoss,
  listImageLossQueries,
} from '../../diagnosis/imageLoss.ts'
import { IMAGES_LOST } from '../../findings/backups.ts'
import { Unreachable } from '../../hosts/session.ts'
import { canonicalJson } from '../../plan/canonical.ts'
import { type Facts, factKey, lookUpAnswer } from '../../plan/fact.ts'
import type { FactRef, HostName } from '../../plan/step.ts'
import type { Topology } from '../../playbook/topology.ts'
import { swarmQuery } from '../../products/docker/swarmFacts.ts'
import {
  getLossNotePath,
  type ImageLoss,
  listLostImagesNoteQueries,
  LOSS_NOTE_FORMAT,
  type LossNote,
} from '../../products/inventory/lossNote.ts'
import { sanitizeOutput } from '../../views/clean.ts'
import type { Connection } from './hostSessions.ts'
import { askTwice } from './askTwice.ts'

export interface KnownImageLoss {
  /** A loss of registry images. It was either saved on the hosts earlier, or detected just now from their state. */
  readonly loss: ImageLoss | undefined
  readonly facts: Facts
}

/**
 * Sends the queries that have no answer in `facts` yet, and returns the old and new answers together. Queries for `skippedHosts`
 * are not sent.
 */
export async function readMissingFacts(
  queries: readonly FactRef[],
  facts: Facts,
  skippedHosts: readonly HostName[],
  connection: Connection,
): Promise<Facts> {
  const { runtime, unanswered = [] } = connection
  const isOpen = (key: string): boolean =>
    !facts.has(key) && !unanswered.some(query => factKey(query) === key)
  const missingQueries = queries.filter(
    query => query.host in runtime.hosts && !skippedHosts.includes(query.host) && isOpen(factKey(query)),
  )
  if (missingQueries.length === 0) return facts
  const answers = await askTwice(missingQueries, facts, connection)
  unanswered.push(...answers.unanswered)
  return new Map([...facts, ...answers.facts])
}

export function readFactsAfresh(queries: readonly FactRef[], connection: Connection): Promise<Facts> {
  return readMissingFacts(queries, new Map(), [], connection)
}

export async function readKnownImageLoss(
  topology: Topology,
  knownFacts: Facts,
  skippedHosts: readonly HostName[],
  connection: Connection,
): Promise<KnownImageLoss> {
  const queries = listImageLossQueries(topology, knownFacts)
  const facts = await readMissingFacts(queries, knownFacts, skippedHosts, connection)
  const recordedEarlier = { facts, loss: findRecordedImageLoss(topology, facts) }
  const signOfWipeNow = describeSignOfRegistryWipe(topology, facts)
  if (signOfWipeNow === undefined) return recordedEarlier
  return { facts, loss: buildDetectedImageLoss(topology, recordedEarlier, signOfWipeNow, connection) }
}

/**
 * Reads the loss of images that was saved on the hosts earlier, without looking for signs of a new loss. For callers that have
 * not queried the hosts yet.
 */
export async function readRecordedImageLoss(
  topology: Topology,
  connection: Connection,
): Promise<KnownImageLoss> {
  const managersOfDtrSwarm = topology.dtr ? (topology.ucp?.managers ?? []) : []
  const queriesToMatchLossToSwarm = managersOfDtrSwarm.map(host => swarmQuery(host))
  const queries = [...listLostImagesNoteQueries(topology), ...queriesToMatchLossToSwarm]
  const facts = await readFactsAfresh(queries, connection)
  return { facts, loss: findRecordedImageLoss(topology, facts) }
}

/** Describes a newly detected loss of images. If an earlier loss is still unresolved, the earlier date is kept. */
export function buildDetectedImageLoss(
  topology: Topology,
  { loss, facts }: KnownImageLoss,
  symptom: string,
  { runtime }: Connection,
): ImageLoss {
  const [swarm] = topology.dtr ? listSwarmIds(topology, facts) : []
  const since = loss?.since ?? new Date(runtime.clock.now()).toISOString()
  return { since, symptom, ...(swarm !== undefined && { swarm }) }
}

/**
 * Saves on the hosts that registry images were lost. This must happen before a run, which may push runbook's test images again
 * and so hide the evidence. If the playbook accepts the loss, the saved loss is cleared instead.
 */
export async function recordImageLossBeforeRun(
  topology: Topology,
  { loss, facts }: KnownImageLoss,
  connection: Connection,
  io: Io,
): Promise<void> {
  if (!loss) return
  const isAccepted = acceptsLostImages(topology)
  const unresolvedLoss = isAccepted ? undefined : loss
  await writeImageLossRecord(topology, facts, { loss: unresolvedLoss }, connection, io)
  if (isAccepted)
    io.err(
      `the loss of images is accepted. After this run, push again or delete the tags that cannot be pulled, and make a backup. Only then delete the entry for ${IMAGES_LOST} or RB1120 under 'accept': if it stays, it hides the next loss\n`,
    )
}

/** True if at least one host has already saved this loss of images, and the saved loss need not be changed or cleared. */
export function isImageLossRecordedOnSomeHost(topology: Topology, { loss, facts }: KnownImageLoss): boolean {
  const noted = findRecordedImageLoss(topology, facts)
  return !acceptsLostImages(topology) && canonicalJson(noted ?? null) === canonicalJson(loss ?? null)
}

/** Saves on the hosts that images were lost, unless another run has saved newer information since we read the hosts. */
export async function recordImageLossUnlessOutdated(
  topology: Topology,
  known: KnownImageLoss,
  connection: Connection,
  io: Io,
): Promise<void> {
  if (!known.loss) return
  const queriesAnsweredBefore = listLostImagesNoteQueries(topology).filter(
    query => lookUpAnswer(query, known.facts) !== undefined,
  )
  const currentFacts = await readFactsAfresh(queriesAnsweredBefore, connection)
  const getRecordRevision = (facts: Facts): number => findNewestImageLossNote(topology, facts)?.revision ?? 0
  const wasUpdatedByOtherRun = getRecordRevision(currentFacts) > getRecordRevision(known.facts)
  if (!wasUpdatedByOtherRun) await recordImageLossBeforeRun(topology, known, connection, io)
}

/**
 * Saves on the registry's hosts whether images are lost. Skips hosts that are unreachable or already up to date.
 * @param content what to save. An undefined `loss` clears the loss. An omitted `formerStorage` keeps its current value.
 */
export async function writeImageLossRecord(
  topology: Topology,
  facts: Facts,
  content: { readonly loss: ImageLoss | undefined; readonly formerStorage?: string | undefined },
  connection: Connection,
  io: Io,
): Promise<void> {
  const newestNote = findNewestImageLossNote(topology, facts)
  const { loss, formerStorage = newestNote?.formerStorage } = content
  if (!newestNote && !loss && formerStorage === undefined) return
  const isUnchanged =
    canonicalJson(newestNote?.loss ?? null) === canonicalJson(loss ?? null) &&
    newestNote?.formerStorage === formerStorage
  const revision = (newestNote?.revision ?? 0) + (isUnchanged ? 0 : 1)
  const note: LossNote = {
    format: LOSS_NOTE_FORMAT,
    revision,
    ...(loss && { loss }),
    ...(formerStorage !== undefined && { formerStorage }),
  }
  const outdatedQueries = listLostImagesNoteQueries(topology).filter(query => {
    const noteOfHost = lookUpAnswer(query, facts)
    return noteOfHost !== undefined && noteOfHost?.revision !== revision
  })
  const file = { path: getLossNotePath(topology.name), content: note, mode: '0644' }
  await Promise.all(outdatedQueries.map(({ host }) => writeNote(host, file, connection, io)))
}

/** Writes a JSON file to a host, outside of a run. A failure is only a warning. */
export async function writeNote(
  host: HostName,
  { path, content, mode }: { readonly path: string; readonly content: object; readonly mode: string },
  { sessions }: Pick<Connection, 'sessions'>,
  io: Io,
): Promise<void> {
  const warn = (reason: string): void =>
    io.err(`warning: the state file ${path} could not be written on ${host}: ${sanitizeOutput(reason)}\n`)
  try {
    const session = await sessions.to(host)
    const exit = await session.write(path, Buffer.from(`${canonicalJson(content)}\n`), mode)
    if (exit.code !== 0) warn(exit.stderr.trim())
  } catch (error) {
    if (!(error instanceof Unreachable)) throw error
    warn(error.message)
  }
}
