import { type Finding, createFinding } from '../../../findings/finding.ts'
import { HAS_APT } from '../../../os/rpm.ts'
import { factQuery, lookUpAnswer, type Fact, type Facts } from '../../../plan/fact.ts'
import type { FactRef, HostName } from '../../../plan/step.ts'
import type { PackageManager, Topology } from '../../../playbook/topology.ts'
import { balancerQuery } from '../../../products/balancer/facts.ts'
import { findManagedBalancer } from '../../../products/balancer/pools.ts'
import { engineQuery } from '../../../products/docker/engineState.ts'

/** Prints the host's package managers, and whether its system is read-only (ostree or SUSE's transactional-update). */
const PROBE = `if ${HAS_APT}; then echo apt; fi
for tool in dnf yum zypper; do if command -v $tool >/dev/null; then echo $tool; fi; done
if [ -e /run/ostree-booted ]; then echo readOnly=rpm-ostree; fi
if [ -e /usr/sbin/transactional-update ] && grep -q '^[^ ]* / [^ ]* ro[, ]' /proc/mounts; then echo readOnly=transactional-update; fi
echo end`

const MANAGERS: readonly PackageManager[] = ['apt', 'dnf', 'yum', 'zypper']

type Packaging = { readonly managers: readonly PackageManager[]; readonly readOnly: string | null }

export const packagingFact: Fact<Packaging> = {
  name: 'os.packaging',
  about:
    "The host's package managers, and the update tool of a read-only system: {managers, readOnly}. Used only for warnings and errors.",
  scope: 'host',
  volatile: true,
  quick: true,
  probe: () => ({ argv: ['sh', '-c', PROBE, 'runbook-os-packaging'] }),
  parse({ code, stdout }) {
    const lines = stdout.split('\n')
    if (code !== 0 || lines.at(-2) !== 'end') return undefined
    const readOnly = /^readOnly=(.+)$/m.exec(stdout)?.[1] ?? null
    return { managers: MANAGERS.filter(name => lines.includes(name)), readOnly }
  },
}

function listPackagedRegistryHosts({ registry }: Topology): readonly HostName[] {
  return registry !== undefined && registry.image === undefined ? registry.hosts : []
}

export function listPackagingQueries(topology: Topology): readonly FactRef[] {
  const { install, hosts } = topology.docker
  const engineHosts = install ? hosts : []
  const installHosts = new Set([
    ...engineHosts,
    ...listPackagedRegistryHosts(topology),
    ...(findManagedBalancer(topology)?.hosts ?? []),
  ])
  return [...installHosts].map(host => factQuery(packagingFact, host))
}

export function checkPackaging(topology: Topology, facts: Facts): readonly Finding[] {
  const { docker } = topology
  const balancer = findManagedBalancer(topology)
  const registryHosts = new Set(listPackagedRegistryHosts(topology))
  return listPackagingQueries(topology).flatMap(({ host }) => {
    const { managers = [], readOnly } = lookUpAnswer(factQuery(packagingFact, host), facts) ?? {}
    const lacks = (manager: PackageManager): boolean => managers.length > 0 && !managers.includes(manager)
    const newEngine = lookUpAnswer(engineQuery(topology, host), facts) === null ? docker.install : undefined
    const program = balancer?.hosts.includes(host) ? balancer.kind : undefined
    const newBalancer =
      program && lookUpAnswer(balancerQuery(program, host), facts) === null ? program : undefined
    const findings: Finding[] = []
    if (readOnly && (newEngine ?? newBalancer)) {
      const message = `${host} has a read-only system, where runbook cannot install ${newEngine ? 'Docker Engine' : newBalancer}`
      const help = `install it with ${readOnly}, and reboot ${host}`
      findings.push(createFinding('RB1232', ['hosts', host], message, help))
    } else if (newEngine && lacks(newEngine.manager)) {
      const message = `${host} has ${managers.join(' and ')}, but Docker Engine is to be installed with ${newEngine.manager}`
      const help = `write 'manager: ${managers[0] ?? ''}', and use that distribution's package names`
      findings.push(createFinding('RB1231', ['docker', 'install', 'manager'], message, help))
    }
    if (registryHosts.has(host) && lacks('apt')) {
      const message = `${host} has no apt, and only Debian and Ubuntu have the package docker-registry`
      const help = "set 'registry.image' to run the registry in a container"
      findings.push(createFinding('RB1233', ['registry'], message, help))
    }
    if (newBalancer === 'nginx' && managers.includes('zypper')) {
      const message = `${host} runs a SUSE distribution, where runbook cannot set up NGINX as a load balancer`
      findings.push(createFinding('RB1233', ['loadBalancer', 'kind'], message, "write 'kind: haproxy'"))
    }
    return findings.map(finding => ({ ...finding, host }))
  })
}
