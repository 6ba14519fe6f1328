import { isAbsolute, join, relative } from 'node:path'
import { CommandError } from '../../adapters/terminal/exit.ts'
import type { Host } from '../../plan/step.ts'
import type { RegistrySpec, Topology } from '../../playbook/topology.ts'
import type { ValidPlaybook } from '../observe/load.ts'

/** The DTR playbook and the registry playbook of a migration, merged for one run. */
export interface MigrationPlaybooks {
  /** The old DTR registry's playbook, extended with the hosts of the new registry. */
  readonly dtrPlaybook: ValidPlaybook
  /**
   * The new registry's resolved playbook, with the hosts of both playbooks. File paths are relative to the DTR playbook's folder.
   */
  readonly registryTopology: Topology
  readonly spec: RegistrySpec
}

/** Merges the playbooks of the old DTR registry and of the new registry. Throws if their hosts conflict. */
export function mergeMigrationPlaybooks(source: ValidPlaybook, target: ValidPlaybook): MigrationPlaybooks {
  const rebasedTarget = rebaseFileAndSecretPaths(target.topology, target.folder, source.folder)
  const spec = requireNonMirrorRegistrySection({ ...target, topology: rebasedTarget })
  const hosts = mergeHosts(source, { ...target, topology: rebasedTarget })
  requireSeparateBalancers(source, target)
  const { ssh } = source.topology
  const knownHostsFiles = [...(ssh.knownHostsFiles ?? []), ...(rebasedTarget.ssh.knownHostsFiles ?? [])]
  const open = { ...rebasedTarget.ssh.open, ...ssh.open }
  const mergedSsh = {
    ...ssh,
    ...(knownHostsFiles.length > 0 && { knownHostsFiles: [...new Set(knownHostsFiles)] }),
    ...(Object.keys(open).length > 0 && { open }),
  }
  return {
    dtrPlaybook: { ...source, topology: { ...source.topology, hosts, ssh: mergedSsh } },
    registryTopology: { ...rebasedTarget, hosts },
    spec,
  }
}

export function requireNonMirrorRegistrySection({
  file,
  topology: { registry: spec },
}: ValidPlaybook): RegistrySpec {
  if (spec === undefined)
    throw new CommandError(
      'usage',
      `${file} has no 'registry' section`,
      'write a playbook for the open-source registry, and apply it; see docs/registry.md',
    )
  if (spec.mirrorOf !== undefined)
    throw new CommandError(
      'usage',
      `${file} declares a registry mirror, and images cannot be pushed to a mirror`,
      "remove 'mirrorOf' from the playbook",
    )
  return spec
}

function mergeHosts(source: ValidPlaybook, target: ValidPlaybook): Topology['hosts'] {
  const [sourceHosts, targetHosts] = [source.topology.hosts, target.topology.hosts]
  const conflicting = Object.keys(targetHosts).find(
    name => sourceHosts[name] !== undefined && !hasSameAddress(sourceHosts[name], targetHosts[name]),
  )
  if (conflicting === undefined) return { ...targetHosts, ...sourceHosts }
  throw new CommandError(
    'usage',
    `host '${conflicting}' has the address ${sourceHosts[conflicting]?.address ?? '?'} in ${source.file}, but ${targetHosts[conflicting]?.address ?? '?'} in ${target.file}`,
    'rename the host in one of the two playbooks',
  )
}

function hasSameAddress(a: Host, b: Host | undefined): boolean {
  return a.address === b?.address && a.port === b.port
}

/** Rejects a shared load balancer, because each playbook overwrites the balancer's whole configuration. */
function requireSeparateBalancers(source: ValidPlaybook, target: ValidPlaybook): void {
  const balancerAddresses = ({ topology: { hosts, loadBalancer: spec } }: ValidPlaybook): readonly string[] =>
    (spec === undefined || spec.kind === 'external' ? [] : spec.hosts).map(
      host => hosts[host]?.address ?? host,
    )
  const sourceAddresses = balancerAddresses(source)
  const shared = balancerAddresses(target).find(address => sourceAddresses.includes(address))
  if (shared === undefined) return
  throw new CommandError(
    'usage',
    `both playbooks configure the load balancer on ${shared}: applying one would disconnect the clients of the other`,
    `remove 'loadBalancer' from ${target.file}, or give it separate load balancers; the load balancer of ${source.file} redirects the clients`,
  )
}

function rebaseFileAndSecretPaths<T>(value: T, from: string, to: string): T {
  const rebase = (path: string): string =>
    isAbsolute(path) || from === to ? path : relative(to, join(from, path))
  const visit = (node: unknown): unknown => {
    if (Array.isArray(node)) return node.map(visit)
    if (typeof node !== 'object' || node === null) return node
    const copy = Object.fromEntries(Object.entries(node).map(([name, member]) => [name, visit(member)]))
    if (typeof copy['file'] === 'string' && typeof copy['sha256'] === 'string')
      copy['file'] = rebase(copy['file'])
    const [, kind, path] =
      /^(file|age):(.+)$/s.exec(typeof copy['secret'] === 'string' ? copy['secret'] : '') ?? []
    if (kind !== undefined && path !== undefined) copy['secret'] = `${kind}:${rebase(path)}`
    return copy
  }
  return visit(value) as T
}
