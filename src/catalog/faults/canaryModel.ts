import { createHash } from 'node:crypto'
import type { Exit } from '../../plan/fact.ts'
import type { Estate, PendingCommand } from '../../twin/estate.ts'
import { isAdminLogin } from '../dtr/modelApi.ts'
import { normalizeHostName } from '../dtr/settings.ts'
import { simulatePing, getBlobStoreId, type TwinDtr, twinDtr } from '../dtr/state.ts'
import { exit } from '../os/model.ts'
import { getOsState } from '../os/bareHost.ts'
import { CLIENT_TIMEOUT_MS, pickBackendHost, REQUEST_MS } from './clientRouting.ts'

/** With less free disk space than this, the simulated registry rejects pushes. */
const FULL_BELOW_MB = 100

/**
 * Simulates the requests of a drill's test client against DTR behind its load balancer.
 * Takes the arguments of `canaryScript`.
 */
export function simulateDtrCanary(
  estate: Estate,
  host: string,
  [action = '', registry = '', repository = '', reference = '', digest = '']: readonly string[],
  curlConfig: string,
): Exit | PendingCommand {
  if (estate.hosts[host]?.up !== true) return exit(7)
  return {
    tookMs: findServingReplica(estate) === undefined ? CLIENT_TIMEOUT_MS : REQUEST_MS,
    finish: laterEstate =>
      answerCanaryRequest(laterEstate, {
        verb: action,
        registry,
        repository,
        what: reference,
        digest,
        config: curlConfig,
      }),
  }
}

interface CanaryRequest {
  readonly verb: string
  readonly registry: string
  readonly repository: string
  readonly what: string
  readonly digest: string
  readonly config: string
}

const connectionRefused = (registry: string): Exit =>
  exit(7, '', `curl: (7) Failed to connect to ${registry}\n`)

function answerCanaryRequest(
  estate: Estate,
  { verb, registry, repository, what, digest, config }: CanaryRequest,
): Exit {
  const dtr = twinDtr(estate)
  const replicaId = findServingReplica(estate)
  if (!dtr || replicaId === undefined || normalizeHostName(dtr.externalHost) !== registry)
    return connectionRefused(registry)
  if (!isAdminLogin(estate, config)) return exit(22, '', 'status 401\n')
  const namespace = repository.split('/')[0] ?? ''
  const fullName = verb === 'make' || verb === 'have' ? `${namespace}/${what}` : repository
  switch (verb) {
    case 'prepare':
    case 'make':
      if (!dtr.repositories.includes(fullName)) dtr.repositories.push(fullName)
      return exit(0)
    case 'have':
      return dtr.repositories.includes(fullName) ? exit(0) : exit(3, 'absent\n')
    case 'push': {
      const replicaHost = dtr.members[replicaId]?.host ?? ''
      if (getOsState(estate, replicaHost).freeDiskMb < FULL_BELOW_MB) return exit(22, '', 'status 500\n')
      const pushedDigest = `sha256:${createHash('sha256').update(`${repository}:${what}`).digest('hex')}`
      dtr.tags[`${repository}:${what}`] = {
        digest: pushedDigest,
        stores: [getBlobStoreId(estate, dtr, replicaId)],
      }
      return exit(0, `digest ${pushedDigest}\n`)
    }
    case 'pull': {
      const image = Object.entries(dtr.tags).find(
        ([tag, entry]) => tag.startsWith(`${repository}:`) && entry.digest === what,
      )?.[1]
      return canReplicaReadImage(estate, dtr, replicaId, image)
        ? exit(0, `digest ${what}\n`)
        : exit(22, '', 'status 404\n')
    }
    case 'find': {
      const image = dtr.tags[`${repository}:${what}`]
      return image?.digest === digest && canReplicaReadImage(estate, dtr, replicaId, image)
        ? exit(0, `digest ${digest}\n`)
        : exit(3, 'absent\n')
    }
  }
  return exit(64)
}

/** DTR replicates metadata but not blobs, so a replica can only serve blobs that were written to its own store. */
function canReplicaReadImage(
  estate: Estate,
  dtr: TwinDtr,
  replicaId: string,
  image: { readonly stores: readonly string[] } | undefined,
): boolean {
  return image?.stores.includes(getBlobStoreId(estate, dtr, replicaId)) === true
}

function findServingReplica(estate: Estate): string | undefined {
  const dtr = twinDtr(estate)
  if (!dtr) return undefined
  const isHealthy = (id: string): boolean => {
    const member = dtr.members[id]
    return member !== undefined && simulatePing(estate, member.host, member.httpsPort)?.code === 200
  }
  const ids = Object.keys(dtr.members)
  const hosts = ids.filter(isHealthy).map(id => dtr.members[id]?.host ?? '')
  const host = pickBackendHost(estate, 'dtr_https', hosts)
  return ids.find(id => dtr.members[id]?.host === host && isHealthy(id))
}
