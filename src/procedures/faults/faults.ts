import { stepDefaults, execOp } from '../../os/steps.ts'
import type { FaultKind, FaultSpec } from '../../plan/drill.ts'
import type { Check, HostName, Step, Change } from '../../plan/step.ts'
import type { Topology } from '../../playbook/topology.ts'
import { listPools } from '../../products/balancer/pools.ts'
import { getDataFolder } from '../../products/customServices/data.ts'
import { listCustomServices } from '../../products/customServices/declared.ts'
import { getStorageFolder } from '../../products/registry/config.ts'
import { s3EndpointUrl } from '../../products/storage/target.ts'
import { injectFaultScript, undoScript } from './scripts.ts'

const faultTitles: { readonly [kind in FaultKind]: (fault: FaultSpec, host: HostName) => string } = {
  'stop-containers': ({ match = '' }, host) => `Stop all containers ${match}* on ${host}`,
  'stop-engine': (_, host) => `Stop Docker Engine on ${host}`,
  'stop-balancer': (_, host) => `Stop the load balancer on ${host}`,
  'stop-service': ({ unit = '' }, host) => `Stop ${unit} on ${host}`,
  partition: ({ peers }, host) => `Cut ${host} off from ${peers.join(', ')}`,
  'fill-disk': ({ path = '', leaveMb = 0 }, host) =>
    `Fill the disk of ${path} on ${host} up to ${leaveMb} MB`,
  'cut-storage': (_, host) => `Cut ${host} off from the storage of the images`,
  'slow-storage': ({ byMilliseconds = 0 }, host) =>
    `Slow down the image storage by ${byMilliseconds} ms for ${host}`,
  'break-health-check': (_, host) => `Make the load balancer's health checks on ${host} fail`,
  'expire-certificate': (_, host) => `Serve an expired certificate on ${host}`,
  'skew-clock': ({ bySeconds = 0 }, host) => `Set the clock of ${host} forward by ${bySeconds} s`,
  'lose-data': (_, host) => `Simulate the loss of all Docker data on ${host}`,
  'lose-images': (_, host) => `Simulate the loss of all registry images, on ${host}`,
  'lose-service': ({ service = '' }, host) => `Stop ${service} on ${host}, and simulate the loss of its data`,
  command: ({ run = '' }, host) => `Run \`${run.trim().replace(/\n.*/s, ' …')}\` on ${host}`,
}

const stepKinds = {
  'stop-containers': { kind: 'drill.stopContainers' },
  'stop-engine': { kind: 'drill.stopEngine' },
  'stop-balancer': { kind: 'drill.stopBalancer' },
  'stop-service': { kind: 'drill.stopService' },
  partition: { kind: 'drill.partition' },
  'fill-disk': { kind: 'drill.fillDisk' },
  'cut-storage': { kind: 'drill.cutStorage' },
  'slow-storage': { kind: 'drill.slowStorage' },
  'break-health-check': { kind: 'drill.breakHealthCheck' },
  'expire-certificate': { kind: 'drill.expireCertificate' },
  'skew-clock': { kind: 'drill.skewClock' },
  'lose-data': { kind: 'drill.loseData' },
  'lose-images': { kind: 'drill.loseImages' },
  'lose-service': { kind: 'drill.loseService' },
  command: { kind: 'drill.command' },
} as const satisfies { readonly [kind in FaultKind]: { readonly kind: string } }

/** Folder in which UCP keeps a user-supplied controller certificate. */
const CONTROLLER_CERTIFICATES = '/var/lib/docker/volumes/ucp-controller-server-certs/_data'

/** Builds the id of an injected fault. Unsafe characters are replaced, because the id becomes a folder name on the host. */
export function buildFaultId(drill: string, phase: string, number: number, host: HostName): string {
  return `${drill}.${phase}.${number}.${host}`.replaceAll(/[^A-Za-z0-9._-]/g, '-')
}

