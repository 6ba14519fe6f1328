import type { RecoveryContext } from '../../diagnosis/recoveryContext.ts'
import {
  findHostsWithStorageMarker,
  listStorageMarkerQueries,
  readRegistryMembers,
} from '../../diagnosis/registry.ts'
import { withoutLostHosts } from '../../diagnosis/remainingTopology.ts'
import { listEditsThatBlockNewRegistryHosts } from '../../diagnosis/runningValues.ts'
import type { KindName } from '../../plan/names.gen.ts'
import type { HostName } from '../../plan/step.ts'
import { getStorageFolder } from '../../products/registry/config.ts'
import { listStaleMountQueries } from '../../products/registry/mount.ts'
import {
  leavesOldSecretOnFormerMembers,
  listRegistryHostsInRestartOrder,
} from '../../products/registry/rollout.ts'
import { reuseConvergeSteps, hostSetupKinds } from './applySteps.ts'
import { type ProductRecovery, defineRecoveryRecipe } from './defineRecipe.ts'
import type { Recipe } from './recipe.ts'
import { formatHostList, refuseRecovery, withWarningWhileStorageIsAway } from './refusals.ts'
import { listWanted } from '../../diagnosis/nextMove.ts'

const path = ['registry', 'hosts']
const NOT_SERVING = ['empty', 'stopped', 'faulty', 'outdated'] as const
const SOURCE = 'distribution.github.io/distribution/about/deploying'

function explainWhyNoMemberIsLeft({ topology: { registry }, lost }: RecoveryContext): string | undefined {
  if (!registry) return "the playbook has no 'registry'"
  return registry.hosts.every(host => lost.includes(host))
    ? 'all hosts of the registry were declared lost'
    : undefined
}

function convergeOnlyRegistry(
  kinds: { readonly storage: readonly KindName[]; readonly registry: readonly KindName[] },
  lost: readonly HostName[],
): readonly ProductRecovery[] {
  // Include the host setup steps, because a registry in containers needs Docker Engine.
  const recoveries = reuseConvergeSteps({ ...hostSetupKinds, ...kinds, loadBalancer: [] }, lost)
  return recoveries.map(recovery => ({
    ...recovery,
    listQueries: (topology, facts) => [
      ...(recovery.listQueries?.(topology) ?? []),
      ...(facts ? listStaleMountQueries(topology, facts) : []),
      ...(recovery.productName === 'storage'
        ? listStorageMarkerQueries(withoutLostHosts(topology, lost))
        : []),
    ],
  }))
}

/**
 * Returns a reason to refuse this recovery if a host's marker file is missing from the shared folder.
 * The registry does not start without that file. We do not write the file here, because the wrong storage may be mounted.
 */
function explainWhyMembersWouldNotStart({ topology, facts, lost }: RecoveryContext): string | undefined {
  const remaining = withoutLostHosts(topology, lost)
  const marked = findHostsWithStorageMarker(remaining, facts)
  if (!marked || getStorageFolder(topology.storage) === undefined) return undefined
  const hostsToRestart = listWanted(readRegistryMembers({ topology, facts, lost }), ...NOT_SERVING)
  const unmarked = hostsToRestart.filter(host => !marked.includes(host))
  if (unmarked.length === 0) return undefined
  return `the registry cannot start on ${formatHostList(unmarked)} without its test file in the storage, which runbook apply or restore writes`
}

/**
 * Returns a reason to refuse this recovery if a pending playbook edit must be applied first.
 * The recovery cannot apply every edit: it never touches the load balancers or former registry hosts.
 */
function explainWhyEditMustComeFirst({ topology, facts }: RecoveryContext): string | undefined {
  const { registry } = topology
  if (!registry) return undefined
  const members = listRegistryHostsInRestartOrder(topology, registry, facts)
  if (leavesOldSecretOnFormerMembers(topology, facts, members))
    return 'former registry hosts would keep the old secret and still get clients, so uploads would fail. An apply with --prune also stops them'
  // A changed `registry.secret` does not block the recovery, because the recovery installs the new secret on all registry hosts.
  const keys = listEditsThatBlockNewRegistryHosts(topology, facts).filter(key => key !== 'registry.secret')
  if (keys.length === 0) return undefined
  return `the running registry hosts differ from the playbook in ${keys.join(', ')}. Revert that change, or apply it with runbook apply`
}

