import { lookUpAnswer, type Facts } from '../../plan/fact.ts'
import type { Finding } from '../../plan/finding.ts'
import type { HostName } from '../../plan/step.ts'
import type { Topology, UcpSpec } from '../../playbook/topology.ts'
import { askMachine } from '../os/facts.ts'
import { freeDataMb } from '../os/preflight.ts'
import { askReplica } from '../dtr/questions.ts'
import { getUcpVersion } from './facts.ts'

/** Fraction of nominal memory that a host must report, since the kernel reserves some memory. */
const USABLE_MEMORY_RATIO = 0.9

/** Vendor requirements per role. Below `leastMb` of free disk, UCP refuses to install or its kubelet fails. */
const ROLE_REQUIREMENTS = {
  manager: { cpus: 2, memoryGb: 8, diskMb: 10_240, leastMb: 6_144 },
  worker: { cpus: 1, memoryGb: 4, diskMb: 500, leastMb: 500 },
} as const

/** Minimum memory for DTR in early 2.6 and 2.7 manuals. Later manuals require 16 GB. */
const REGISTRY_GB = 8

/** Free disk space (MB) below which a manager's kubelet evicts pods and a worker cannot pull images. */
const MIN_FREE_DISK_MB = { manager: 4_096, worker: 500 } as const
/** Free disk space below which a disk counts as full, because databases and logs can no longer write. */
const FULL_MB = 200

/** Reports new hosts below UCP's minimum requirements and existing nodes that are low on disk space. */
export function checkHostResources({ dtr }: Topology, ucp: UcpSpec, facts: Facts): readonly Finding[] {
  const forced = ucp.extraFlags.includes('--force-minimums')
  const checkRole = (role: keyof typeof ROLE_REQUIREMENTS) => (host: HostName) =>
    getUcpVersion(host, facts) === undefined
      ? checkRoleRequirements(role, host, facts, forced)
      : checkFreeDiskSpace(role, host, facts)
  const dtrMemoryFindings = (dtr?.replicas ?? [])
    .filter(replica => !lookUpAnswer(askReplica(replica), facts))
    .flatMap(({ host }) => checkDtrMemory(host, facts))
  return [
    ...ucp.managers.flatMap(checkRole('manager')),
    ...ucp.workers.flatMap(checkRole('worker')),
    ...dtrMemoryFindings,
  ]
}

/** Warns about a DTR host with too little memory. DTR's installer does not check memory. */
function checkDtrMemory(host: HostName, facts: Facts): readonly Finding[] {
  const memoryMb = lookUpAnswer(askMachine(host), facts)?.memoryMb
  if (memoryMb === undefined || memoryMb >= REGISTRY_GB * 1024 * USABLE_MEMORY_RATIO) return []
  const message = `${host} has ${memoryMb} MB of memory, a replica of the registry needs ${REGISTRY_GB} GB`
  const help = 'add memory: 16 GB for production and for upgrades, 32 GB where images are scanned'
  return [{ code: 'RB0843', severity: 'warning', message, path: ['hosts', host], host, help }]
}

function checkFreeDiskSpace(
  role: keyof typeof ROLE_REQUIREMENTS,
  host: HostName,
  facts: Facts,
): readonly Finding[] {
  const freeMb = freeDataMb(facts, host)
  if (freeMb === undefined || freeMb >= MIN_FREE_DISK_MB[role]) return []
  return [
    {
      code: 'RB0808',
      severity: freeMb < FULL_MB ? 'error' : 'warning',
      message: `${host} has only ${freeMb} MB free under /var, where Docker and UCP store their data`,
      path: ['hosts', host],
      host,
      help: `run \`df -h /var\` and \`docker system df\` on ${host} to see what uses the space`,
    },
  ]
}

function checkRoleRequirements(
  role: keyof typeof ROLE_REQUIREMENTS,
  host: HostName,
  facts: Facts,
  forced: boolean,
): readonly Finding[] {
  const required = ROLE_REQUIREMENTS[role]
  const { cpus, memoryMb } = lookUpAnswer(askMachine(host), facts) ?? {}
  const freeMb = freeDataMb(facts, host)
  const found: Finding[] = []
  const finding = (severity: Finding['severity'], message: string, help: string): void => {
    found.push({ code: 'RB0843', severity, message, path: ['hosts', host], host, help })
  }
  const blockingSeverity = forced ? 'warning' : 'error'
  if (cpus !== undefined && cpus < required.cpus) {
    finding(
      blockingSeverity,
      `${host} has ${cpus} processor, a UCP ${role} needs ${required.cpus}`,
      'use a larger host, or pass --force-minimums to try things out',
    )
  }
  if (memoryMb !== undefined && memoryMb < required.memoryGb * 1024 * USABLE_MEMORY_RATIO) {
    finding(
      blockingSeverity,
      `${host} has ${memoryMb} MB of memory, a UCP ${role} needs ${required.memoryGb} GB`,
      'use a larger host, or pass --force-minimums to try things out',
    )
  }
  if (freeMb !== undefined && freeMb < required.leastMb) {
    finding(
      blockingSeverity,
      `${host} has ${freeMb} MB free under /var, a UCP ${role} needs ${required.leastMb} MB at the very least`,
      'make room under /var/lib/docker',
    )
  } else if (freeMb !== undefined && freeMb < required.diskMb) {
    finding(
      'warning',
      `${host} has ${freeMb} MB free under /var, ${required.diskMb} MB is asked of a UCP ${role}`,
      'make room under /var/lib/docker',
    )
  }
  return found
}
