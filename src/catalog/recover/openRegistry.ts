import { answerTo, type Facts } from '../../plan/fact.ts'
import type { HostName } from '../../plan/step.ts'
import type { Topology } from '../../playbook/topology.ts'
import { objectOf } from '../os/text.ts'
import { askMember } from '../registry/facts.ts'
import { isIncompatible, rolloutOrder } from '../registry/rollout.ts'
import { marksRef } from '../storage/facts.ts'
import { status as storageStatus } from '../storage/status.ts'
import { directTarget, replicaHosts } from '../storage/target.ts'
import { asApplyDoes, hostKinds } from './named.ts'
import { chosen, remaining } from './narrow.ts'
import type { Recipe, RecipeName, Scene } from './recipe.ts'
import { type Part, under } from './under.ts'
import { names, notThis } from './verdicts.ts'

const path = ['registry', 'hosts']
const SOURCE = 'distribution.github.io/distribution/about/deploying'

/** Members of the open registry by how they are. Each can do everything, so none has a majority to lose. */
interface Members {
  /** Nothing of the registry is on the host. */
  readonly bare: readonly HostName[]
  /** It is there, and nothing answers. */
  readonly silent: readonly HostName[]
  /** It answers that it does not reach its storage, or its host was refused there. */
  readonly cutOff: readonly HostName[]
  readonly untold: readonly HostName[]
  readonly all: readonly HostName[]
}

/** Undefined: the playbook has no open registry, or all of its hosts are given up. */
function membersOf({ topology, facts, lost }: Scene): Members | undefined {
  const left = remaining(topology, lost)
  const { registry } = left
  if (!registry) return undefined
  const refused = storageStatus(left, facts).filter(({ state }) => state === 'degraded')
  const seen = registry.hosts.map(host => ({ host, is: answerTo(askMember(registry, host), facts) }))
  const moving = rolloutOrder(left, registry, facts).flatMap(({ host, oldEndpoint }) =>
    oldEndpoint ? [host] : [],
  )
  const those = (are: (one: (typeof seen)[number]) => boolean): readonly HostName[] =>
    seen.filter(are).map(({ host }) => host)
  return {
    bare: those(({ is }) => is === null),
    silent: those(({ host, is }) => is?.code === 0 && !moving.includes(host)),
    cutOff: those(
      ({ host, is }) => !!is && ((!is.serves && is.code !== 0) || refused.some(one => one.host === host)),
    ),
    untold: those(({ is }) => is === undefined),
    all: registry.hosts,
  }
}

/** Some host carries a member, as far as the hosts tell. */
export function isInstalled(scene: Scene): boolean {
  const members = membersOf(scene)
  return members !== undefined && members.bare.length < members.all.length
}

/** Who has written into the storage, as each host sees it: that tells a member that is lost from one that is new. */
function asksMarks(topology: Topology) {
  const target = directTarget(topology.storage)
  return target ? replicaHosts(topology).map(host => marksRef(topology, target, host)) : []
}

/** The playbook without members that it adds: their hosts are bare, and have never stored anything for this registry. */
export function withoutNewMembers(topology: Topology, facts: Facts): Topology {
  const { registry } = topology
  if (!registry) return topology
  const marks = asksMarks(topology).flatMap(ask => {
    const seen = answerTo(ask, facts)
    return seen && 'marks' in seen ? Object.keys(objectOf(seen.marks)) : []
  })
  const isNew = (host: HostName): boolean =>
    answerTo(askMember(registry, host), facts) === null && !marks.includes(host)
  return { ...topology, registry: { ...registry, hosts: registry.hosts.filter(host => !isNew(host)) } }
}

function withoutRegistry({ topology }: Scene, recipe: RecipeName) {
  return notThis(
    recipe,
    topology.registry ? 'none of its hosts is left' : "the playbook has no 'registry'",
    path,
  )
}

