import { type Finding, createFinding } from '../findings/finding.ts'
import { mapValues } from '../plan/collections.ts'
import type { Host, HostName } from '../plan/step.ts'
import type { FactSpec as WrittenFact, Playbook } from './generated/schema.gen.ts'
import { type LocalFileKind, inspectLocalFile, type LocalFile } from './localFile.ts'
import { withoutNfsNegativeCache } from './nfsOptions.ts'
import type { Path } from './placed.ts'
import type { ReportFinding } from './problem.ts'
import { validateHostReferences } from './references.ts'
import { buildS3StoreAddress, buildBackupSpec } from './resolveBackup.ts'
import { resolveBundle } from './resolveBundle.ts'
import type { ResolveContext } from './resolveContext.ts'
import { buildLoadBalancerSpec, resolveStorage } from './resolveInfrastructure.ts'
import {
  resolveDocker,
  resolveDtr,
  buildSwarmSpec,
  resolveUcp,
  type Roles,
  unique,
} from './resolveProducts.ts'
import { resolveRegistry } from './resolveRegistry.ts'
import { resolveNotify } from './notify.ts'
import { resolveStacks } from './resolveStacks.ts'
import { createStepContext, resolveAllServices, resolveSteps } from './resolveSteps.ts'
import { resolveSupport } from './resolveSupport.ts'
import { withSecretsOfVariables } from './secretVariables.ts'
import { Sources } from './sources.ts'
import type { FactSpec } from './steps.ts'
import type { SshSpec, Topology } from './topology.ts'
import { listUnreadSetNames } from './unreadSetNames.ts'
import { resolveValues, type Values } from './values.ts'

export const EMPTY_RESOLVE_CONTEXT: ResolveContext = {
  read: () => 'missing',
  sources: new Sources('', () => 'missing'),
  given: [],
}

/** Applies a playbook's defaults, expands its roles and hashes its local files. Errors are returned as findings. */
export function resolvePlaybook(
  playbook: Playbook,
  { read, sources, given }: ResolveContext,
): {
  readonly topology: Topology
  readonly findings: readonly Finding[]
  readonly placeOf: Values['placeOf']
  readonly inputs: Values['inputs']
} {
  const findings: Finding[] = []
  const report: ReportFinding = (...details) => void findings.push(createFinding(...details))
  validateHostReferences(playbook, report)
  const pin = (file: string, kind: LocalFileKind, path: Path): LocalFile => {
    const { pinned, problem } = inspectLocalFile(file, kind, read)
    if (problem !== undefined) report(problem.code, path, problem.message, problem.help)
    return pinned
  }
  const loadBalancer = playbook.loadBalancer && buildLoadBalancerSpec(playbook.loadBalancer, playbook.hosts)
  const roles = resolveRoles(playbook)
  const rolesByHost = indexRolesByHost(roles)
  const ucp = resolveUcp(playbook, roles, loadBalancer, pin, report)
  const swarm = buildSwarmSpec(playbook, roles)
  const dtr = resolveDtr(playbook, loadBalancer, pin, report)
  const registry = resolveRegistry(playbook, loadBalancer, pin)
  const storage = resolveStorage(playbook.storage ?? { kind: 'local' }, report)
  const { steps, absent, bundleStore, stacks } = playbook
  const { vars, ownVars, inputs, hostVars, placeOf } = resolveValues(playbook, {
    roles,
    sources,
    given,
    report,
  })
  const pinText = (file: string, path: Path): LocalFile => pin(file, 'text', path)
  const stepContext = createStepContext(playbook, roles, { read, sources, given }, pinText, report)
  const customSteps = resolveSteps(playbook, stepContext, vars)
  const facts = stepContext.facts.size > 0 ? Object.fromEntries(stepContext.facts) : playbook.facts
  const services = resolveAllServices(playbook, stepContext)
  const declared: Topology = {
    name: playbook.name,
    hosts: Object.fromEntries(
      Object.keys(playbook.hosts)
        .sort()
        .map(name => [name, resolveHost(name, playbook, rolesByHost.get(name) ?? [], report)]),
    ),
    roles,
    ssh: buildSshSpec(playbook),
    docker: resolveDocker(playbook, roles, pin),
    ...(ucp !== undefined && { ucp }),
    ...(swarm !== undefined && { swarm }),
    ...(dtr !== undefined && { dtr }),
    ...(registry !== undefined && { registry }),
    // For the open-source registry, stop NFS from caching "file not found" results.
    // DTR's mount options are left alone, because changing them means reconfiguring every replica.
    storage: registry === undefined ? storage : withoutNfsNegativeCache(storage),
    ...(loadBalancer !== undefined && { loadBalancer }),
    ...(stacks !== undefined && { stacks: resolveStacks(stacks, vars ?? {}, ownVars, given, read, report) }),
    ...(playbook.bundle !== undefined && {
      bundle: resolveBundle(
        playbook.bundle,
        read,
        bundleStore && buildS3StoreAddress(bundleStore, ['bundleStore'], pin),
      ),
    }),
    ...(playbook.backup !== undefined && { backup: buildBackupSpec(playbook.backup, pin, read) }),
    ...(absent !== undefined && { absent: { replicas: absent.replicas ?? [], nodes: absent.nodes ?? [] } }),
    ...(playbook.copy !== undefined && { copy: playbook.copy }),
    ...(playbook.minFreeDiskMb !== undefined && { minFreeDiskMb: playbook.minFreeDiskMb }),
    ...(playbook.accept !== undefined && { accepts: playbook.accept }),
    ...(playbook.support !== undefined && { support: resolveSupport(playbook.support, report) }),
    ...(vars !== undefined && { vars }),
    ...(hostVars !== undefined && { hostVars }),
    ...(facts !== undefined && { facts: mapValues(facts, buildFactSpec) }),
    ...(steps !== undefined && { steps: customSteps }),
    ...(playbook.notify !== undefined && { notify: resolveNotify(playbook.notify) }),
    ...(playbook.inputs && { inputs: inputs.values }),
    ...(playbook.procedure && { procedure: true }),
    ...(services.length > 0 && { services }),
  }
  const topology = withSecretsOfVariables(declared, report)
  const hasErrors = findings.some(({ severity }) => severity === 'error')
  const unreadSetNames = hasErrors ? [] : listUnreadSetNames(playbook, topology, given)
  return {
    topology: unreadSetNames.length > 0 ? { ...topology, unreadSetNames } : topology,
    findings,
    placeOf,
    inputs,
  }
}