/** Builds a drill's steps, one per fault and host. Each step first starts a timer on the host that will undo the fault, then injects it. */
export function buildFaultSteps(
  faults: readonly FaultSpec[],
  topology: Topology,
  drill: string,
  phase: string,
): readonly Step[] {
  const steps: Step[] = []
  for (const [number, fault] of faults.entries()) {
    for (const host of fault.hosts) {
      const id = buildFaultId(drill, phase, number + 1, host)
      const args = [id, String(fault.undoAfterSeconds), fault.do, ...buildFaultArgs(fault, host, topology)]
      const previous = steps.at(-1)
      steps.push({
        ...stepDefaults,
        id: `${stepKinds[fault.do].kind}@${host}${number === 0 ? '' : `:${number + 1}`}`,
        ...stepKinds[fault.do],
        title: faultTitles[fault.do](fault, host),
        section: 'Faults',
        host,
        needs: previous === undefined ? [] : [previous.id],
        goal: [buildFaultStateCheck(host, id, 'on')],
        run: [execOp(['sh', '-c', injectFaultScript, 'runbook-drill-strike', ...args], 300)],
        withinSeconds: 10,
        risk: 'interrupts',
        takes: { p50Seconds: 3, p90Seconds: 60 },
        undo: buildChangeThatUndoesFault(host, id),
      })
    }
  }
  return steps
}

/** Builds the rollback of an injected fault. It does nothing if the host's timer has already undone the fault. */
function buildChangeThatUndoesFault(host: HostName, faultId: string, undoneBy = 'drill'): Change {
  return {
    goal: [buildFaultStateCheck(host, faultId, 'undone')],
    run: [execOp(['sh', '-c', undoScript, 'runbook-drill-undo', faultId, undoneBy], 300)],
    withinSeconds: 10,
  }
}

export function buildUndoFaultStep(host: HostName, faultId: string, undoneBy: string): Step {
  return {
    ...stepDefaults,
    id: `drill.undo@${host}:${faultId}`,
    kind: 'drill.undo',
    title: `Undo ${faultId}`,
    section: 'Faults',
    host,
    needs: [],
    takes: { p50Seconds: 2, p90Seconds: 30 },
    ...buildChangeThatUndoesFault(host, faultId, undoneBy),
  }
}

function buildFaultStateCheck(host: HostName, faultId: string, state: 'on' | 'undone'): Check {
  return { fact: 'drill.faults', host, is: { [faultId]: { state } } }
}

function buildFaultArgs(fault: FaultSpec, host: HostName, topology: Topology): readonly string[] {
  const address = (name: HostName): string => topology.hosts[name]?.address ?? name
  switch (fault.do) {
    case 'stop-containers':
      return [fault.match ?? '']
    case 'stop-service':
      return [fault.unit ?? '']
    case 'partition':
      return [fault.peers.map(address).join(','), String(topology.hosts[host]?.port ?? 22)]
    case 'fill-disk':
      return [fault.path ?? '/var', String(fault.leaveMb ?? 0)]
    case 'cut-storage':
      return [getStorageLocation(topology)]
    case 'slow-storage':
      return [getStorageLocation(topology), String(fault.byMilliseconds ?? 0)]
    case 'break-health-check':
      return [
        listPools(topology)
          .filter(pool => pool.name === 'dtr_https' || pool.name === 'registry')
          .flatMap(pool => pool.servers.map(server => `${server.address}:${server.checkPort}`))
          .join(','),
      ]
    case 'expire-certificate':
      return [CONTROLLER_CERTIFICATES, 'docker restart ucp-controller']
    case 'lose-images':
      return [getStorageFolder(topology.storage) ?? '', String(topology.registry?.uid ?? 0)]
    case 'lose-service': {
      const { members = [], units = [] } =
        listCustomServices(topology).find(({ name }) => name === fault.service) ?? {}
      return [members.filter(member => member.host === host).map(getDataFolder)[0] ?? '', units.join(' ')]
    }
    case 'command':
      return [fault.run ?? '', fault.undo ?? '']
    case 'skew-clock':
      return [String(fault.bySeconds ?? 0)]
    case 'stop-engine':
    case 'stop-balancer':
    case 'lose-data':
      return []
  }
}

/** Returns the folder that holds the registry's images, or the name of the storage server. */
function getStorageLocation({ storage }: Topology): string {
  switch (storage.kind) {
    case 'path':
      return storage.path
    case 'nfs':
      return new URL(storage.url).hostname
    case 's3':
      return new URL(s3EndpointUrl(storage)).hostname
    case 'swift':
      return new URL(storage.authUrl).hostname
    case 'azure':
      return `${storage.accountName}.blob.${storage.realm}`
    case 'gcs':
      return 'storage.googleapis.com'
    case 'local':
      return ''
  }
}
