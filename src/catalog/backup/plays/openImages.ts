import { lookUpAnswer, factQuery, type Facts, type Question } from '../../../plan/fact.ts'
import type { Finding } from '../../../plan/finding.ts'
import type { Check, FactRef, HostName, Step, StepId } from '../../../plan/step.ts'
import type { Topology } from '../../../playbook/topology.ts'
import { stepDefaults } from '../../os/steps.ts'
import type { Context, Play } from '../../product.ts'
import { getStorageFolder } from '../../registry/config.ts'
import { askMember } from '../../registry/facts.ts'
import { folderScript } from '../../registry/scripts.ts'
import { getClusterSpec } from '../../swarm/clusterSpec.ts'
import { storedImagesFact } from '../facts.ts'
import { RESTORE_OPEN_IMAGES } from '../openScripts.ts'
import { restoreFindings } from '../restoreFindings.ts'
import { ROOM } from '../scripts.ts'
import { buildFetchArchiveOp, type RestoreSource, restoreFolderOf } from './restore.ts'
import { ARCHIVE_TIMEOUT_SECONDS } from './verify.ts'

/** Returns the member and folder to which images are restored; undefined for object storage. */
function findImageFolder({
  registry,
  storage,
}: Topology): { readonly host: HostName; readonly at: string } | undefined {
  const at = getStorageFolder(storage)
  const [host] = registry?.hosts ?? []
  return host === undefined || at === undefined ? undefined : { host, at }
}

/**
 * Queries whether the storage has images, by default on the first member.
 * @param set the backup set that may be partly restored; '' for any
 */
export function queryStoredImages(
  topology: Topology,
  set = '',
  host?: HostName,
): Question<'some' | 'begun' | 'restored'> | undefined {
  const imageFolder = findImageFolder(topology)
  return imageFolder && factQuery(storedImagesFact, host ?? imageFolder.host, { at: imageFolder.at, set })
}

export function listImageRestoreQueries(topology: Topology, source: RestoreSource): readonly FactRef[] {
  const question = queryStoredImages(topology, source.set.set)
  return question === undefined || (source.set.images?.kind ?? 'elsewhere') === 'elsewhere' ? [] : [question]
}

/** True if a registry host is serving and its storage may hold images. Such images would be newer than the backup. */
function isRegistryServing(topology: Topology, facts: Facts, { set }: RestoreSource): boolean {
  const { registry } = topology
  const question = queryStoredImages(topology, set.set)
  if (question && lookUpAnswer(question, facts) === null) return false
  return registry?.hosts.some(host => lookUpAnswer(askMember(registry, host), facts)?.serves) === true
}

/** Reports why the set's images cannot or will not be restored. */
export function checkRegistryRestore(
  topology: Topology,
  facts: Facts,
  source: RestoreSource,
): readonly Finding[] {
  const { images, cluster, set, registry, parts } = source.set
  const isAlone = !parts.includes('swarm')
  if (isAlone && (!topology.registry || getClusterSpec(topology)))
    return [
      restoreFindings.find(
        'RB0531',
        ['registry'],
        `set ${set} is of an open registry alone, and the playbook declares ${topology.registry ? 'a swarm too' : 'none'}`,
        'restore with the playbook stored in the backup set (papers.tar)',
      ),
    ]
  if (!registry || !topology.registry) return []
  const question = queryStoredImages(topology, set)
  if (isAlone && cluster !== topology.name)
    return [
      restoreFindings.find(
        'RB0531',
        ['name'],
        `set ${set} is of ${cluster}, the playbook of ${topology.name}`,
        'use the playbook of the cluster that was backed up',
      ),
    ]
  if (images?.kind === 'copy' && question === undefined)
    return [
      restoreFindings.find(
        'RB0531',
        ['storage'],
        `the images of set ${set} are files, and the playbook keeps images in ${topology.storage.kind}`,
        'restore onto a folder or an NFS export, then move the images by `runbook migrate`',
      ),
    ]
  if (images?.kind === 'copy' && question && isAlone && lookUpAnswer(question, facts) === 'some')
    return [
      restoreFindings.find(
        'RB0536',
        ['storage'],
        `the storage has images already, as ${question.host} sees it`,
        'if these are all its images, `runbook apply FILE` is all that is needed. If clients pushed them after a loss, `runbook explain RB0536` shows how to keep both',
      ),
    ]
  if (images?.kind === 'snapshot' && isRegistryServing(topology, facts, source))
    return [
      restoreFindings.find(
        'RB0535',
        ['registry'],
        `the registry stands, so its images are left as they are, and snapshot ${set} is not brought back`,
        `what was pushed since would be lost; who wants that gives the command on ${images.host}: ${substituteSetName(images.restore, source).join(' ')}`,
      ),
    ]
  return []
}

