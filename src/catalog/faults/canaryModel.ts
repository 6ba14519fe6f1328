import { createHash } from 'node:crypto'
import type { Exit } from '../../plan/fact.ts'
import type { Estate, Pending } from '../../twin/estate.ts'
import { isAdmin } from '../dtr/modelApi.ts'
import { plainName } from '../dtr/settings.ts'
import { pingOf, storeName, type TwinDtr, twinDtr } from '../dtr/state.ts'
import { exit } from '../os/model.ts'
import { osOf } from '../os/bareHost.ts'
import { GIVES_UP_MS, memberReached, TAKES_MS } from './clientWay.ts'

/** With less free disk space than this, the simulated registry rejects pushes. */
const FULL_BELOW_MB = 100

/** Simulates `canaryScript` (same arguments) against DTR behind its load balancer. */
export function canary(
  estate: Estate,
  host: string,
  [verb = '', registry = '', repository = '', what = '', digest = '']: readonly string[],
  config: string,
): Exit | Pending {
  if (estate.hosts[host]?.up !== true) return exit(7)
  return {
    tookMs: frontOf(estate) === undefined ? GIVES_UP_MS : TAKES_MS,
    finish: now => answer(now, { verb, registry, repository, what, digest, config }),
  }
}

interface Try {
  readonly verb: string
  readonly registry: string
  readonly repository: string
  readonly what: string
  readonly digest: string
  readonly config: string
}

const refused = (registry: string): Exit => exit(7, '', `curl: (7) Failed to connect to ${registry}\n`)

function answer(estate: Estate, { verb, registry, repository, what, digest, config }: Try): Exit {
  const dtr = twinDtr(estate)
  const replicaId = frontOf(estate)
  if (!dtr || replicaId === undefined || plainName(dtr.externalHost) !== registry) return refused(registry)
  if (!isAdmin(estate, config)) return exit(22, '', 'status 401\n')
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
      if (osOf(estate, replicaHost).freeDiskMb < FULL_BELOW_MB) return exit(22, '', 'status 500\n')
      const pushedDigest = `sha256:${createHash('sha256').update(`${repository}:${what}`).digest('hex')}`
      dtr.tags[`${repository}:${what}`] = {
        digest: pushedDigest,
        stores: [storeName(estate, dtr, replicaId)],
      }
      return exit(0, `digest ${pushedDigest}\n`)
    }
    case 'pull': {
      const image = Object.entries(dtr.tags).find(
        ([tag, entry]) => tag.startsWith(`${repository}:`) && entry.digest === what,
      )?.[1]
      return comes(estate, dtr, replicaId, image) ? exit(0, `digest ${what}\n`) : exit(22, '', 'status 404\n')
    }
    case 'find': {
      const image = dtr.tags[`${repository}:${what}`]
      return image?.digest === digest && comes(estate, dtr, replicaId, image)
        ? exit(0, `digest ${digest}\n`)
        : exit(3, 'absent\n')
    }
  }
  return exit(64)
}

/** DTR replicates metadata but not blobs, so a replica can only serve blobs that were written to its own store. */
function comes(
  estate: Estate,
  dtr: TwinDtr,
  replicaId: string,
  image: { readonly stores: readonly string[] } | undefined,
): boolean {
  return image?.stores.includes(storeName(estate, dtr, replicaId)) === true
}

function frontOf(estate: Estate): string | undefined {
  const dtr = twinDtr(estate)
  if (!dtr) return undefined
  const isHealthy = (id: string): boolean => {
    const entry = dtr.members[id]
    return entry !== undefined && pingOf(estate, entry.host, entry.httpsPort)?.code === 200
  }
  const ids = Object.keys(dtr.members)
  const hosts = ids.filter(isHealthy).map(id => dtr.members[id]?.host ?? '')
  const host = memberReached(estate, 'dtr_https', hosts)
  return ids.find(id => dtr.members[id]?.host === host && isHealthy(id))
}
