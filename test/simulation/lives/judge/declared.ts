import { readFileSync } from 'node:fs'
import { join } from 'node:path'
import {
  findNodeOfHost,
  findSwarmOfHost,
  getEngineVersion,
  isNodeUp,
  readEngineState,
} from '../../../../src/simulated/state/docker.ts'
import { getSimulatedDtr, isReplicaRunning } from '../../../../src/simulated/state/dtr.ts'
import { listAddressHolders } from '../../../../src/simulated/state/sharedAddress.ts'
import { findRunningBalancer, withNamedServers } from '../../../../src/simulated/state/balancer.ts'
import { getOsState } from '../../../../src/os/bareHost.ts'
import { registryPaths } from '../../../../src/products/registry/paths.ts'
import {
  getFilesLoadedByRegistry,
  resolveStorageName,
  simulateRegistryHttpStatus,
} from '../../../../src/simulated/state/registry.ts'
import { sha256Hex } from '../../../../src/plan/canonical.ts'
import { getSimulatedUcp, readTomlSetting } from '../../../../src/simulated/state/ucp.ts'
import { readSimulatedHostState } from '../../../../src/steps/kinds/simulatedState.ts'
import { findWorkingSwarm, isBackupFresh, isBackupProtected, listCompleteBackups } from './data.ts'
import { hasStore } from './rows.ts'
import { folder, listManagers, listNodes, listStepHosts, type Site } from '../site.ts'

/** Compares the simulated hosts with the playbook, key by key. Lives can only edit keys that have a check here. */

const isSameText = (text: string | undefined, path: string): boolean =>
  text?.trim() === readFileSync(join(folder, path), 'utf8').trim()

/** What the checks look at. Keys that the playbook lacks give empty lists, so their checks hold. */
function inspect(site: Site) {
  const { simulation, playbook, env } = site
  const { dtr, registry, loadBalancer, hosts } = playbook
  const members = Object.entries(getSimulatedDtr(simulation)?.members ?? {})
  return {
    ...{ site, simulation, env, ...playbook },
    runningUcp: getSimulatedUcp(simulation),
    runningDtr: getSimulatedDtr(simulation),
    runningSwarm: findWorkingSwarm(site),
    nodeOf: (host: string) => findNodeOfHost(simulation, host)?.node,
    hasRole: (host: string, role: string): boolean => {
      const node = findNodeOfHost(simulation, host)?.node
      const isInSwarm = findSwarmOfHost(simulation, host)?.swarm === findWorkingSwarm(site)
      return node?.role === role && isNodeUp(simulation, node) && isInSwarm
    },
    replicas: (dtr?.replicas ?? []).map(listed => {
      const [id, member] =
        members.find(([id, { host }]) => host === listed.host && isReplicaRunning(simulation, id, host)) ?? []
      const mount = readEngineState(simulation, listed.host).volumes[`dtr-registry-nfs-${id}`]?.options
      return { listed, member, mount }
    }),
    members: (registry?.hosts ?? []).map(host => {
      const loaded = getFilesLoadedByRegistry(simulation, host) ?? {}
      const [mount] = Object.values(readSimulatedHostState(simulation, host).mounts)
      return { host, loaded, config: loaded[registryPaths.config] ?? '', mount }
    }),
    balancers: (loadBalancer?.hosts ?? []).map(host => findRunningBalancer(simulation, host)),
    /** Addresses, with port, to which every balancer must send clients. */
    backends: [
      ...(playbook.ucp?.managers ?? []).map(host => `${hosts[host]?.address}:443`),
      ...(dtr?.replicas ?? []).map(({ host, httpsPort = 443 }) => `${hosts[host]?.address}:${httpsPort}`),
      ...(registry?.hosts ?? []).map(host => `${hosts[host]?.address}:${registry?.port ?? 5000}`),
    ],
    stepHosts: listStepHosts(playbook).map(host => ({
      ...readSimulatedHostState(simulation, host),
      isApp: site.kind.base !== 'steps' || hosts[host]?.roles?.includes('app') === true,
      services: getOsState(simulation, host).services,
      read: (path: string) => simulation.hosts[host]?.files[path]?.content,
    })),
  }
}

type Cluster = ReturnType<typeof inspect>
type Check = (cluster: Cluster) => boolean

