import { answerTo, ask, type Facts, type Question } from '../../../plan/fact.ts'
import type { Finding } from '../../../plan/finding.ts'
import type { Check, FactRef, HostName, Step, StepId } from '../../../plan/step.ts'
import type { Topology } from '../../../playbook/topology.ts'
import { plain } from '../../os/steps.ts'
import type { Context, Play } from '../../product.ts'
import { folderOf } from '../../registry/config.ts'
import { askMember } from '../../registry/facts.ts'
import { folderScript } from '../../registry/scripts.ts'
import { swarmIn } from '../../swarm/swarmIn.ts'
import { stored } from '../facts.ts'
import { RESTORE_OPEN_IMAGES } from '../openScripts.ts'
import { restoreFindings } from '../restoreFindings.ts'
import { ROOM } from '../scripts.ts'
import { fetch, type Found, folderOf as spoolOf } from './restore.ts'
import { LONG_SECONDS } from './verify.ts'

/** Where images are put back: the first member's view of the storage. Undefined: there is no open registry, or they are on no host's disk. */
function placeOf({
  registry,
  storage,
}: Topology): { readonly host: HostName; readonly at: string } | undefined {
  const at = folderOf(storage)
  const [host] = registry?.hosts ?? []
  return host === undefined || at === undefined ? undefined : { host, at }
}

/**
 * Asks whether the storage has images.
 * @param set the set that may be on its way there; '' for any
 * @param host the member that is asked; the first one by default
 */
export function askImages(
  topology: Topology,
  set = '',
  host?: HostName,
): Question<'some' | 'begun' | 'restored'> | undefined {
  const place = placeOf(topology)
  return place && ask(stored, host ?? place.host, { at: place.at, set })
}

/** What is asked before images are put back. */
export function asksStored(topology: Topology, found: Found): readonly FactRef[] {
  const question = askImages(topology, found.set.set)
  return question === undefined || (found.set.images?.kind ?? 'elsewhere') === 'elsewhere' ? [] : [question]
}

/** True if a member serves from a storage that is not known to be empty: its images are newer than the set. */
function stands(topology: Topology, facts: Facts, { set }: Found): boolean {
  const { registry } = topology
  const question = askImages(topology, set.set)
  if (question && answerTo(question, facts) === null) return false
  return registry?.hosts.some(host => answerTo(askMember(registry, host), facts)?.serves) === true
}

/** Why the set's images cannot be put back, or are not. */
export function openRestoreFindings(topology: Topology, facts: Facts, found: Found): readonly Finding[] {
  const { images, cluster, set, registry, parts } = found.set
  const isAlone = !parts.includes('swarm')
  if (isAlone && (!topology.registry || swarmIn(topology)))
    return [
      restoreFindings.find(
        'RB0531',
        ['registry'],
        `set ${set} is of an open registry alone, and the playbook declares ${topology.registry ? 'a swarm too' : 'none'}`,
        'restore with the playbook that is in the set',
      ),
    ]
  if (!registry || !topology.registry) return []
  const question = askImages(topology, set)
  if (isAlone && cluster !== topology.name)
    return [
      restoreFindings.find(
        'RB0531',
        ['name'],
        `set ${set} is of ${cluster}, the playbook of ${topology.name}`,
        'name the playbook of that cluster',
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
  if (images?.kind === 'copy' && question && isAlone && answerTo(question, facts) === 'some')
    return [
      restoreFindings.find(
        'RB0536',
        ['storage'],
        `the storage has images already, as ${question.host} sees it`,
        'if these are all its images, `runbook apply FILE` is all that is needed. If clients pushed them after a loss, `runbook explain RB0536` shows how to keep both',
      ),
    ]
  if (images?.kind === 'snapshot' && stands(topology, facts, found))
    return [
      restoreFindings.find(
        'RB0535',
        ['registry'],
        `the registry stands, so its images are left as they are, and snapshot ${set} is not brought back`,
        `what was pushed since would be lost; who wants that gives the command on ${images.host}: ${words(images.restore, found).join(' ')}`,
      ),
    ]
  return []
}

/** The play of the open registry, with its images put back before any member starts. */
export function withImages(found: Found, play: Play): Play {
  return context => {
    const steps = play(context)
    const isMember = ({ kind }: Step): boolean => kind === 'registry.member'
    const before = steps.filter(step => !isMember(step))
    const needs = before.length > 0 ? before.map(({ id }) => id) : context.after
    const back = imagesBack(context, found, needs)
    if (!back) return steps
    const waits = (step: Step): Step => ({ ...step, needs: [...step.needs, back.id] })
    return [...before, back, ...steps.filter(isMember).map(waits)]
  }
}

function imagesBack({ topology, facts }: Context, found: Found, needs: readonly StepId[]): Step | undefined {
  const { images } = found.set
  const common = { ...plain, section: 'Restore', needs, takes: { p50Seconds: 600, p90Seconds: 7200 } }
  if (images?.kind === 'snapshot')
    return stands(topology, facts, found)
      ? undefined
      : {
          ...common,
          id: `restore.snapshot@${images.host}`,
          kind: 'restore.snapshot',
          title: `Restore the images from snapshot ${found.set.set}`,
          host: images.host,
          run: [{ exec: { argv: words(images.restore, found) }, timeoutSeconds: LONG_SECONDS }],
          goal: [],
          opaque: true,
          withinSeconds: 0,
          risk: 'irreversible',
          inDoubt: 'ask',
        }
  const place = placeOf(topology)
  const question = askImages(topology, found.set.set)
  if (images?.kind !== 'copy' || !place || !question || !topology.registry) return undefined
  if (answerTo(question, facts) === 'some') return undefined
  const { host, at } = place
  const { registry } = topology
  // New hosts see the storage only after they have mounted it. It may turn out to have survived.
  const mayHaveSurvived =
    topology.storage.kind !== 'local' &&
    registry.hosts.every(member => answerTo(askMember(registry, member), facts) === null)
  const asked = mayHaveSurvived ? ask(stored, host, { at, set: found.set.set, keepsImages: true }) : question
  const done: Check = { ...asked, is: 'restored' }
  const folder = spoolOf(found)
  const uid = String(topology.registry.uid)
  return {
    ...common,
    id: `restore.images@${host}`,
    kind: 'restore.images',
    title: `Put the images of set ${found.set.set} into the ${mayHaveSurvived ? 'storage, unless it still has images' : 'empty storage'}`,
    host,
    run: [
      {
        exec: { argv: ['sh', '-c', ROOM, 'runbook-restore-room', folder, String(found.imagesMb ?? 0)] },
        timeoutSeconds: 60,
      },
      {
        exec: { argv: ['sh', '-c', folderScript, 'runbook-registry-folder', at, uid] },
        timeoutSeconds: 60,
      },
      fetch(found, 'images'),
      {
        exec: { argv: ['sh', '-c', RESTORE_OPEN_IMAGES, 'runbook-restore-open-images', folder, at, uid] },
        timeoutSeconds: LONG_SECONDS,
      },
    ],
    goal: [done],
    withinSeconds: 10,
  }
}

function words(of: readonly string[], { set }: Found): readonly string[] {
  return of.map(word => word.replaceAll('{set}', set.set))
}
