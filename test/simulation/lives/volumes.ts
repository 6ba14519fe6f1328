// The kind `volumes`: a stack with a dumped and a copied volume, and the events that only it has.
import { readEngineState } from '../../../src/simulated/state/docker.ts'
import { listVolumeUses, newVolume } from '../../../src/simulated/volumeUses.ts'
import { withPin } from '../../../src/products/stacks/pin.ts'
import type { Kind } from './kinds.ts'
import type { Site } from './site.ts'

export const VOLUMES = ['store_orders', 'store_uploads'] as const
export type VolumeName = (typeof VOLUMES)[number]

const WORKERS = ['w1', 'w2', 'w3']
export const UNTIED = 'node.role == worker'
export const tieTo = (host: string): string => `node.hostname == ${host}`

export const volumesKind: Omit<Kind, 'base'> = {
  name: 'volumes',
  playbook: 'playbooks/volumes.yml',
  additions: {
    'docker.version': '20.10',
    'hosts.m2': { address: '198.51.100.12' },
    'hosts.m3': { address: '198.51.100.13' },
    'hosts.w3': { address: '198.51.100.33' },
    'swarm.managers': ['m1', 'm2', 'm3'],
    'swarm.nodes': {},
    'backup.keep': 2,
    stacks: {
      store: {
        files: ['files/store.yml'],
        variables: { TAG: '16', ORDERS_ON: tieTo('w1'), UPLOADS_ON: tieTo('w2') },
        volumes: {
          orders: { dump: 'dump', load: 'load', count: 'count' },
          uploads: { copy: true, stop: false },
        },
      },
    },
  },
  edits: {
    'backup.keep': [1, 3],
    'swarm.managers': [['m1', 'm2', 'm3'], ['m1']],
    'swarm.workers': [['w1', 'w2'], WORKERS, ['w2', 'w3']],
    'swarm.nodes.w1.availability': ['drain', 'active'],
    docker: [{ version: '23.0', install: { manager: 'apt', packages: ['docker.io=23.0.6'] } }],
    'stacks.store.variables.TAG': ['16', '17'],
    'stacks.store.variables.ORDERS_ON': [tieTo('w1'), tieTo('w2'), UNTIED, UNTIED],
    'stacks.store.variables.UPLOADS_ON': [tieTo('w2'), UNTIED],
    'stacks.store.volumes.uploads.stop': [true, true, false],
  },
  rotated: [],
  drills: [],
}

/** Lists the events for volumes, each with its weight and a condition, as `drawEvent` does. */
export function listVolumeChoices(
  { playbook }: Site,
  pick: <T>(items: readonly T[]) => T,
): readonly (readonly [number, unknown, string])[] {
  // Drawing a number would shift the lives of the other kinds.
  if (!playbook.stacks?.store) return []
  const volume = pick(VOLUMES)
  return [
    [6, true, 'backup create'],
    [3, true, `restore --volume ${volume}`],
    [2, true, `restore --volume ${volume} --to ${pick(WORKERS)}`],
    [2, true, `delete-volume ${pick(WORKERS)} ${volume}`],
    [3, true, `reschedule ${pick(WORKERS)} ${volume}`],
  ]
}

/** Removes a volume with its containers. A task that starts there again gets a new one. */
export function deleteVolume({ simulation }: Site, host: string, name: string): void {
  const engine = readEngineState(simulation, host)
  const { volumes } = engine
  if (listVolumeUses(simulation).some(use => use.host === host && use.name === name))
    volumes[name] = newVolume(simulation.clockMs)
  else if (name in volumes) {
    Reflect.deleteProperty(volumes, name)
    Object.assign(engine, { volumeRemovedMs: simulation.clockMs })
  }
}

/** Leaves the services as an earlier version does, which has pinned none. */
export function unpinServices({ simulation }: Site): void {
  for (const { service, host } of listVolumeUses(simulation))
    Object.assign(service, { spec: withPin(service.spec, undefined), firstOn: host })
}

/** Lets the task with a volume crash. The swarm starts it on the host, if that fits its constraints. */
export function rescheduleTask({ simulation }: Site, host: string, name: string): void {
  for (const use of listVolumeUses(simulation))
    if (use.name === name) Object.assign(use.service, { firstOn: host, changedMs: simulation.clockMs })
}
