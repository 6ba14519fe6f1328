import { createHash } from 'node:crypto'
import type { Exit } from '../../plan/fact.ts'
import type { Estate, CommandModel } from '../../twin/estate.ts'
import { isEngineUp, peekEngine, findSwarmOfHost } from '../docker/estate.ts'
import { isAdminLogin, connectionRefusedExit } from '../dtr/modelApi.ts'
import { reachesUcp } from '../dtr/modelTrust.ts'
import { normalizeHostName } from '../dtr/settings.ts'
import { simulatePing, findReplicaOnPort, getBlobStoreId, type TwinDtr, twinDtr } from '../dtr/state.ts'
import { listUpServers } from '../loadBalancer/model.ts'
import { findRunningBalancer, getSimulatedBalancer } from '../loadBalancer/state.ts'
import { exit } from '../os/model.ts'
import { getStoredLicense, getSimulatedUcp } from '../ucp/estate.ts'
import { daemonError, daemonUnreachable } from '../docker/modelErrors.ts'

/** Simulates the acceptance scripts: creating the repository, pushing and pulling. */
export const acceptanceModel: CommandModel = (line, host, estate) => {
  const [program, flag, , scriptName = '', ...args] = line.argv
  if (program !== 'sh' || flag !== '-c') return undefined
  const stdin = line.stdin ?? ''
  if (scriptName === 'runbook-acceptance-repository')
    return simulateCreateRepository(estate, host, args, stdin)
  if (scriptName === 'runbook-acceptance-push')
    return { tookMs: 4_000, finish: laterEstate => simulatePush(laterEstate, host, args, stdin) }
  if (scriptName === 'runbook-acceptance-pull') return simulatePull(estate, host, args, stdin)
  if (scriptName === 'runbook-acceptance-front') return simulatePullThroughBalancer(estate, args, stdin)
  if (scriptName === 'runbook-acceptance-tag') return simulateTagLookup(estate, host, args, stdin)
  return undefined
}

function simulateCreateRepository(
  estate: Estate,
  host: string,
  [port = '', namespace = '', name = '']: readonly string[],
  curlConfig: string,
): Exit {
  const dtr = twinDtr(estate)
  const ping = simulatePing(estate, host, Number(port))
  if (!dtr || !ping) return connectionRefusedExit(Number(port))
  if (ping.code !== 200) return exit(22, '', `internal server error\n${ping.code}\n`)
  if (!isAdminLogin(estate, curlConfig)) return exit(22, '', '{"errors":[{"code":"UNAUTHORIZED"}]}\n401\n')
  const fullName = `${namespace}/${name}`
  if (!dtr.repositories.includes(fullName)) dtr.repositories.push(fullName)
  return exit(0)
}

/** Returns a replica that a load balancer reports as up, or any healthy replica if no load balancer exists. */
function findServingReplicaId(estate: Estate, dtr: TwinDtr): string | undefined {
  const balancers = Object.keys(estate.hosts).filter(host => getSimulatedBalancer(estate, host) !== undefined)
  const replicas = Object.entries(dtr.members)
  if (balancers.length === 0)
    return replicas.find(
      ([, { host, httpsPort }]) => simulatePing(estate, host, httpsPort)?.code === 200,
    )?.[0]
  for (const balancer of balancers.filter(host => findRunningBalancer(estate, host))) {
    const upHosts = listUpServers(estate, balancer, 'dtr_https')
    const [replicaId] = replicas.find(([, { host }]) => upHosts?.includes(host) ?? true) ?? []
    if (replicaId !== undefined) return replicaId
  }
  return undefined
}

