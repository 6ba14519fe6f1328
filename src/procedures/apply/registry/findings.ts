import { createFinding, type Finding } from '../../../findings/finding.ts'
import { listenerQuery, describeListener } from '../../../os/listener.ts'
import { lookUpAnswer, type Facts } from '../../../plan/fact.ts'
import type { HostName } from '../../../plan/step.ts'
import { isVersionAtLeast } from '../../../plan/version.ts'
import type { RegistrySpec, Topology } from '../../../playbook/topology.ts'
import { accountQuery } from '../../../products/registry/account.ts'
import { registryMemberQuery, getUrlScheme, buildUsersMatchCheck } from '../../../products/registry/facts.ts'
import { findOutdatedNfsExport } from '../../../products/registry/mount.ts'
import { checkNewMembersUseOldStorage } from '../../../products/registry/newMembers.ts'
import { registryPaths, REGISTRY_UNIT } from '../../../products/registry/paths.ts'
import {
  hasIncompatibleSettings,
  listFormerMembersServingAlone,
  type MemberState,
  listRegistryHostsInRestartOrder,
} from '../../../products/registry/rollout.ts'
import { runningQuery } from '../../../products/registry/running.ts'
import { RESTART_SECONDS } from './member.ts'
import { findPendingStorageMove } from './move.ts'
import { checkNoImagesAreLeftBehind } from './storageGuard.ts'

export function listRegistryFindings(topology: Topology, facts: Facts): readonly Finding[] {
  const { registry: spec } = topology
  if (!spec) return []
  const order = listRegistryHostsInRestartOrder(topology, spec, facts)
  return [
    ...spec.hosts.flatMap(host => [
      ...reportReadOnlyRegistry(spec, facts, host),
      ...reportTakenRegistryPort(spec, facts, host),
      ...reportUidSharedWithUser(spec, facts, host),
    ]),
    ...reportLossOfSchema1(spec, facts),
    ...checkNoImagesAreLeftBehind(topology, spec, facts, order),
    ...checkNewMembersUseOldStorage(topology, spec, facts),
    ...warnOfInterruptions(topology, facts),
  ]
}

/** Warns of the interruptions that clients will notice while the hosts restart with the playbook's settings. */
export function warnOfInterruptions(topology: Topology, facts: Facts): readonly Finding[] {
  const { registry: spec } = topology
  if (!spec) return []
  const order = listRegistryHostsInRestartOrder(topology, spec, facts)
  const messages = describeInterruptions(topology, spec, facts, order)
  return messages.map(message => createFinding('RB1058', ['registry'], message))
}

function reportLossOfSchema1(spec: RegistrySpec, facts: Facts): readonly Finding[] {
  const versions = spec.hosts.flatMap(
    host => lookUpAnswer(registryMemberQuery(spec, host), facts)?.version ?? [],
  )
  const old = versions.find(version => !isVersionAtLeast(version, '3'))
  if (old === undefined || !isVersionAtLeast(spec.version, '3')) return []
  const message = `registry ${spec.version} cannot read schema 1 manifests, which ${old} accepts: such images can no longer be pulled`
  const help =
    'pull and push such images again before the upgrade; `runbook explain RB1403` shows how to find them'
  return [createFinding('RB1403', ['registry', 'version'], message, help)]
}

function reportReadOnlyRegistry(spec: RegistrySpec, facts: Facts, host: HostName): readonly Finding[] {
  if (!lookUpAnswer(registryMemberQuery(spec, host), facts)?.readOnly) return []
  const message = `the registry on ${host} is read-only and refuses every push`
  const help =
    "run 'runbook apply' to make the registry accept pushes again. If a garbage collection or a move of the images is still running, wait for it to finish instead"
  return [createFinding('RB1051', ['registry'], message, help, host)]
}