/** `docker.version` decides. Another release of that version in `packages` is only for hosts that get a new engine. */
const hasEngines: Check = ({ site, simulation, docker }) =>
  listNodes(site.playbook).every(host =>
    getEngineVersion(simulation, host)?.startsWith(`${docker?.version}.`),
  )

const hasAvailabilities: Check = ({ site, swarm, nodeOf }) =>
  listNodes(site.playbook).every(host => {
    const availability = swarm?.nodes[host]?.availability
    return availability === undefined || nodeOf(host)?.availability === availability
  })

const listensOn = ({ balancers }: Cluster, port: number | undefined): boolean =>
  port === undefined || balancers.every(balancer => balancer?.config.includes(`*:${port}`))

/** The simulator writes one digest of all names and passwords in place of each password's hash. */
const hasUsers: Check = ({ registry, members, env }) => {
  const users = Object.entries(registry?.users ?? {}).sort()
  const passwords = users.map(([, reference]) => `${env[reference.replace('env:', '')]}\n`)
  const digest = sha256Hex(`${users.map(([name]) => name).join(' ')}\n${passwords.join('')}`)
  const expected = users.map(([name]) => `${name}:${digest}\n`).join('')
  return members.every(({ loaded }) => loaded[registryPaths.users] === expected)
}

const hasLoadedRelease: Check = ({ stepHosts, vars }) =>
  stepHosts.every(({ isApp, read }) => !isApp || read('/etc/app/loaded') === `${vars?.release}\n`)

/** The web server has the playbook's tag, and a secret with the present content, of which the simulation keeps a digest. */
const hasShop: Check = ({ stacks, runningSwarm, env }) => {
  const { services, objects } = runningSwarm?.stacks?.['shop'] ?? {}
  const web = services?.['shop_web']?.spec.TaskTemplate.ContainerSpec
  const secret = objects?.[`secret ${web?.Secrets?.[0]?.SecretName}`]
  return (
    !stacks?.shop ||
    (web?.Image === `nginx:${stacks.shop.variables.TAG}` &&
      secret?.content === sha256Hex(JSON.stringify([env['SHOP_API_TOKEN']])))
  )
}

