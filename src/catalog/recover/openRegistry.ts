import { filterStepsKeepingDependencies } from '../../plan/dependencies.ts'
import { lookUpAnswer, type Facts } from '../../plan/fact.ts'
import type { HostName } from '../../plan/step.ts'
import type { Topology } from '../../playbook/topology.ts'
import { objectOrEmpty } from '../os/text.ts'
import { askMember } from '../registry/facts.ts'
import { hasIncompatibleSettings, listMembersInRolloutOrder } from '../registry/rollout.ts'
import { askMarkers } from '../storage/facts.ts'
import { storageStatus } from '../storage/status.ts'
import { findDirectStorage, replicaHosts } from '../storage/target.ts'
import { reuseApplySteps, hostSetupKinds } from './applySteps.ts'
import { withoutLostHosts } from './narrow.ts'
import type { Recipe, RecipeName, RecoveryContext } from './recipe.ts'
import { type RecipePart, buildRecoveryProducts } from './products.ts'
import { formatHostList, reportRecipeMismatch } from './verdicts.ts'

const path = ['registry', 'hosts']
const SOURCE = 'distribution.github.io/distribution/about/deploying'

/** Hosts of the open-source registry, grouped by state. The members are independent, so there is no quorum. */
interface HostsByState {
  /** Hosts on which the registry is not installed. */
  readonly bare: readonly HostName[]
  /** Hosts on which the registry is installed but does not respond. */
  readonly silent: readonly HostName[]
  /** Hosts that cannot access the storage. */
  readonly cutOff: readonly HostName[]
  readonly untold: readonly HostName[]
  readonly all: readonly HostName[]
}

/** Groups the registry's hosts by state. Returns undefined if the playbook has no registry host left. */
function groupHostsByState({ topology, facts, lost }: RecoveryContext): HostsByState | undefined {
  const remainingTopology = withoutLostHosts(topology, lost)
  const { registry } = remainingTopology
  if (!registry) return undefined
  const refused = storageStatus(remainingTopology, facts).filter(({ state }) => state === 'degraded')
  const answers = registry.hosts.map(host => ({ host, is: lookUpAnswer(askMember(registry, host), facts) }))
  const moving = listMembersInRolloutOrder(remainingTopology, registry, facts).flatMap(
    ({ host, oldEndpoint }) => (oldEndpoint ? [host] : []),
  )
  const hostsWhere = (predicate: (entry: (typeof answers)[number]) => boolean): readonly HostName[] =>
    answers.filter(predicate).map(({ host }) => host)
  return {
    bare: hostsWhere(({ is }) => is === null),
    silent: hostsWhere(({ host, is }) => is?.code === 0 && !moving.includes(host)),
    cutOff: hostsWhere(
      ({ host, is }) => !!is && ((!is.serves && is.code !== 0) || refused.some(entry => entry.host === host)),
    ),
    untold: hostsWhere(({ is }) => is === undefined),
    all: registry.hosts,
  }
}

/** True unless the registry is known to be missing from every host. */
export function isOpenRegistryInstalled(context: RecoveryContext): boolean {
  const members = groupHostsByState(context)
  return members !== undefined && members.bare.length < members.all.length
}

/** Returns the queries for the storage's marker files, which distinguish a lost member from a new one. */
function listStorageMarkerQueries(topology: Topology) {
  const target = findDirectStorage(topology.storage)
  return target ? replicaHosts(topology).map(host => askMarkers(topology, target, host)) : []
}

/**
 * Removes hosts from the topology that were never set up: they have neither the registry nor a marker file in the
 * storage.
 */
export function withoutUninstalledRegistryHosts(topology: Topology, facts: Facts): Topology {
  const { registry } = topology
  if (!registry) return topology
  const hostsWithMarker = listStorageMarkerQueries(topology).flatMap(query => {
    const answers = lookUpAnswer(query, facts)
    return answers && 'marks' in answers ? Object.keys(objectOrEmpty(answers.marks)) : []
  })
  const isUninstalled = (host: HostName): boolean => {
    const member = lookUpAnswer(askMember(registry, host), facts)
    // A host removed with `--prune` still has the registry package, but no marker file in the storage any more.
    return (
      (member === null || (member?.code === 0 && hostsWithMarker.length > 0)) &&
      !hostsWithMarker.includes(host)
    )
  }
  return {
    ...topology,
    registry: { ...registry, hosts: registry.hosts.filter(host => !isUninstalled(host)) },
  }
}

function reportNoRegistryHosts({ topology }: RecoveryContext, recipe: RecipeName) {
  return reportRecipeMismatch(
    recipe,
    topology.registry ? 'all hosts of the registry were declared lost' : "the playbook has no 'registry'",
    path,
  )
}

