import { getUcpVersion } from '../../../diagnosis/ucpNodes.ts'
import type { Finding } from '../../../findings/finding.ts'
import { machineQuery } from '../../../os/facts.ts'
import { lookUpAnswer, type Facts } from '../../../plan/fact.ts'
import type { HostName } from '../../../plan/step.ts'
import type { Topology, UcpSpec } from '../../../playbook/topology.ts'
import { DISK_FULL_MB } from '../../../products/docker/dataRoot.ts'
import { dtrReplicaQuery } from '../../../products/dtr/queries.ts'
import { freeDataMb } from '../os/findings.ts'

type Role = 'manager' | 'worker'

/** Fraction of nominal memory that a host must report, since the kernel reserves some memory. */
const USABLE_MEMORY_RATIO = 0.9

/** UCP's hardware requirements. `diskMb` is the recommended free disk space, `leastMb` the hard minimum. */
const ROLE_REQUIREMENTS = {
  manager: { cpus: 2, memoryGb: 8, diskMb: 10_240, leastMb: 6_144 },
  worker: { cpus: 1, memoryGb: 4, diskMb: 500, leastMb: 500 },
} as const

/** Minimum memory of a DTR host according to the early 2.6 and 2.7 manuals. Later manuals require 16 GB. */
const DTR_MIN_MEMORY_GB = 8

/** Free disk space (MB) below which a manager's kubelet evicts pods and a worker cannot pull images. */
const MIN_FREE_DISK_MB = { manager: 4_096, worker: 500 } as const

/** Reports new hosts below UCP's minimum requirements and existing nodes that are low on disk space. */
export function checkHostResources({ dtr }: Topology, ucp: UcpSpec, facts: Facts): readonly Finding[] {
  const ignoresMinimums = ucp.extraFlags.includes('--force-minimums')
  const checkRole = (role: Role) => (host: HostName) =>
    getUcpVersion(host, facts) === undefined
      ? checkRoleRequirements(role, host, facts, ignoresMinimums)
      : checkFreeDiskSpace(role, host, facts)
  const dtrMemoryFindings = (dtr?.replicas ?? [])
    .filter(replica => !lookUpAnswer(dtrReplicaQuery(replica), facts))
    .flatMap(({ host }) => checkDtrMemory(host, facts))
  return [
    ...ucp.managers.flatMap(checkRole('manager')),
    ...ucp.workers.flatMap(checkRole('worker')),
    ...dtrMemoryFindings,
  ]
}

/** Warns about a DTR host with too little memory. DTR's installer does not check memory. */
function checkDtrMemory(host: HostName, facts: Facts): readonly Finding[] {
  const memoryMb = lookUpAnswer(machineQuery(host), facts)?.memoryMb
  if (memoryMb === undefined || memoryMb >= DTR_MIN_MEMORY_GB * 1024 * USABLE_MEMORY_RATIO) return []
  const message = `${host} has ${memoryMb} MB of memory, a replica of the registry needs ${DTR_MIN_MEMORY_GB} GB`
  const help = 'add memory: 16 GB for production and for upgrades, 32 GB where images are scanned'
  return [{ code: 'RB0843', severity: 'warning', message, path: ['hosts', host], host, help }]
}

function checkFreeDiskSpace(role: Role, host: HostName, facts: Facts): readonly Finding[] {
  const freeMb = freeDataMb(facts, host)
  if (freeMb === undefined || freeMb >= MIN_FREE_DISK_MB[role]) return []
  return [
    {
      code: 'RB0808',
      severity: freeMb < DISK_FULL_MB ? 'error' : 'warning',
      message: `${host} has only ${freeMb} MB free under /var, where Docker and UCP store their data`,
      path: ['hosts', host],
      host,
      help: `run \`df -h /var\` and \`docker system df\` on ${host} to see what uses the space`,
    },
  ]
}

function checkRoleRequirements(
  role: Role,
  host: HostName,
  facts: Facts,
  ignoresMinimums: boolean,
): readonly Finding[] {
  const required = ROLE_REQUIREMENTS[role]
  const { cpus, memoryMb } = lookUpAnswer(machineQuery(host), facts) ?? {}
  const freeMb = freeDataMb(facts, host)
  const findings: Finding[] = []
  const report = (severity: Finding['severity'], message: string, help: string): void => {
    findings.push({ code: 'RB0843', severity, message, path: ['hosts', host], host, help })
  }
  const blockingSeverity = ignoresMinimums ? 'warning' : 'error'
  const sizeHelp = 'use a larger host, or pass --force-minimums for a test cluster'
  const diskHelp = 'make room under /var/lib/docker'
  if (cpus !== undefined && cpus < required.cpus)
    report(blockingSeverity, `${host} has ${cpus} processor, a UCP ${role} needs ${required.cpus}`, sizeHelp)
  if (memoryMb !== undefined && memoryMb < required.memoryGb * 1024 * USABLE_MEMORY_RATIO) {
    const message = `${host} has ${memoryMb} MB of memory, a UCP ${role} needs ${required.memoryGb} GB`
    report(blockingSeverity, message, sizeHelp)
  }
  if (freeMb !== undefined && freeMb < required.leastMb) {
    const message = `${host} has ${freeMb} MB free under /var, a UCP ${role} needs ${required.leastMb} MB at the very least`
    report(blockingSeverity, message, diskHelp)
  } else if (freeMb !== undefined && freeMb < required.diskMb) {
    const message = `${host} has ${freeMb} MB free under /var, a UCP ${role} should have ${required.diskMb} MB`
    report('warning', message, diskHelp)
  }
  return findings
}