const checks = {
  docker: hasEngines,
  'docker.install.packages': hasEngines,

  'swarm.managers': ({ swarm, hasRole }) => (swarm?.managers ?? []).every(host => hasRole(host, 'manager')),
  'swarm.workers': ({ swarm, hasRole }) => (swarm?.workers ?? []).every(host => hasRole(host, 'worker')),
  'swarm.nodes.w1.labels.disk': ({ swarm, nodeOf }) =>
    !swarm?.workers.includes('w1') ||
    Object.entries(swarm.nodes['w1']?.labels ?? {}).every(
      ([key, value]) => nodeOf('w1')?.labels[key] === value,
    ),
  'swarm.nodes.w1.availability': hasAvailabilities,
  'swarm.nodes.m2': hasAvailabilities,
  'swarm.autolock': ({ swarm, runningSwarm }) =>
    swarm?.autolock === undefined || swarm.autolock === (runningSwarm?.unlockKey !== undefined),
  'swarm.dataPathPort': ({ swarm, runningSwarm }) =>
    swarm?.dataPathPort === undefined || swarm.dataPathPort === (runningSwarm?.dataPathPort ?? 4789),
  stacks: hasShop,
  'stacks.store.variables.TAG': ({ site }) => hasStore(site),
  'stacks.store.variables.ORDERS_ON': ({ site }) => hasStore(site),
  'stacks.store.variables.UPLOADS_ON': ({ site }) => hasStore(site),
  'stacks.store.volumes.uploads.stop': ({ site }) => hasStore(site),

  'ucp.version': ({ ucp, runningUcp }) => ucp?.version === runningUcp?.version,
  'ucp.managers': ({ ucp, hasRole }) => (ucp?.managers ?? []).every(host => hasRole(host, 'manager')),
  'ucp.workers': ({ ucp, hasRole }) => (ucp?.workers ?? []).every(host => hasRole(host, 'worker')),
  'ucp.sans': ({ ucp, nodeOf, runningUcp }) =>
    (ucp?.sans ?? []).every(name =>
      ucp?.managers.every(host =>
        (nodeOf(host)?.labels['com.docker.ucp.SANs']?.split(',') ?? runningUcp?.sans)?.includes(name),
      ),
    ),
  'ucp.certificates': ({ ucp, runningUcp }) =>
    !ucp?.certificates ||
    ucp.managers.every(host =>
      isSameText(
        runningUcp?.servedCa?.[host] ?? runningUcp?.external?.['ca.pem'],
        ucp.certificates?.ca ?? '',
      ),
    ),
  'ucp.config': ({ ucp, runningUcp }) =>
    Object.entries(ucp?.config?.auth ?? {}).every(
      ([key, value]) => readTomlSetting(runningUcp?.toml ?? '', 'auth', key) === JSON.stringify(value),
    ),
  UCP_ADMIN_PASSWORD: ({ ucp, runningUcp, env }) =>
    !ucp || runningUcp?.adminPasswordSha256 === sha256Hex(env['UCP_ADMIN_PASSWORD'] ?? ''),

  'dtr.version': ({ dtr, runningDtr }) => dtr?.version === runningDtr?.version,
  'dtr.replicas': ({ replicas, hasRole }) =>
    replicas.every(({ listed, member }) => member && hasRole(listed.host, 'worker')),
  'dtr.replicas.1.httpsPort': ({ replicas }) =>
    replicas.every(({ listed, member }) => member?.httpsPort === (listed.httpsPort ?? 443)),
  'dtr.externalUrl': ({ dtr, runningDtr }) =>
    !dtr || dtr.externalUrl === `https://${runningDtr?.externalHost}`,
  'dtr.certificates': ({ dtr, runningDtr }) =>
    !dtr?.certificates || isSameText(runningDtr?.webCertificate, dtr.certificates.cert),

  'registry.hosts': ({ simulation, registry, members }) =>
    members.every(({ host }) => simulateRegistryHttpStatus(simulation, host, registry?.port ?? 5000) === 401),
  'registry.version': ({ simulation, registry, members }) =>
    members.every(({ host }) =>
      getOsState(simulation, host).packages['docker-registry']?.startsWith(`${registry?.version}.`),
    ),
  'registry.port': ({ registry, members }) =>
    members.every(({ config }) => config.includes(`addr: ':${registry?.port ?? 5000}'`)),
  'registry.uid': ({ registry, members }) =>
    members.every(({ loaded }) => loaded[registryPaths.unit]?.includes(`\nUser=${registry?.uid ?? 5000}\n`)),
  'registry.users.bob': hasUsers,
  ALICE_PASSWORD: hasUsers,
  'registry.certificates': ({ registry, members }) =>
    members.every(({ config, loaded }) =>
      registry?.certificates
        ? config.includes('\n  tls:') &&
          isSameText(loaded[registryPaths.certificate], registry.certificates.cert)
        : !config.includes('\n  tls:'),
    ),
  'registry.foreignLayers': ({ registry, members }) =>
    members.every(({ config }) => config.includes('//layers') === (registry?.foreignLayers !== undefined)),
  REGISTRY_SECRET: ({ members, env }) =>
    members.every(({ loaded }) => loaded[registryPaths.secrets]?.includes(env['REGISTRY_SECRET'] ?? '')),

  'storage.url': ({ simulation, storage, dtr, runningDtr, members }) =>
    (!dtr || runningDtr?.storage['url'] === storage?.url) &&
    members.every(({ host, config }) => resolveStorageName(simulation, host, config) === storage?.url),
  'storage.options': ({ storage, replicas, members }) =>
    storage?.options === undefined ||
    (replicas.every(({ mount }) => mount?.['o']?.endsWith(`,${storage.options}`)) &&
      members.every(({ mount }) => mount?.options === storage.options)),

  'loadBalancer.hosts': ({ balancers, backends }) =>
    balancers.every(balancer =>
      backends.every(backend => withNamedServers(balancer?.config).includes(` ${backend} `)),
    ),
  'loadBalancer.kind': ({ loadBalancer, balancers }) =>
    balancers.every(balancer => balancer?.kind === loadBalancer?.kind),
  'loadBalancer.address': ({ simulation, loadBalancer }) =>
    loadBalancer?.address === undefined ||
    (listAddressHolders(simulation, loadBalancer.address).length === 1 &&
      loadBalancer.hosts.every(
        host =>
          getOsState(simulation, host).services['keepalived']?.active &&
          (simulation.hosts[host]?.state['keepalived'] as { ip?: string } | undefined)?.ip ===
            loadBalancer.address,
      )),
  'loadBalancer.ucp.port': cluster => listensOn(cluster, cluster.loadBalancer?.ucp?.port),
  'loadBalancer.registry.port': cluster => listensOn(cluster, cluster.loadBalancer?.registry?.port),

  'vars.release': hasLoadedRelease,
  'hosts.w3.roles': hasLoadedRelease,
  'vars.swappiness': ({ stepHosts, vars }) =>
    stepHosts.every(({ sysctl }) => sysctl['vm.swappiness'] === String(vars?.swappiness)),
  'vars.users': ({ stepHosts, vars }) =>
    stepHosts.every(({ users }) => vars?.users?.every(name => name in users)),
  'vars.motd': ({ stepHosts, vars }) =>
    vars?.motd === undefined || stepHosts.every(({ read }) => read('/etc/motd') === `${vars.motd}\n`),
  'vars.server': ({ stepHosts, vars }) =>
    vars?.server === undefined ||
    stepHosts.every(
      ({ read, services }) =>
        services['chrony']?.active && read('/etc/chrony/chrony.conf') === `server ${vars.server}\n`,
    ),
  APP_PASSWORD: ({ stepHosts, env }) =>
    stepHosts.every(({ isApp, read }) => !isApp || read('/etc/app/password') === env['APP_PASSWORD']),
} satisfies { readonly [key: string]: Check }

