import { getOsState } from '../../os/bareHost.ts'
import { exit } from '../../os/exit.ts'
import { CURL_CANNOT_CONNECT } from '../../os/text.ts'
import { sha256Hex } from '../../plan/canonical.ts'
import type { Exit } from '../../plan/exit.ts'
import { normalizeHostName } from '../../products/dtr/settings.ts'
import type { Simulation, PendingCommand } from '../../simulator/simulation.ts'
import { isAdminLogin } from '../dtr/api.ts'
import {
  simulateDtrHealthCheck,
  getBlobStoreId,
  getSimulatedDtr,
  clearStopTimesOfRunningReplicas,
} from '../state/dtr.ts'
import { CLIENT_TIMEOUT_MS, pickBalancerBackend, REQUEST_MS } from './clientRouting.ts'

/** With less free disk space than this, the simulated registry rejects pushes. */
const FULL_BELOW_MB = 100

export function simulateDtrCanary(
  simulation: Simulation,
  host: string,
  args: readonly string[],
  curlConfig: string,
): Exit | PendingCommand {
  if (simulation.hosts[host]?.up !== true) return exit(CURL_CANNOT_CONNECT)
  return {
    tookMs: findDtrReplicaServingClients(simulation) === undefined ? CLIENT_TIMEOUT_MS : REQUEST_MS,
    finish: laterSimulation => answerCanaryRequest(laterSimulation, args, curlConfig),
  }
}

function answerCanaryRequest(
  simulation: Simulation,
  [verb = '', registry = '', repository = '', target = '', digest = '']: readonly string[],
  curlConfig: string,
): Exit {
  const dtr = getSimulatedDtr(simulation)
  const replicaId = findDtrReplicaServingClients(simulation)
  if (!dtr || replicaId === undefined || normalizeHostName(dtr.externalHost) !== registry)
    return exit(CURL_CANNOT_CONNECT, '', `curl: (7) Failed to connect to ${registry}\n`)
  if (!isAdminLogin(simulation, curlConfig)) return exit(22, '', 'status 401\n')
  const namespace = repository.split('/')[0] ?? ''
  const fullName = verb === 'make' || verb === 'have' ? `${namespace}/${target}` : repository
  // DTR replicates metadata but not blobs, so a replica can only serve images that were pushed to its own storage.
  const storeId = getBlobStoreId(simulation, dtr, replicaId)
  switch (verb) {
    case 'prepare':
    case 'make':
      if (!dtr.repositories.includes(fullName)) dtr.repositories.push(fullName)
      return exit(0)
    case 'have':
      return dtr.repositories.includes(fullName) ? exit(0) : exit(3, 'absent\n')
    case 'push': {
      const replicaHost = dtr.members[replicaId]?.host ?? ''
      if (getOsState(simulation, replicaHost).freeDiskMb < FULL_BELOW_MB) return exit(22, '', 'status 500\n')
      const pushedDigest = `sha256:${sha256Hex(`${repository}:${target}`)}`
      dtr.tags[`${repository}:${target}`] = { digest: pushedDigest, stores: [storeId] }
      clearStopTimesOfRunningReplicas(simulation)
      return exit(0, `digest ${pushedDigest}\n`)
    }
    case 'pull': {
      const image = Object.entries(dtr.tags).find(
        ([tag, entry]) => tag.startsWith(`${repository}:`) && entry.digest === target,
      )?.[1]
      return image?.stores.includes(storeId) ? exit(0, `digest ${target}\n`) : exit(22, '', 'status 404\n')
    }
    case 'find': {
      const image = dtr.tags[`${repository}:${target}`]
      return image?.digest === digest && image.stores.includes(storeId)
        ? exit(0, `digest ${digest}\n`)
        : exit(3, 'absent\n')
    }
  }
  return exit(64)
}

function findDtrReplicaServingClients(simulation: Simulation): string | undefined {
  const healthyReplicas = Object.entries(getSimulatedDtr(simulation)?.members ?? {}).filter(
    ([, { host, httpsPort }]) => simulateDtrHealthCheck(simulation, host, httpsPort)?.code === 200,
  )
  const healthyHosts = healthyReplicas.map(([, { host }]) => host)
  const chosenHost = pickBalancerBackend(simulation, 'dtr_https', healthyHosts)
  const [replicaId] = healthyReplicas.find(([, { host }]) => host === chosenHost) ?? []
  return replicaId
}