function simulatePush(
  estate: Estate,
  host: string,
  [registry = '', name = '', tag = '', user = '']: readonly string[],
  password: string,
): Exit {
  const dtr = twinDtr(estate)
  const ucp = getSimulatedUcp(estate)
  if (!isEngineUp(estate, host)) return daemonUnreachable()
  const loginError = (reason: string): Exit => daemonError(`Get https://${registry}/v2/: ${reason}`)
  const replicaId = dtr && findServingReplicaId(estate, dtr)
  if (!dtr || !ucp || replicaId === undefined || normalizeHostName(dtr.externalHost) !== registry)
    return loginError('dial tcp: connect: connection refused')
  if (!estate.hosts[host]?.files[`/etc/docker/certs.d/${registry}/ca.crt`])
    return loginError('x509: certificate signed by unknown authority')
  const passwordSha256 = createHash('sha256').update(password).digest('hex')
  if (user !== ucp.adminUsername || passwordSha256 !== ucp.adminPasswordSha256)
    return loginError('unauthorized: authentication required')
  const image = `${registry}/${name}:${tag}`
  const output = `Login Succeeded\nThe push refers to repository [${registry}/${name}]\n`
  if (!dtr.repositories.includes(name))
    return exit(1, output, `denied: requested access to the resource is denied\n`)
  const member = dtr.members[replicaId]
  if (getStoredLicense(findSwarmOfHost(estate, member?.host ?? '')?.swarm) === undefined)
    return exit(1, output, 'Error: Status 402 trying to push repository: "DTR doesn\'t have a license"\n')
  if (dtr.readOnly === true) return exit(1, output, 'denied: the registry is read-only\n')
  const digest = `sha256:${createHash('sha256').update(image).digest('hex')}`
  dtr.tags[`${name}:${tag}`] = { digest, stores: [getBlobStoreId(estate, dtr, replicaId)] }
  return exit(0, `${output}${tag}: digest: ${digest} size: 525\n`)
}

function simulatePull(
  estate: Estate,
  host: string,
  [, port = '', name = '', ref = '']: readonly string[],
  curlConfig: string,
): Exit {
  const dtr = twinDtr(estate)
  const id = findReplicaOnPort(estate, host, Number(port))
  const ping = simulatePing(estate, host, Number(port))
  if (!dtr || id === undefined || !ping) {
    const isReplicaDown = Object.keys(peekEngine(estate, host).containers).some(name =>
      name.startsWith('dtr-nginx-'),
    )
    return isReplicaDown ? connectionRefusedExit(Number(port)) : exit(70, '', 'no replica is here\n')
  }
  if (ping.code !== 200 || !reachesUcp(estate)) return exit(22, '', 'status 500\n')
  if (!isAdminLogin(estate, curlConfig)) return exit(22, '', '{"details":"incorrect username or password"}\n')
  const image = ref.startsWith('sha256:')
    ? Object.entries(dtr.tags).find(([tag, entry]) => tag.startsWith(`${name}:`) && entry.digest === ref)?.[1]
    : dtr.tags[`${name}:${ref}`]
  if (!image) return exit(0, 'absent\n')
  // Metadata is replicated but blobs are not, so a replica on different storage has the tag without its data.
  if (!image.stores.includes(getBlobStoreId(estate, dtr, id))) return exit(0, `broken ${image.digest}\n`)
  return exit(0, `digest ${image.digest} blobs 2\n`)
}

function simulatePullThroughBalancer(
  estate: Estate,
  [registry = '', , repository = '', ref = '', actions]: readonly string[],
  curlConfig: string,
): Exit {
  const dtr = twinDtr(estate)
  const replica = dtr?.members[findServingReplicaId(estate, dtr) ?? '']
  if (!replica) return exit(7, '', `curl: (7) Failed to connect to ${registry}\n`)
  const pullArgs = [registry, String(replica.httpsPort), repository, ref]
  const pull = simulatePull(estate, replica.host, pullArgs, curlConfig)
  if (actions === 'pull' || !pull.stdout.startsWith('digest')) return pull
  return { ...pull, stdout: `${pull.stdout}push ${dtr.readOnly === true ? 405 : 201}\n` }
}

/** Simulates a tag lookup, which succeeds even on a replica that lacks the image's blobs. */
function simulateTagLookup(estate: Estate, host: string, args: readonly string[], curlConfig: string): Exit {
  const result = simulatePull(estate, host, args, curlConfig)
  const digest = /sha256:[0-9a-f]+/.exec(result.stdout)?.[0]
  if (digest === undefined) return result
  const expectedDigest = args[4]
  if (expectedDigest === undefined) return exit(0, `digest ${digest}\n`)
  return exit(0, `digest ${digest}\n${expectedDigest === digest ? 'same' : 'other'}\n`)
}
