import type { RecipeName } from '../../diagnosis/recipeName.ts'
import { objectOrEmpty } from '../../os/text.ts'
import { filterStepsKeepingDependencies } from '../../plan/dependencies.ts'
import { lookUpAnswer, type Facts } from '../../plan/fact.ts'
import type { HostName } from '../../plan/step.ts'
import type { Topology } from '../../playbook/topology.ts'
import { registryMemberQuery } from '../../products/registry/facts.ts'
import { hasIncompatibleSettings, listRegistryHostsInRestartOrder } from '../../products/registry/rollout.ts'
import { storageMarkersQuery } from '../../products/storage/facts.ts'
import { storageStatus } from '../../products/storage/status.ts'
import { toDirectlyAccessibleStorage, replicaHosts } from '../../products/storage/target.ts'
import { withoutLostHosts } from '../restore/remainingTopology.ts'
import { reuseApplySteps, hostSetupKinds } from './applySteps.ts'
import { type RecipePart, defineRecoveryRecipe } from './defineRecipe.ts'
import type { Recipe, RecoveryContext } from './recipe.ts'
import { formatHostList, refuseRecovery } from './verdicts.ts'

const path = ['registry', 'hosts']
const SOURCE = 'distribution.github.io/distribution/about/deploying'

function groupHostsByState({ topology, facts, lost }: RecoveryContext) {
  const remainingTopology = withoutLostHosts(topology, lost)
  const { registry } = remainingTopology
  if (!registry) return undefined
  const storageFailures = storageStatus(remainingTopology, facts).filter(({ state }) => state === 'degraded')
  const members = listRegistryHostsInRestartOrder(remainingTopology, registry, facts)
  const usesOldEndpoint = (host: HostName) =>
    members.some(member => member.host === host && member.oldEndpoint)
  const stateOf = (host: HostName) => lookUpAnswer(registryMemberQuery(registry, host), facts)
  const lacksStorage = (host: HostName): boolean => {
    const state = stateOf(host)
    return !!state && ((!state.serves && state.code !== 0) || storageFailures.some(row => row.host === host))
  }
  return {
    uninstalled: registry.hosts.filter(host => stateOf(host) === null),
    unresponsive: registry.hosts.filter(host => stateOf(host)?.code === 0 && !usesOldEndpoint(host)),
    withoutStorage: registry.hosts.filter(lacksStorage),
    unknown: registry.hosts.filter(host => stateOf(host) === undefined),
    all: registry.hosts,
  }
}

/** True unless the registry is known to be missing from every host. */
export function isOpenRegistryInstalled(context: RecoveryContext): boolean {
  const members = groupHostsByState(context)
  return members !== undefined && members.uninstalled.length < members.all.length
}

/**
 * Returns queries for the marker files that registry hosts leave in the shared storage.
 * The files tell a host that has lost its registry (it has a marker) from a host that never had one.
 */
function listStorageMarkerQueries(topology: Topology) {
  const target = toDirectlyAccessibleStorage(topology.storage)
  return target ? replicaHosts(topology).map(host => storageMarkersQuery(topology, target, host)) : []
}