/** Extends the registry's installation steps so that the images are restored before any registry host starts. */
export function withImageRestore(source: RestoreSource, play: Play): Play {
  return context => {
    const steps = play(context)
    const isRegistryStart = ({ kind }: Step): boolean => kind === 'registry.member'
    const earlierSteps = steps.filter(step => !isRegistryStart(step))
    const needs = earlierSteps.length > 0 ? earlierSteps.map(({ id }) => id) : context.after
    const restoreStep = buildImageRestoreStep(context, source, needs)
    if (!restoreStep) return steps
    const afterRestore = (step: Step): Step => ({ ...step, needs: [...step.needs, restoreStep.id] })
    return [...earlierSteps, restoreStep, ...steps.filter(isRegistryStart).map(afterRestore)]
  }
}

function buildImageRestoreStep(
  { topology, facts }: Context,
  source: RestoreSource,
  needs: readonly StepId[],
): Step | undefined {
  const { images } = source.set
  const common = { ...stepDefaults, section: 'Restore', needs, takes: { p50Seconds: 600, p90Seconds: 7200 } }
  if (images?.kind === 'snapshot')
    return isRegistryServing(topology, facts, source)
      ? undefined
      : {
          ...common,
          id: `restore.snapshot@${images.host}`,
          kind: 'restore.snapshot',
          title: `Restore the images from snapshot ${source.set.set}`,
          host: images.host,
          run: [
            {
              exec: { argv: substituteSetName(images.restore, source) },
              timeoutSeconds: ARCHIVE_TIMEOUT_SECONDS,
            },
          ],
          goal: [],
          opaque: true,
          withinSeconds: 0,
          risk: 'irreversible',
          inDoubt: 'ask',
        }
  const place = findImageFolder(topology)
  const question = queryStoredImages(topology, source.set.set)
  if (images?.kind !== 'copy' || !place || !question || !topology.registry) return undefined
  if (lookUpAnswer(question, facts) === 'some') return undefined
  const { host, at } = place
  const { registry } = topology
  // New hosts see the storage only after mounting it, so the images may turn out to be intact and need no restore.
  const mayHaveSurvived =
    topology.storage.kind !== 'local' &&
    registry.hosts.every(member => lookUpAnswer(askMember(registry, member), facts) === null)
  const asked = mayHaveSurvived
    ? factQuery(storedImagesFact, host, { at, set: source.set.set, keepsImages: true })
    : question
  const done: Check = { ...asked, is: 'restored' }
  const folder = restoreFolderOf(source)
  const uid = String(topology.registry.uid)
  return {
    ...common,
    id: `restore.images@${host}`,
    kind: 'restore.images',
    title: `Put the images of set ${source.set.set} into the ${mayHaveSurvived ? 'storage, unless it still has images' : 'empty storage'}`,
    host,
    run: [
      {
        exec: { argv: ['sh', '-c', ROOM, 'runbook-restore-room', folder, String(source.imagesMb ?? 0)] },
        timeoutSeconds: 60,
      },
      {
        exec: { argv: ['sh', '-c', folderScript, 'runbook-registry-folder', at, uid] },
        timeoutSeconds: 60,
      },
      buildFetchArchiveOp(source, 'images'),
      {
        exec: { argv: ['sh', '-c', RESTORE_OPEN_IMAGES, 'runbook-restore-open-images', folder, at, uid] },
        timeoutSeconds: ARCHIVE_TIMEOUT_SECONDS,
      },
    ],
    goal: [done],
    withinSeconds: 10,
  }
}

function substituteSetName(argv: readonly string[], { set }: RestoreSource): readonly string[] {
  return argv.map(word => word.replaceAll('{set}', set.set))
}
