import type { DataItem, Problem } from '../../compile/endpoint.ts'
import type { StatusRow } from '../../compile/product.ts'
import { diagnoseHost } from '../../diagnosis/hosts.ts'
import { isSwarmStateOnAnyHost } from '../../diagnosis/swarm.ts'
import {
  listAnonymousDataOfBackedUpServices,
  listHostsWithData,
  listNodeHosts,
  listRestoredDatabasesThatLackData,
  locateVolume,
  locateVolumes,
  readVolumeUses,
} from '../../diagnosis/volumes.ts'
import type { Facts } from '../../plan/fact.ts'
import type { Topology } from '../../playbook/topology.ts'
import { isBackedUp, listVolumes, nameVolumeData, type Volume } from '../../products/volumes/declared.ts'

export function listVolumeDataItems(topology: Topology): readonly DataItem[] {
  return listVolumes(topology).map(volume => ({
    name: nameVolumeData(volume),
    ...describeBackup(topology, volume),
    judge: facts => (volume.isTracked ? judgeWhetherVolumeHasItsData(topology, facts, volume) : 'unknown'),
  }))
}

function describeBackup(
  { backup }: Topology,
  { decision }: Volume,
): Pick<DataItem, 'inBackup' | 'isDataPart' | 'excuse'> {
  if (decision?.disposable) return { inBackup: 'disposable', excuse: 'disposable' }
  if (decision?.elsewhere !== undefined)
    return { inBackup: 'elsewhere', excuse: `elsewhere: ${decision.elsewhere}` }
  return backup && isBackedUp(decision) ? { inBackup: 'copy', isDataPart: true } : { inBackup: 'no' }
}

function judgeWhetherVolumeHasItsData(
  topology: Topology,
  facts: Facts,
  volume: Volume,
): ReturnType<DataItem['judge']> {
  const location = locateVolume(topology, facts, volume)
  const isServiceCutOffFromData = location.is === 'lost' || location.is === 'stranded'
  if (isServiceCutOffFromData) return 'lost'
  const copyCount = listHostsWithData(topology, facts, volume).length
  const isSeenNowhere = location.is === 'none' && copyCount === 0
  if (isSeenNowhere) return mayVolumesBeOutOfSight(topology, facts) ? 'unknown' : 'absent'
  const isSeenOnItsHost = location.is === 'home' && Boolean(location.copy)
  const swarmRecordsItsHost = Boolean(location.record)
  const isClearWhichCopyIsReal = swarmRecordsItsHost || copyCount <= 1
  return isSeenOnItsHost && isClearWhichCopyIsReal ? 'there' : 'unknown'
}

function mayVolumesBeOutOfSight(topology: Topology, facts: Facts): boolean {
  const hasManagerListedVolumes = Boolean(readVolumeUses(topology, facts))
  const mayUnseenManagerKnowThem = !hasManagerListedVolumes && isSwarmStateOnAnyHost(topology, facts)
  const isAnyEngineUnreadable = listNodeHosts(topology).some(host =>
    ['unknown', 'stopped'].includes(diagnoseHost(facts, host).engine),
  )
  return mayUnseenManagerKnowThem || isAnyEngineUnreadable
}

export function listVolumeStatusRows(topology: Topology, facts: Facts): readonly StatusRow[] {
  const anonymousData = listAnonymousDataOfBackedUpServices(topology, facts)
  const ofHiddenData = anonymousData.map(({ service, path }): StatusRow => ({
    item: `service ${service}`,
    state: 'degraded',
    detail: `keeps ${path} in an anonymous volume`,
  }))
  const uncounted = listRestoredDatabasesThatLackData(topology, facts)
  const ofRestores = uncounted.map((name): StatusRow => ({
    item: `volume ${name}`,
    state: 'degraded',
    detail: 'was restored, but the data was not verified in its service',
  }))
  const ofVolumeHosts = locateVolumes(topology, facts)
    .filter(located => 'copy' in located)
    .filter(
      ({ volume }) =>
        judgeWhetherVolumeHasItsData(topology, facts, volume) === 'there' && !uncounted.includes(volume.name),
    )
    .map(({ volume, host }): StatusRow => ({
      item: nameVolumeData(volume),
      host,
      state: 'ok',
      detail: 'present',
    }))
  return [...ofVolumeHosts, ...ofHiddenData, ...ofRestores]
}

export function listVolumeProblems(topology: Topology, facts: Facts): readonly Problem[] {
  return locateVolumes(topology, facts).flatMap(located => {
    const { volume, runsOn } = located
    if (located.is === 'lost') return { text: `volume ${volume.name} ${located.why}` }
    if (located.is !== 'stranded') return []
    return {
      text: `volume ${volume.name} is on ${located.host}, but its service runs on ${runsOn.join(', ')}`,
    }
  })
}
