// The client's rows in the volumes: which of them are owed, and whether the services have them.
import { readdirSync, readFileSync } from 'node:fs'
import { join } from 'node:path'
import { findNodeOfHost, readEngineState } from '../../../../src/simulated/state/docker.ts'
import { listVolumeUses, openVolumeThroughItsService } from '../../../../src/simulated/volumeUses.ts'
import { backupsFolder, listNodes, type Site } from '../site.ts'
import { tieTo, UNTIED, type VolumeName, VOLUMES } from '../volumes.ts'
import { findWorkingSwarm, getStartMs, listCompleteBackups } from './data.ts'

type Files = { readonly [name: string]: string }

const ROW_EVERY_MS = 20_000
const PLACES = { store_orders: 'ORDERS_ON', store_uploads: 'UPLOADS_ON' } as const

const listVolumes = ({ playbook }: Site): readonly VolumeName[] => (playbook.stacks?.store ? VOLUMES : [])
const getTimeOfRow = (row: string): number => Number(row.replace('row-', ''))
const listRows = (files: Files = {}): string[] => Object.keys(files).filter(name => name.startsWith('row-'))

const hasOwedRows = ({ rows }: Site, volume: VolumeName, files: Files = {}): boolean =>
  (rows[volume] ?? []).every(row => row in files)

/** Lists the hosts whose copy of a volume has all the rows that are owed, whether they run or not. */
function listHolders(site: Site, volume: VolumeName): readonly string[] {
  return Object.keys(site.simulation.hosts).filter(host => {
    const { files } = readEngineState(site.simulation, host).volumes[volume] ?? {}
    return files !== undefined && hasOwedRows(site, volume, files)
  })
}

/** Tells whether each volume's service answers, and whether each had all the rows that are owed when it last did. */
export function askVolumeServices(site: Site) {
  const open = new Map(
    listVolumes(site).map(name => [name, openVolumeThroughItsService(site.simulation, name)]),
  )
  const answers = (volume: VolumeName): boolean => !open.has(volume) || open.get(volume) !== undefined
  for (const [volume, files] of open) if (files) site.lacksRows[volume] = !hasOwedRows(site, volume, files)
  return {
    query: answers('store_orders'),
    download: answers('store_uploads'),
    lookup: !Object.values(site.lacksRows).includes(true),
  }
}

/** True if a step leaves it to the swarm where a service starts: engines come back, or a service that is not tied to a node is deployed. */
export function mayMisplaceService({ playbook }: Site, step: string, notes: readonly string[] = []): boolean {
  const places = Object.values(playbook.stacks?.store?.variables ?? {})
  if (notes.some(note => note.endsWith('may start on a node without its volume'))) return true
  return step === 'docker.start' || (step === 'stack.deploy' && places.includes(UNTIED))
}

/** Writes a row through each service that answers. A row that lands in another copy than the owed ones is not owed. */
export function writeRows(site: Site): void {
  const { clockMs } = site.simulation
  for (const volume of listVolumes(site)) {
    const files = openVolumeThroughItsService(site.simulation, volume)
    const last = listRows(files).at(-1)
    if (!files || (last !== undefined && clockMs - getTimeOfRow(last) < ROW_EVERY_MS)) continue
    if (hasOwedRows(site, volume, files)) site.rows[volume]?.push(`row-${clockMs}`)
    files[`row-${clockMs}`] = ''
  }
}

function readRowsInBackup(backupName: string, volume: VolumeName): ReadonlySet<string> | undefined {
  const file = readdirSync(join(backupsFolder, backupName)).find(
    name => /^volume-(\w+)\.(tar|dump)$/.exec(name)?.[1] === volume,
  )
  return file === undefined
    ? undefined
    : new Set(readFileSync(join(backupsFolder, backupName, file), 'utf8').match(/row-\d+/g))
}

/** Gives up those of these rows that no complete backup has. If none is left, nothing is owed until the cluster is well. */
function forgetRows(site: Site, volume: VolumeName, isLost: (row: string) => boolean): void {
  const backupSets = listCompleteBackups().map(({ set: backupSet }) => readRowsInBackup(backupSet, volume))
  const left = site.rows[volume]?.filter(row => !isLost(row) || backupSets.some(rows => rows?.has(row)))
  site.rows[volume] = left?.length ? left : undefined
}

/** Runs damage. A row whose last copy it destroys is still owed if a backup has it, and the loss was not intended. */
export function forgetRowsLostTo<T>(site: Site, damage: () => T, isIntended: boolean): T {
  const { simulation } = site
  const readDisks = (volume: VolumeName): ReadonlySet<string> =>
    new Set(
      Object.keys(simulation.hosts).flatMap(host =>
        listRows(readEngineState(simulation, host).volumes[volume]?.files),
      ),
    )
  const before = listVolumes(site).map(volume => [volume, readDisks(volume)] as const)
  const result = damage()
  for (const [volume, had] of before) {
    const left = readDisks(volume)
    forgetRows(site, volume, row => had.has(row) && !left.has(row))
  }
  if (isIntended) site.rows = {}
  return result
}