/** Reuses the given step kinds of `runbook apply`, limited to the members that need a repair. */
function repairUnhealthyMembers(
  kinds: { readonly storage: readonly string[]; readonly registry: readonly string[] },
  lost: readonly HostName[],
): readonly RecipePart[] {
  // Include the host setup steps, because a registry in containers needs Docker Engine.
  const all = reuseApplySteps({ ...hostSetupKinds, ...kinds, loadBalancer: [] }, lost)
  return all.map(part => ({
    ...part,
    asks: topology => [
      ...(part.asks?.(topology) ?? []),
      ...(part.of === 'storage' ? listStorageMarkerQueries(withoutLostHosts(topology, lost)) : []),
    ],
    play: context => {
      const { topology, facts } = context
      const members = groupHostsByState({ topology, facts, lost })
      const steps = part.play(context)
      // Keep every step if no host data has been read yet.
      // That first version of the plan is used to find the required secrets.
      if (part.of !== 'registry' || !members || facts.size === 0) return steps
      const unwell = [...members.bare, ...members.silent, ...members.cutOff]
      const needed = [...unwell, ...findDrainedOrIncompatibleHosts(withoutLostHosts(topology, lost), facts)]
      return filterStepsKeepingDependencies(steps, ({ host }) => needed.includes(host))
    },
  }))
}

/** Returns members that are drained, or whose secret, scheme or storage would conflict with a repaired member. */
function findDrainedOrIncompatibleHosts(topology: Topology, facts: Facts): readonly HostName[] {
  const { registry } = topology
  if (!registry) return []
  return listMembersInRolloutOrder(topology, registry, facts)
    .filter(member => member.state === 'out' || hasIncompatibleSettings(registry, member))
    .map(member => member.host)
}

/** Recovers a registry member that is down while the storage works. */
export const memberLoss: Recipe = {
  name: 'registry-member-loss',
  title: 'A host of the open registry is lost',
  when: 'The registry does not answer on a host, or is not installed there any more. The others serve the same images.',
  ladder: [
    'this is not urgent: the other members keep serving, and the load balancer skips members that are down',
    'if the host is reachable: restore the files, start the member and verify its storage access, then enable it in the load balancer',
    'if a new machine has the same name: mount the storage and install the package first, then continue as above',
    'its host is gone for good: put a new machine under its name and run this again, or take it out of the playbook and apply that',
    'members answer, and do not reach their storage: registry-storage-loss',
  ],
  source: SOURCE,
  applies: context => {
    const { name } = memberLoss
    const members = groupHostsByState(context)
    if (!members) return [reportNoRegistryHosts(context, name)]
    const { bare, silent, cutOff, untold, all } = members
    if (cutOff.length > 0)
      return [
        reportRecipeMismatch(
          name,
          `${formatHostList(cutOff)} cannot use the storage: that is registry-storage-loss`,
          path,
        ),
      ]
    if (bare.length === all.length)
      return [reportRecipeMismatch(name, 'the registry is on no host: runbook apply installs it', path)]
    if (bare.length + silent.length > 0) return []
    return [
      reportRecipeMismatch(
        name,
        untold.length > 0
          ? `${formatHostList(untold)} cannot tell`
          : `${formatHostList(all)} serve, which is enough`,
        path,
      ),
    ]
  },
  products: lostHosts =>
    buildRecoveryProducts(
      repairUnhealthyMembers(
        {
          storage: ['storage.client'],
          registry: ['registry.mount', 'registry.install', 'registry.member'],
        },
        lostHosts,
      ),
      memberLoss.applies,
      lostHosts,
    ),
}

/** Recovers registry members that run but cannot access their storage. */
export const openStorageLoss: Recipe = {
  name: 'registry-storage-loss',
  title: 'The storage of the open registry is lost, unreachable or not writable',
  when: 'Members answer that they do not reach their storage, or hosts that look into it are refused.',
  ladder: [
    'repair the storage (server, export, mount, firewall, free space, keys); the registry itself needs no change',
    'each host writes its marker and sees those of all others again: until then the recipe stops here and says what each host was told',
    'members that do not get well by themselves are restarted, one after another, and prove that they write and see what the others do',
    'its content is gone: the images of a backup set (`runbook restore`)',
  ],
  source: SOURCE,
  beyondApply: true,
  applies: context => {
    const { name } = openStorageLoss
    const members = groupHostsByState(context)
    if (!members) return [reportNoRegistryHosts(context, name)]
    if (context.topology.storage.kind === 'local')
      return [reportRecipeMismatch(name, 'the images are on the disk of the only member', ['storage'])]
    return members.cutOff.length > 0
      ? []
      : [reportRecipeMismatch(name, `${formatHostList(members.all)} report no storage failure`, ['storage'])]
  },
  products: lostHosts =>
    buildRecoveryProducts(
      repairUnhealthyMembers(
        {
          storage: ['storage.client', 'storage.mark', 'storage.prove'],
          registry: ['registry.mount', 'registry.member'],
        },
        lostHosts,
      ),
      openStorageLoss.applies,
      lostHosts,
    ),
}
