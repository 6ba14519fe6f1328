import { exit, exitWithLines } from '../os/exit.ts'
import { parseScriptCall } from '../os/scriptCall.ts'
import type { Exit } from '../plan/exit.ts'
import { CUT_OFF_UNIT } from '../products/copy/scripts.ts'
import { registryPaths } from '../products/registry/paths.ts'
import type { Simulation, Simulator } from '../simulator/simulation.ts'
import { getIpAddress } from './state/addresses.ts'
import { findSwarmOfHost, readEngineState } from './state/docker.ts'
import { resolveFolderStore } from './state/registry.ts'
import { getSimulatedStore, listSimulatedImages, setStoreFiles } from './state/storage.ts'
import { deleteKeysWhere } from './state/ucp.ts'

const CLAIM = '/var/lib/runbook/copy/claim'
const UNFINISHED = '/var/lib/runbook/copy/unfinished'
const KEYS_OF_ONE_CLUSTER = ['ucp', 'dtr', 'balancer', 'leader of ', 'members of ', 'keys ']

export const copySimulator: Simulator = (line, host, simulation) => {
  const { name, args = [] } = parseScriptCall(line) ?? {}
  if (!name?.startsWith('runbook-copy-')) return undefined
  const { files = {} } = simulation.hosts[host] ?? {}
  const [cluster = '', spool = ''] = args
  if (name === 'runbook-copy-look') return simulateLook(simulation, host, args)
  if (name === 'runbook-copy-storage') return simulateStorage(simulation, args)
  if (name === 'runbook-copy-wipe') return simulateWipe(simulation, host, cluster, spool)
  if (name === 'runbook-copy-claim') files[CLAIM] = { content: cluster, mode: '0600' }
  if (name === 'runbook-copy-unfinished') files[UNFINISHED] = { content: args[0] ?? '', mode: '0600' }
  if (name === 'runbook-copy-cut-off') files[CUT_OFF_UNIT] = { content: '', mode: '0644' }
  if (name === 'runbook-copy-release')
    deleteKeysWhere(files, path => [CLAIM, UNFINISHED, CUT_OFF_UNIT].includes(path))
  if (name === 'runbook-copy-claim' || name === 'runbook-copy-cut-off')
    simulation.shared['islands'] = {
      ...(simulation.shared['islands'] as object),
      [host]: { name: cluster, ownKeys: KEYS_OF_ONE_CLUSTER },
    }
  return exit(0)
}

function simulateLook(simulation: Simulation, host: string, [cluster, names = '']: readonly string[]): Exit {
  const { files = {} } = simulation.hosts[host] ?? {}
  const claimant = files[CLAIM]?.content
  const { swarm, containers, volumes } = readEngineState(simulation, host)
  const nodes = Object.values(findSwarmOfHost(simulation, host)?.swarm.nodes ?? {})
  const records = Object.keys(files).flatMap(
    path => /^\/var\/lib\/runbook\/applied\.(.*)\.json$/.exec(path)?.[1] ?? [],
  )
  const holdings = [
    ...(swarm === null ? [] : ['holds a swarm']),
    ...Object.keys(containers).map(name => `holds container ${name}`),
    ...Object.keys(volumes).map(name => `holds volume ${name}`),
  ]
  return exitWithLines([
    ...['eth0', 'eth1'].map(device => `address ${getIpAddress(simulation, host, device)}`),
    // Names that end in `.invalid` never resolve (RFC 2606).
    ...names
      .split(' ')
      .filter(name => name.endsWith('.invalid'))
      .map(name => `unresolved ${name}`),
    ...(files[UNFINISHED]?.content ? [`unfinished ${files[UNFINISHED].content}`] : []),
    ...records.map(name => `cluster ${name}`),
    ...(claimant === undefined ? [] : [`claim ${claimant}`]),
    ...nodes.filter(({ role }) => role === 'manager').map(({ addr }) => `peer ${addr.replace(/:2377$/, '')}`),
    ...(claimant === cluster ? [] : holdings),
    'end',
  ])
}

function simulateWipe(simulation: Simulation, host: string, cluster: string, spool: string): Exit {
  const { files = {}, state = {} } = simulation.hosts[host] ?? {}
  if (files[CLAIM]?.content !== cluster)
    return exit(3, '', `runbook: no drill of ${cluster} has reserved this host\n`)
  const { images = {} } = readEngineState(simulation, host)
  state['docker'] = { swarm: null, containers: {}, volumes: {}, images }
  for (const product of ['ucp', 'dtr']) Reflect.deleteProperty(simulation.shared, product)
  const notes = /^\/var\/lib\/runbook\/(backups|stacks|restored-folders|applied|lost-images)\b/
  deleteKeysWhere(files, path => notes.test(path) || path.startsWith(`${spool}/restore-`))
  setStoreFiles(simulation, resolveFolderStore(simulation, host, registryPaths.data), {})
  return exit(0)
}

function simulateStorage(simulation: Simulation, [action, cluster, folder, source]: readonly string[]): Exit {
  const name = source ? `nfs://${source.replace(':/', '/')}` : `path:${folder}`
  const store = getSimulatedStore(simulation, name)
  const claim = `.drill-${cluster}`
  const isOfOtherCluster = (text: string) =>
    text.startsWith('runbook ') && !text.startsWith(`runbook ${cluster} `)
  if (Object.values(store.files).some(isOfOtherCluster))
    return exit(3, '', `runbook: ${name} is in use by another cluster\n`)
  if (action !== 'claim') {
    if (claim in store.files) setStoreFiles(simulation, name, action === 'wipe' ? { [claim]: '' } : {})
    return exit(0)
  }
  if (!(claim in store.files) && listSimulatedImages(store).length > 0)
    return exit(3, '', `runbook: ${name} has images that are not from a drill\n`)
  setStoreFiles(simulation, name, { ...store.files, [claim]: '' })
  return exit(0)
}
