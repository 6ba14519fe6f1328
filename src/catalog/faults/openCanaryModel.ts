import { createHash } from 'node:crypto'
import type { Exit } from '../../plan/fact.ts'
import type { Estate, Pending } from '../../twin/estate.ts'
import { exit } from '../os/model.ts'
import { paths } from '../registry/paths.ts'
import { answerOf, runningOn, storeName } from '../registry/state.ts'
import { keepStore, storeOf } from '../storage/state.ts'
import { GIVES_UP_MS, memberReached, TAKES_MS } from './clientWay.ts'

/** Simulates `openCanaryScript` (same arguments) against the open registry behind its load balancer. */
export function openCanary(
  estate: Estate,
  host: string,
  args: readonly string[],
  config: string,
): Exit | Pending {
  if (estate.hosts[host]?.up !== true) return exit(7)
  return {
    tookMs: frontOf(estate) === undefined ? GIVES_UP_MS : TAKES_MS,
    finish: now => answer(now, args, config),
  }
}

/** The simulated store holds each image as a file named `REPOSITORY:TAG` that contains the digest. */
function answer(
  estate: Estate,
  [verb = '', registry = '', repository = '', target = '', digest = '']: readonly string[],
  config: string,
): Exit {
  if (verb === 'prepare') return exit(0)
  const member = frontOf(estate)
  if (member === undefined) return exit(7, '', `curl: (7) Failed to connect to ${registry}\n`)
  const registryConfig = runningOn(estate, member)?.[paths.config] ?? ''
  if (registryConfig.includes('\nauth:\n') && !config.startsWith('user = '))
    return exit(22, '', 'status 401\n')
  const name = storeName(estate, member, registryConfig)
  const store = storeOf(estate, name)
  const markerTag = `${repository.split('/')[0] ?? ''}/${target}:made`
  const push = (tag: string): Exit => {
    if (registryConfig.includes('readonly: { enabled: true }')) return exit(22, '', 'status 405\n')
    const pushedDigest = `sha256:${createHash('sha256').update(tag).digest('hex')}`
    keepStore(estate, name, { ...store, files: { ...store.files, [tag]: pushedDigest } })
    return exit(0, `digest ${pushedDigest}\n`)
  }
  const reportPresence = (exists: boolean): Exit =>
    exists ? exit(0, `digest ${digest || target}\n`) : exit(3, 'absent\n')
  switch (verb) {
    case 'push':
      return push(`${repository}:${target}`)
    case 'make':
      return push(markerTag)
    case 'have':
      return reportPresence(store.files[markerTag] !== undefined)
    case 'find':
      return reportPresence(store.files[`${repository}:${target}`] === digest)
    case 'pull':
      return Object.values(store.files).includes(target)
        ? exit(0, `digest ${target}\n`)
        : exit(22, '', 'status 404\n')
  }
  return exit(64)
}

function frontOf(estate: Estate): string | undefined {
  const isHealthy = (host: string): boolean => {
    const port = /^ {2}addr: ':(\d+)'$/m.exec(runningOn(estate, host)?.[paths.config] ?? '')?.[1]
    return port !== undefined && [200, 401].includes(answerOf(estate, host, Number(port)))
  }
  return memberReached(estate, 'registry', Object.keys(estate.hosts).filter(isHealthy))
}