/** Notes the volumes that a command line takes back to a backup: by an event's order, or since their host has no power. */
export function noteOrderedRestores(site: Site, command: string, isEvent: boolean): void {
  const named = /^runbook restore .*--volume (\S+)/.exec(command)?.[1]?.split(',') ?? []
  for (const volume of listVolumes(site).filter(name => named.includes(name))) {
    const holders = listHolders(site, volume)
    if (isEvent || (holders.length > 0 && holders.every(host => !site.simulation.hosts[host]?.up)))
      site.takenBack.add(volume)
  }
}

/** Gives up the rows that no backup has, if the volume that a step now replaces was to be taken back. */
export function forgetRowsTakenBack(site: Site, stepId: string): void {
  for (const volume of listVolumes(site))
    if (stepId.endsWith(`:${volume}`) && site.takenBack.has(volume)) forgetRows(site, volume, () => true)
}

/** From a cluster that is well on, all rows that its services have are owed. */
export function oweServedRows(site: Site): void {
  site.takenBack.clear()
  for (const volume of listVolumes(site))
    site.rows[volume] ??= listRows(openVolumeThroughItsService(site.simulation, volume))
}

/** True if a backup set lacks a row that was written before it was begun, and is owed. */
export function lacksOwedRows(site: Site, backupName: string): boolean {
  return listVolumes(site).some(volume => {
    const inSet = readRowsInBackup(backupName, volume)
    return site.rows[volume]?.some(row => getTimeOfRow(row) < getStartMs(backupName) && !inSet?.has(row))
  })
}

/** True if the services have the playbook's tag and constraints, a pin unless these name the node, one replica each, and no label of a stop. */
export function hasStore(site: Site): boolean {
  const { variables } = site.playbook.stacks?.store ?? {}
  if (!variables) return true
  const { store_db: db, store_files: files } = findWorkingSwarm(site)?.stacks?.['store']?.services ?? {}
  const places = [variables.ORDERS_ON, variables.UPLOADS_ON]
  return (
    db?.spec.TaskTemplate.ContainerSpec.Image === `postgres:${variables.TAG}` &&
    [db.spec, files?.spec].every(
      (spec, i) =>
        spec?.Mode.Replicated?.Replicas === 1 &&
        spec.Labels?.['runbook.held'] === undefined &&
        spec.TaskTemplate.Placement?.Constraints?.join().replace(/^NODE\.HOSTNAME==\w+,/, 'pin,') ===
          (places[i] === UNTIED ? `pin,${UNTIED}` : places[i]),
    )
  )
}

/**
 * Returns the edits that keep each service with its rows: a constraint for their host, which is an active worker. There are none
 * unless the playbook keeps a service from its rows or from any node, or lets it leave them while it runs elsewhere or its engine is upgraded.
 */
export function findEditsToReachRows(site: Site): { readonly [key: string]: unknown } | false {
  const { playbook, wellPlaybook, simulation } = site
  for (const volume of listVolumes(site)) {
    const place = playbook.stacks?.store?.variables[PLACES[volume]] ?? ''
    const [, tiedTo] = /^node\.hostname == (\w+)/.exec(place) ?? []
    const holders = listHolders(site, volume)
    const user = listVolumeUses(simulation).find(({ name }) => name === volume)?.host
    const host = holders.find(one => one === user) ?? holders[0] ?? tiedTo
    if (host === undefined) continue
    const isClosed =
      !listNodes(playbook).includes(host) || playbook.swarm?.nodes[host]?.availability === 'drain'
    const mayLeave = (user ?? host) !== host || playbook.docker?.version !== wellPlaybook.docker?.version
    if (isClosed || (tiedTo === undefined ? mayLeave : tiedTo !== host))
      return {
        [`stacks.store.variables.${PLACES[volume]}`]: tieTo(host),
        'swarm.workers': [...new Set([...(playbook.swarm?.workers ?? []), host])],
        [`swarm.nodes.${host}.availability`]: 'active',
      }
  }
  return false
}

/** Returns the edit that ties a service to another node, if its rows are on no disk and the host of its constraint runs, but is no node. */
export function findEditsToRestoreRows(site: Site, from: string, service: string, to: string) {
  const volume = service === 'db' ? 'store_orders' : 'store_uploads'
  const isTied = site.playbook.stacks?.store?.variables[PLACES[volume]] === tieTo(from)
  const isGone = site.simulation.hosts[from]?.up === true && !findNodeOfHost(site.simulation, from)
  const isNeeded = isTied && isGone && listHolders(site, volume).length === 0
  return isNeeded ? { [`stacks.store.variables.${PLACES[volume]}`]: tieTo(to) } : {}
}

/** After a `reset` no row is owed. A person still leads a service back to the host that has rows which the service lacks. */
export function findEditsToReachOldRows(site: Site, host: string): { readonly [key: string]: unknown } {
  const { simulation, playbook } = site
  const volume = listVolumes(site).find(name => {
    const served = openVolumeThroughItsService(simulation, name)
    const rows = listRows(readEngineState(simulation, host).volumes[name]?.files)
    const isUntied = playbook.stacks?.store?.variables[PLACES[name]] === UNTIED
    return site.rows[name] === undefined && isUntied && served && rows.some(row => !(row in served))
  })
  return volume ? { [`stacks.store.variables.${PLACES[volume]}`]: tieTo(host) } : {}
}