/** What `apply` does of these kinds, for members that are not well. Whatever else the playbook changes is left to `apply`. */
function forUnwell(
  kinds: { readonly storage: readonly string[]; readonly registry: readonly string[] },
  lost: readonly HostName[],
): readonly Part[] {
  // A registry in containers needs an engine.
  const all = asApplyDoes({ ...hostKinds, ...kinds, loadBalancer: [] }, lost)
  return all.map(part => ({
    ...part,
    asks: topology => [
      ...(part.asks?.(topology) ?? []),
      ...(part.of === 'storage' ? asksMarks(remaining(topology, lost)) : []),
    ],
    play: context => {
      const { topology, facts } = context
      const members = membersOf({ topology, facts, lost })
      const steps = part.play(context)
      // Without any facts the plan is still the whole procedure.
      if (part.of !== 'registry' || !members || facts.size === 0) return steps
      const unwell = [...members.bare, ...members.silent, ...members.cutOff]
      const needed = [...unwell, ...sidelinedMembers(remaining(topology, lost), facts)]
      return chosen(steps, ({ host }) => needed.includes(host))
    },
  }))
}

/** Members that get no clients now, or would lose them to a repaired member that has the playbook's new secret, scheme or storage. */
function sidelinedMembers(topology: Topology, facts: Facts): readonly HostName[] {
  const { registry } = topology
  if (!registry) return []
  return rolloutOrder(topology, registry, facts)
    .filter(member => member.state === 'out' || isIncompatible(registry, member))
    .map(member => member.host)
}

/** A member does not serve, and the storage is there. */
export const memberLoss: Recipe = {
  name: 'registry-member-loss',
  title: 'A member of the open registry is lost',
  when: 'The registry does not answer on a host, or is not installed there any more. The others serve the same images.',
  ladder: [
    'nothing is urgent: the others serve on, and the balancer leaves out who does not answer',
    'its host answers: its files, its start, and the proof that it writes and sees what the others do; only then the balancer sends clients to it',
    'a new machine stands under its name: the same, with mount and package before',
    'its host is gone for good: put a new machine under its name and run this again, or take it out of the playbook and apply that',
    'members answer, and do not reach their storage: registry-storage-loss',
  ],
  source: SOURCE,
  applies: scene => {
    const { name } = memberLoss
    const members = membersOf(scene)
    if (!members) return [withoutRegistry(scene, name)]
    const { bare, silent, cutOff, untold, all } = members
    if (cutOff.length > 0)
      return [notThis(name, `${names(cutOff)} cannot use the storage: that is registry-storage-loss`, path)]
    if (bare.length === all.length)
      return [notThis(name, 'the registry is on no host: runbook apply installs it', path)]
    if (bare.length + silent.length > 0) return []
    return [
      notThis(
        name,
        untold.length > 0 ? `${names(untold)} cannot tell` : `${names(all)} serve, which is enough`,
        path,
      ),
    ]
  },
  products: lost =>
    under(
      forUnwell(
        {
          storage: ['storage.client'],
          registry: ['registry.mount', 'registry.install', 'registry.member'],
        },
        lost,
      ),
      memberLoss.applies,
      lost,
    ),
}

/** Members run and do not reach their images. */
export const openStorageLoss: Recipe = {
  name: 'registry-storage-loss',
  title: 'The storage of the open registry is lost, cut off or not to be written',
  when: 'Members answer that they do not reach their storage, or hosts that look into it are refused.',
  ladder: [
    'mend the storage itself: server, export, mount, firewall, space, keys; nothing of the registry is to be changed for that',
    'each host writes its marker and sees those of all others again: until then the recipe stops here and says what each host was told',
    'members that do not get well by themselves are restarted, one after another, and prove that they write and see what the others do',
    'its content is gone: the images of a backup set (`runbook restore`)',
  ],
  source: SOURCE,
  beyondApply: true,
  applies: scene => {
    const { name } = openStorageLoss
    const members = membersOf(scene)
    if (!members) return [withoutRegistry(scene, name)]
    if (scene.topology.storage.kind === 'local')
      return [notThis(name, 'the images are on the disk of the only member', ['storage'])]
    return members.cutOff.length > 0
      ? []
      : [notThis(name, `${names(members.all)} do not say that their storage is away`, ['storage'])]
  },
  products: lost =>
    under(
      forUnwell(
        {
          storage: ['storage.client', 'storage.mark', 'storage.prove'],
          registry: ['registry.mount', 'registry.member'],
        },
        lost,
      ),
      openStorageLoss.applies,
      lost,
    ),
}