function reportTakenRegistryPort(spec: RegistrySpec, facts: Facts, host: HostName): readonly Finding[] {
  const listener = lookUpAnswer(listenerQuery(host, spec.port), facts)
  if (!listener || listener.unit === REGISTRY_UNIT) return []
  // If our registry runs in a container, its process does not belong to our systemd unit.
  // Recognize it by its port and program name instead.
  const isOwnRegistry =
    lookUpAnswer(runningQuery(spec, host), facts)?.port === spec.port && listener.program.includes('registry')
  if (isOwnRegistry) return []
  const message = `port ${spec.port} on ${host} is taken by ${describeListener(listener)}`
  const help = `change 'registry.port' in the playbook, or stop and disable the program that uses the port. To find that program, run 'ss -ltnp' or 'docker ps' on host ${host}`
  return [createFinding('RB1055', ['registry', 'port'], message, help, host)]
}

function reportUidSharedWithUser({ uid }: RegistrySpec, facts: Facts, host: HostName): readonly Finding[] {
  const account = lookUpAnswer(accountQuery(host, uid), facts)
  if (uid === 0 || !account?.hasShell) return []
  return [
    {
      code: 'RB1056',
      severity: 'error',
      path: ['registry', 'uid'],
      host,
      message: `the registry's uid ${uid} belongs to the user '${account.name}' on ${host}, who could read the registry's key and change its images`,
      help: "set 'registry.uid' in the playbook to a user id that is unused on all registry hosts, and make it the owner of the stored images. If that account is the registry's own, accept RB1056",
    },
  ]
}

/** Describes which client requests will fail while the registry hosts restart one by one, and for how long. */
function describeInterruptions(
  topology: Topology,
  spec: RegistrySpec,
  facts: Facts,
  order: readonly MemberState[],
): readonly string[] {
  const serving = order.filter(({ state }) => state === 'serving')
  const last = serving.at(-1)
  const former = listFormerMembersServingAlone(topology, facts)
  if (last === undefined && former.length > 0)
    return [
      `clients are switched from ${former.join(', ')} to the new registry hosts: pushes and pulls may fail while the first host starts, for about ${RESTART_SECONDS} s. To avoid that, keep ${former[0]} for one more apply`,
    ]
  if (last === undefined) return []
  const duration = `about ${serving.length * RESTART_SECONDS} s`
  if (order.length === 1)
    return [`${last.host} is the only registry host: pushes and pulls fail while it restarts, ${duration}`]
  if (topology.loadBalancer?.registry === undefined)
    return [
      `no load balancer in the playbook drains the registry hosts: requests to a host fail while it restarts, ${duration} in total`,
    ]
  const first = order.find(({ state }) => state !== 'done')?.host ?? last.host
  const incompatible = serving.filter(member => hasIncompatibleSettings(spec, member))
  const oldScheme = incompatible
    .map(member => member.oldEndpoint?.scheme)
    .find(scheme => scheme && scheme !== getUrlScheme(spec))
  const when = `when ${first} is back, after about ${RESTART_SECONDS} s`
  const { users } = spec
  const messages: string[] = []
  if (oldScheme)
    messages.push(
      `clients must change from ${oldScheme} to ${getUrlScheme(spec)} ${when}: after that, every push and pull over ${oldScheme} fails`,
    )
  if (incompatible.some(member => member.hasOldSecret))
    messages.push(
      `the registry's secret changes: all clients are switched ${when}. For up to ${duration}, running pushes are refused once; pulls continue`,
    )
  if (
    incompatible.some(member => member.oldStorage !== undefined) &&
    !findPendingStorageMove(topology, spec, facts, order)
  )
    messages.push(
      `the storage changes: all clients are switched ${when}; images pushed until then stay in the old storage`,
    )
  const remounted = serving.filter(
    ({ host, oldStorage }) =>
      oldStorage === undefined && findOutdatedNfsExport(topology, facts, host) !== undefined,
  )
  if (remounted.length > 0)
    messages.push(
      `the mount options change: ${registryPaths.shared} is unmounted and mounted again on ${remounted.map(({ host }) => host).join(', ')}, one after another; other programs lose it meanwhile, and for ${duration} a push may fail between members with different options`,
    )
  if (users && serving.some(({ host }) => lookUpAnswer(buildUsersMatchCheck(host, users), facts) === 'other'))
    messages.push(
      `the users change: for ${duration}, a new, changed or removed login works only on some registry hosts; other logins are not affected`,
    )
  return messages
}