/** These keys are kept by `backup create`, and not by `apply`. */
const backupChecks = {
  'backup.maxAgeHours': ({ site, backup }) => !backup || isBackupFresh(site),
  'backup.keep': ({ site, backup }) => {
    const backupSets = listCompleteBackups()
    const clusterOf = (backupSet = backupSets.at(-1)): string =>
      `${backupSet?.swarm.clusterId} ${backupSet?.registry?.externalUrl} ${backupSet?.registry?.storage}`
    const counted = backupSets.filter(
      backupSet => clusterOf(backupSet) === clusterOf() && !site.backups[backupSet.set]?.showsLoss,
    )
    const isNewestMarked = counted.at(-1) !== backupSets.at(-1)
    // The later sets stay with a protected one, since its restore may take newer parts from them.
    const isOldestProtected = counted[0] !== undefined && isBackupProtected(site, counted[0].set)
    return !backup || isNewestMarked || counted.length <= backup.keep || isOldestProtected
  },
} satisfies { readonly [key: string]: Check }

/** A key of the playbook, or the variable of a secret. */
export type CheckedKey = keyof typeof checks | keyof typeof backupChecks

const hostKeys = Object.keys(checks) as CheckedKey[]

/** Names the keys that do not hold. By default checks all keys that `apply` answers for. */
export function listDifferences(site: Site, keys: readonly CheckedKey[] = hostKeys): readonly string[] {
  const cluster = inspect(site)
  const all: { readonly [key in CheckedKey]: Check } = { ...checks, ...backupChecks }
  return keys.filter(key => !all[key](cluster)).map(key => `${key} is not as declared`)
}

/** Names what has left the playbook and is still there. It may stay until `apply --prune`. */
export function listLeftovers(site: Site): readonly string[] {
  const { simulation, playbook } = site
  const { dtr, registry, loadBalancer } = playbook
  const hosts = Object.keys(simulation.hosts)
  const nodes = Object.values(findWorkingSwarm(site)?.nodes ?? {})
  const replicas = Object.values(getSimulatedDtr(simulation)?.members ?? {})
  const sharing = loadBalancer?.address === undefined ? [] : loadBalancer.hosts
  // The simulator also has an entry for a stack of which there is only runbook's record that a first release has begun.
  const shop = findWorkingSwarm(site)?.stacks?.['shop']
  const leftovers = {
    'a removed manager still votes':
      nodes.filter(({ role }) => role === 'manager').length > listManagers(playbook).length,
    'a removed node is still in the swarm': nodes.length > listNodes(playbook).length,
    'a removed stack still runs':
      playbook.stacks !== undefined &&
      !playbook.stacks.shop &&
      Object.keys({ ...shop?.services, ...shop?.networks, ...shop?.objects }).length > 0,
    'a removed replica is still in DTR': replicas.length > (dtr?.replicas.length ?? 0),
    'a removed member still runs the registry': hosts.some(
      host => !registry?.hosts.includes(host) && getFilesLoadedByRegistry(simulation, host),
    ),
    'keepalived still runs where no address is declared': hosts.some(
      host => !sharing.includes(host) && getOsState(simulation, host).services['keepalived']?.active,
    ),
  }
  return Object.entries(leftovers).flatMap(([words, isThere]) => (isThere ? words : []))
}