export const memberLoss: Recipe = defineRecoveryRecipe({
  name: 'registry-member-loss',
  isPartOfConverge: true,
  title: 'A host of the open-source registry is lost',
  when: 'The registry does not answer on a host, or is not installed there any more. The other hosts serve the same images.',
  outline: [
    'this is not urgent: the other registry hosts keep serving, and the load balancer skips hosts that are down',
    'if the host is reachable: restore the files, start the registry and verify its storage access, then enable it in the load balancer',
    'if a new machine has the same name: mount the storage and install the package first, then continue as above',
    'if the host is permanently lost: set up a new machine with the same name and run this again, or remove the host from the playbook and apply',
    'if the registry answers but cannot reach its storage: use registry-storage-loss',
  ],
  source: SOURCE,
  applies: context => {
    const refuse = (reason: string, at = path) => refuseRecovery('registry-member-loss', reason, at)
    const group = readRegistryMembers(context)
    const noMember = explainWhyNoMemberIsLeft(context)
    if (noMember !== undefined) return refuse(noMember)
    if (group.isBlocked)
      return refuse(
        `${formatHostList(group.withoutStorage)} cannot use the storage: use registry-storage-loss`,
      )
    const [installed, unknown] = [
      listWanted(group, 'up', 'faulty', 'outdated', 'stopped'),
      listWanted(group, 'unknown'),
    ]
    if (installed.length + unknown.length === 0)
      return refuse('the registry is not installed on any host: runbook apply installs it')
    if (listWanted(group, 'empty', 'stopped').length === 0)
      return refuse(
        unknown.length > 0
          ? `${formatHostList(unknown)} cannot tell`
          : `${formatHostList(installed.toSorted())} serve clients, which is enough`,
      )
    const obstacle = explainWhyMembersWouldNotStart(context) ?? explainWhyEditMustComeFirst(context)
    return obstacle === undefined ? [] : refuse(obstacle, ['storage'])
  },
  recoveryPerProduct: lostHosts =>
    convergeOnlyRegistry(
      { storage: ['storage.client'], registry: ['registry.mount', 'registry.install', 'registry.member'] },
      lostHosts,
    ),
})

export const openRegistryStorageLoss: Recipe = defineRecoveryRecipe({
  name: 'registry-storage-loss',
  isPartOfConverge: true,
  title: 'The storage of the open-source registry is lost, unreachable or not writable',
  when: 'The registry reports that it cannot reach its storage, or the storage denies the hosts access.',
  outline: [
    'repair the storage (server, export, mount, firewall, free space, keys); the registry itself needs no change',
    "each host writes a test file and reads the test files of all other hosts; if that fails, the recovery stops and shows each host's error",
    "restart each registry host that stays unhealthy, one at a time, and verify that it can write and sees the others' writes",
    'if the storage has lost its content: restore the images from a backup (`runbook restore`)',
  ],
  source: SOURCE,
  applies: context => {
    const { name } = openRegistryStorageLoss
    const noMember = explainWhyNoMemberIsLeft(context)
    if (noMember !== undefined) return refuseRecovery(name, noMember, path)
    if (context.topology.storage.kind === 'local')
      return refuseRecovery(name, 'the images are on the disk of the only registry host', ['storage'])
    const hosts = formatHostList(withoutLostHosts(context.topology, context.lost).registry?.hosts ?? [])
    return readRegistryMembers(context).isBlocked
      ? []
      : refuseRecovery(name, `${hosts} report no storage failure`, ['storage'])
  },
  recoveryPerProduct: lostHosts =>
    withWarningWhileStorageIsAway(
      convergeOnlyRegistry(
        {
          storage: ['storage.client', 'storage.mark', 'storage.prove'],
          registry: ['registry.mount', 'registry.member'],
        },
        lostHosts,
      ),
      lostHosts,
    ),
})