/** Leaves out the registry hosts that were never set up: they have neither the registry nor a marker file in the storage. */
export function withoutUninstalledRegistryHosts(topology: Topology, facts: Facts): Topology {
  const { registry } = topology
  if (!registry) return topology
  const hostsWithMarker = listStorageMarkerQueries(topology).flatMap(query => {
    const answers = lookUpAnswer(query, facts)
    return answers && 'marks' in answers ? Object.keys(objectOrEmpty(answers.marks)) : []
  })
  const isUninstalled = (host: HostName): boolean => {
    const member = lookUpAnswer(registryMemberQuery(registry, host), facts)
    // A host without a marker file counts as not installed if it has no registry, or if its registry does not answer.
    // `--prune` leaves a host in the second state: it stops the registry and deletes the marker file.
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

function refuseRecoveryWithoutRegistryHosts({ topology }: RecoveryContext, recipe: RecipeName) {
  const reason = topology.registry
    ? 'all hosts of the registry were declared lost'
    : "the playbook has no 'registry'"
  return refuseRecovery(recipe, reason, path)
}

/** Reuses the given kinds of steps from `runbook apply`, limited to the registry hosts that need a repair. */
function repairUnhealthyMembers(
  kinds: { readonly storage: readonly string[]; readonly registry: readonly string[] },
  lost: readonly HostName[],
): readonly RecipePart[] {
  // Include the host setup steps, because a registry in containers needs Docker Engine.
  return reuseApplySteps({ ...hostSetupKinds, ...kinds, loadBalancer: [] }, lost).map(part => ({
    ...part,
    listQueries: topology => [
      ...(part.listQueries?.(topology) ?? []),
      ...(part.productName === 'storage' ? listStorageMarkerQueries(withoutLostHosts(topology, lost)) : []),
    ],
    play: context => {
      const { topology, facts } = context
      const members = groupHostsByState({ topology, facts, lost })
      const steps = part.play(context)
      // runbook plans once before it queries any host, only to learn which secrets it will need.
      // No facts are known in that pass, so keep every step.
      if (part.productName !== 'registry' || !members || facts.size === 0) return steps
      const unhealthy = [...members.uninstalled, ...members.unresponsive, ...members.withoutStorage]
      const needed = [
        ...unhealthy,
        ...findDrainedOrIncompatibleHosts(withoutLostHosts(topology, lost), facts),
      ]
      return filterStepsKeepingDependencies(steps, ({ host }) => needed.includes(host))
    },
  }))
}

function findDrainedOrIncompatibleHosts(topology: Topology, facts: Facts): readonly HostName[] {
  const { registry } = topology
  if (!registry) return []
  return listRegistryHostsInRestartOrder(topology, registry, facts)
    .filter(member => member.state === 'out' || hasIncompatibleSettings(registry, member))
    .map(member => member.host)
}

export const memberLoss: Recipe = defineRecoveryRecipe({
  name: 'registry-member-loss',
  title: 'A host of the open-source registry is lost',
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
    if (!members) return refuseRecoveryWithoutRegistryHosts(context, name)
    const { uninstalled, unresponsive, withoutStorage, unknown, all } = members
    if (withoutStorage.length > 0) {
      const reason = `${formatHostList(withoutStorage)} cannot use the storage: that is registry-storage-loss`
      return refuseRecovery(name, reason, path)
    }
    if (uninstalled.length === all.length)
      return refuseRecovery(name, 'the registry is on no host: runbook apply installs it', path)
    if (uninstalled.length + unresponsive.length > 0) return []
    const reason =
      unknown.length > 0
        ? `${formatHostList(unknown)} cannot tell`
        : `${formatHostList(all)} serve, which is enough`
    return refuseRecovery(name, reason, path)
  },
  parts: lostHosts =>
    repairUnhealthyMembers(
      { storage: ['storage.client'], registry: ['registry.mount', 'registry.install', 'registry.member'] },
      lostHosts,
    ),
})

export const openRegistryStorageLoss: Recipe = defineRecoveryRecipe({
  name: 'registry-storage-loss',
  mayLoseImages: true,
  title: 'The storage of the open-source registry is lost, unreachable or not writable',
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
    const { name } = openRegistryStorageLoss
    const members = groupHostsByState(context)
    if (!members) return refuseRecoveryWithoutRegistryHosts(context, name)
    if (context.topology.storage.kind === 'local')
      return refuseRecovery(name, 'the images are on the disk of the only member', ['storage'])
    return members.withoutStorage.length > 0
      ? []
      : refuseRecovery(name, `${formatHostList(members.all)} report no storage failure`, ['storage'])
  },
  parts: lostHosts =>
    repairUnhealthyMembers(
      {
        storage: ['storage.client', 'storage.mark', 'storage.prove'],
        registry: ['registry.mount', 'registry.member'],
      },
      lostHosts,
    ),
})