function buildFactSpec({ format = 'text', secret, default: fallback, ...command }: WrittenFact): FactSpec {
  return {
    ...command,
    ...(fallback !== undefined && { default: fallback }),
    format,
    ...(secret === true && { secret }),
  }
}

function resolveRoles({
  hosts,
  roles: sections = {},
  ucp,
  swarm,
  dtr,
  registry,
  loadBalancer,
}: Playbook): Roles {
  const cluster = ucp ?? swarm
  const replicas = unique((dtr?.replicas ?? []).map(({ host }) => host))
  const managers = unique(cluster?.managers ?? [])
  // DTR hosts join the swarm as workers, unless they are also listed as managers (which is reported as an error).
  const joiningHosts = cluster ? unique([...(cluster.workers ?? []), ...replicas]) : []
  const hasOwnBalancers = loadBalancer !== undefined && loadBalancer.kind !== 'external'
  const roles: { [role: string]: HostName[] } = {
    manager: managers,
    worker: joiningHosts.filter(host => !managers.includes(host)),
    dtr: replicas,
    ...(registry !== undefined && { registry: unique(registry.hosts) }),
    loadBalancer: hasOwnBalancers ? unique(loadBalancer.hosts) : [],
  }
  // An empty entry under `roles:` declares a role that may have no hosts in this environment.
  const declared = Object.keys(sections).filter(role => Object.keys(sections[role] ?? {}).length === 0)
  const hostsByRole = new Map(declared.map(role => [role, new Set<HostName>()]))
  for (const [name, host] of Object.entries(hosts))
    for (const role of host.roles ?? []) hostsByRole.getOrInsert(role, new Set()).add(name)
  for (const role of [...hostsByRole.keys()].sort())
    if (!Object.hasOwn(roles, role)) roles[role] = [...(hostsByRole.get(role) ?? [])].sort()
  return roles
}

function indexRolesByHost(roles: Roles): ReadonlyMap<HostName, readonly string[]> {
  const rolesByHost = new Map<HostName, string[]>()
  for (const [role, hosts] of Object.entries(roles))
    for (const host of hosts) rolesByHost.getOrInsert(host, []).push(role)
  return rolesByHost
}

const DEFAULT_CONNECT_SECONDS = 15

function buildSshSpec({ hosts, ssh = {} }: Playbook): SshSpec {
  const leftToSshConfig = new Map<HostName, ('user' | 'port')[]>()
  for (const name of Object.keys(hosts).sort()) {
    const settings = { ...ssh, ...hosts[name] }
    const unsetKeys = (['user', 'port'] as const).filter(key => settings[key] === undefined)
    if (unsetKeys.length > 0) leftToSshConfig.set(name, unsetKeys)
  }
  return {
    transport: ssh.transport ?? 'ssh2',
    ...(ssh.knownHosts !== undefined && { knownHostsFiles: ssh.knownHosts }),
    ...(ssh.hostKeys !== undefined && { hostKeys: ssh.hostKeys }),
    connectTimeoutSeconds: ssh.connectTimeoutSeconds ?? DEFAULT_CONNECT_SECONDS,
    ...(ssh.passphrase !== undefined && { passphrase: { secret: ssh.passphrase } }),
    ...(leftToSshConfig.size > 0 && { open: Object.fromEntries(leftToSshConfig) }),
  }
}

function resolveHost(
  name: HostName,
  playbook: Playbook,
  roles: readonly string[],
  report: ReportFinding,
): Host {
  const { hosts, ssh = {} } = playbook
  const host = hosts[name] ?? { address: '' }
  const password = host.password ?? ssh.password
  const identityFile = host.identityFile ?? ssh.identityFile
  const mode = host.sudo ?? ssh.sudo ?? 'none'
  const sudoPassword = host.sudoPassword ?? host.password ?? ssh.sudoPassword ?? ssh.password
  if (mode === 'password' && sudoPassword === undefined) {
    const path = host.sudo === undefined ? ['ssh', 'sudo'] : ['hosts', name, 'sudo']
    const message = `sudo asks for a password on '${name}', and the playbook names none`
    report('RB0208', path, message, "add 'sudoPassword: env:NAME' to 'ssh' or to the host")
  }
  const sudoLogin = mode === 'nopasswd' || sudoPassword === undefined ? 'nopasswd' : { secret: sudoPassword }
  return {
    name,
    address: host.address,
    port: host.port ?? ssh.port ?? 22,
    user: host.user ?? ssh.user ?? 'root',
    roles,
    ...(host.site !== undefined && { site: host.site }),
    ...(host.jump !== undefined && { jump: host.jump }),
    ...(identityFile !== undefined && { identityFile }),
    ...(password !== undefined && { password: { secret: password } }),
    sudo: mode === 'none' ? 'no' : sudoLogin,
  }
}
