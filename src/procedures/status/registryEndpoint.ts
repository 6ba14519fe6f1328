/**
 * The open-source registry's health from the point of view of its clients,
 * and the state of the images in either kind of registry.
 */
import type { DataItem, ClientEndpoint, Problem, Service } from '../../compile/endpoint.ts'
import { acceptsLostImages } from '../../diagnosis/imageLoss.ts'
import { isDtrStorageFailing } from '../../diagnosis/storage.ts'
import { type Facts, lookUpAnswer } from '../../plan/fact.ts'
import type { Topology } from '../../playbook/topology.ts'
import { doBalancersForwardToProduct } from '../../products/balancer/front.ts'
import { findImageSample } from '../../products/inventory/facts.ts'
import { listBrokenTags } from '../../products/inventory/inventory.ts'
import {
  isCertificateUnverified,
  listClientResults,
  isPullFailureSpecificToTest,
} from '../../products/registry/client.ts'
import { staleMountQuery } from '../../products/registry/mount.ts'
import { SERVER_IS_SILENT } from '../../products/storage/scripts.ts'
import { describeStorage, storageStatus } from '../../products/storage/status.ts'
import { describeRefusedPushes, NO_REQUEST_WORKS, buildRegistryClientEndpoint } from './dtrEndpoint.ts'
import { NOT_INSTALLED } from './swarmEndpoint.ts'
import { planRegistryBackup } from '../backup/openRegistry.ts'
import { REGISTRY_CERTIFICATE } from './certificates.ts'
import { readRegistryMembers } from '../../diagnosis/registry.ts'
import { isImageSampleMisleading } from '../../diagnosis/failingMembers.ts'
import { withTestsOfMembers } from './members.ts'

export function listRegistryEndpoints(topology: Topology): readonly ClientEndpoint[] {
  const { registry } = topology
  if (!registry) return []
  const name = new URL(registry.externalUrl).host
  const judge = (facts: Facts): Service => {
    const group = readRegistryMembers({ topology, facts, lost: [] })
    const wanted = group.members.filter(({ isWanted }) => isWanted)
    if (wanted.every(({ state }) => state === 'empty')) return NOT_INSTALLED
    const serving = wanted.filter(({ isServing }) => isServing)
    const members = { noun: 'member', up: serving.length, of: wanted.length, spare: serving.length - 1 }
    // One successful test is enough, because without a virtual IP, clients try the load balancers one after another.
    const results = listClientResults(topology, facts)
    const pulled = results.filter(({ pull }) => pull === 'ok')
    if (pulled.some(({ push }) => push === 'ok'))
      return { state: 'served', detail: 'pulls and pushes work', members }
    if (pulled.some(({ push }) => push === undefined))
      return { state: 'served', detail: 'pulls work', members }
    if (pulled.length > 0) return { ...describeRefusedPushes(name), members }
    const answered = results.filter(isPullFailureSpecificToTest)
    if (answered.some(({ push = 'ok' }) => push === 'ok'))
      return { state: 'served', detail: 'answers; pull not tested', members }
    if (answered.length > 0) return { ...describeRefusedPushes(name), detail: 'pushes fail', members }
    // A certificate that the test cannot verify does not prove an outage, because real clients may trust a CA that runbook does
    // not.
    if (results.some(isCertificateUnverified))
      return { state: 'unknown', detail: 'its certificate is not trusted', members }
    const isDown = results.length > 0 || doBalancersForwardToProduct(topology, facts, 'registry') === false
    if (!isDown) return { state: 'unknown', detail: 'could not tell', members }
    // A registry host with a hung storage mount still passes its own health check, so do not count such hosts as up.
    const able = serving.filter(({ host }) => !group.withoutStorage.includes(host)).length
    return { ...NO_REQUEST_WORKS, members: { ...members, up: able, spare: able - 1 } }
  }
  return [
    {
      ...buildRegistryClientEndpoint(name, withTestsOfMembers(topology, name, judge)),
      certificate: { item: REGISTRY_CERTIFICATE, section: 'registry' },
    },
  ]
}

export function listStorageProblems(topology: Topology, facts: Facts): readonly Problem[] {
  // Report storage errors only if the registry is failing.
  // A new host also gets such errors until its storage client is installed.
  const isRegistryFailingOnStorage = topology.dtr
    ? isDtrStorageFailing({ topology, facts, lost: [] })
    : readRegistryMembers({ topology, facts, lost: [] }).isBlocked
  if (!isRegistryFailingOnStorage) return []
  return storageStatus(topology, facts).flatMap(({ host, state, detail }) => {
    if (host !== undefined && lookUpAnswer(staleMountQuery(host), facts))
      return { host, text: 'its NFS mount is stale: the export was replaced on the server' }
    const cause = detail.endsWith(SERVER_IS_SILENT) ? `: ${SERVER_IS_SILENT}` : ''
    return state === 'degraded' && host !== undefined
      ? { host, text: `cannot read the storage ${describeStorage(topology.storage)}${cause}` }
      : []
  })
}

export function listImageDataItems(topology: Topology): readonly DataItem[] {
  const isOnlyMirror = !topology.dtr && topology.registry?.mirrorOf
  if (isOnlyMirror) return []
  const judge: DataItem['judge'] = facts => {
    const tags = findImageSample(topology, facts)?.tags
    if (!tags || isImageSampleMisleading(topology, facts)) return 'unknown'
    if (tags.length === 0) return 'absent'
    return listBrokenTags({ tags }).length > 0 && !acceptsLostImages(topology) ? 'lost' : 'there'
  }
  const inBackup = classifyImageBackup(topology)
  return [{ name: 'images', inBackup, lostWith: ['images', 'openRegistry'], judge }]
}

function classifyImageBackup(topology: Topology): DataItem['inBackup'] {
  if (!topology.backup) return 'no'
  const { images: backupMethod } = planRegistryBackup(topology, new Map()) ?? topology.backup
  if (!backupMethod) return 'no'
  return backupMethod.kind === 'copy' ? 'copy' : 'elsewhere'
}
