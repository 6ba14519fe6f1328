import { exit } from '../os/exit.ts'
import { parseScriptCall } from '../os/scriptCall.ts'
import { sha256Hex } from '../plan/canonical.ts'
import type { Exit } from '../plan/exit.ts'
import { normalizeHostName } from '../products/dtr/settings.ts'
import type { Simulation, Simulator } from '../simulator/simulation.ts'
import { listUpServers } from './balancer/simulator.ts'
import { daemonError, daemonUnreachable } from './docker/errors.ts'
import { isAdminLogin, connectionRefusedExit } from './dtr/api.ts'
import { dtrCanReachUcp } from './dtr/trust.ts'
import { findRunningBalancer, listBalancerHosts } from './state/balancer.ts'
import { isEngineUp, readEngineState, findSwarmOfHost } from './state/docker.ts'
import {
  simulateDtrHealthCheck,
  findRunningReplicaIdOnPort,
  getBlobStoreId,
  type SimulatedDtr,
  getSimulatedDtr,
} from './state/dtr.ts'
import { isStoreFull } from './state/registry.ts'
import { getStoredLicense, getSimulatedUcp, isUcpAdmin } from './state/ucp.ts'

/** Simulates the scripts of DTR's end-to-end test, which create a repository, push an image and pull it. */
export const acceptanceSimulator: Simulator = (line, host, simulation) => {
  const { name: scriptName, args = [] } = parseScriptCall(line) ?? {}
  const stdin = line.stdin ?? ''
  if (scriptName === 'runbook-acceptance-repository')
    return simulateCreateRepository(simulation, host, args, stdin)
  if (scriptName === 'runbook-acceptance-push')
    return { tookMs: 4_000, finish: laterSimulation => simulatePush(laterSimulation, host, args, stdin) }
  if (scriptName === 'runbook-acceptance-pull') return simulatePull(simulation, host, args, stdin)
  if (scriptName === 'runbook-acceptance-front') return simulatePullThroughBalancer(simulation, args, stdin)
  if (scriptName === 'runbook-acceptance-replica') return simulatePullAndPush(simulation, host, args, stdin)
  if (scriptName === 'runbook-acceptance-tag') return simulateTagLookup(simulation, host, args, stdin)
  return undefined
}

function simulateCreateRepository(
  simulation: Simulation,
  host: string,
  [port = '', namespace = '', name = '']: readonly string[],
  curlConfig: string,
): Exit {
  const dtr = getSimulatedDtr(simulation)
  const ping = simulateDtrHealthCheck(simulation, host, Number(port))
  if (!dtr || !ping) return connectionRefusedExit(Number(port))
  if (ping.code !== 200) return exit(22, '', `internal server error\n${ping.code}\n`)
  if (!isAdminLogin(simulation, curlConfig))
    return exit(22, '', '{"errors":[{"code":"NOT_AUTHENTICATED"}]}\n401\n')
  const fullName = `${namespace}/${name}`
  if (!dtr.repositories.includes(fullName)) dtr.repositories.push(fullName)
  return exit(0)
}

/**
 * Picks the DTR replica that would get a client's request: a replica that a load balancer considers up, or any healthy replica if
 * there is no load balancer.
 */
function findReplicaIdThatServesClients(simulation: Simulation, dtr: SimulatedDtr): string | undefined {
  const balancers = listBalancerHosts(simulation)
  const replicas = Object.entries(dtr.members)
  if (balancers.length === 0)
    return replicas.find(
      ([, { host, httpsPort }]) => simulateDtrHealthCheck(simulation, host, httpsPort)?.code === 200,
    )?.[0]
  for (const balancer of balancers.filter(host => findRunningBalancer(simulation, host))) {
    const upHosts = listUpServers(simulation, balancer, 'dtr_https')
    // NGINX has no health checks, but tries the next server if one refuses the connection (`proxy_next_upstream`).
    const [replicaId] =
      replicas.find(
        ([, { host, httpsPort }]) =>
          upHosts?.includes(host) ?? simulateDtrHealthCheck(simulation, host, httpsPort) !== undefined,
      ) ?? []
    if (replicaId !== undefined) return replicaId
  }
  return undefined
}

function simulatePush(
  simulation: Simulation,
  host: string,
  [registry = '', name = '', tag = '', user = '']: readonly string[],
  password: string,
): Exit {
  const dtr = getSimulatedDtr(simulation)
  const ucp = getSimulatedUcp(simulation)
  if (!isEngineUp(simulation, host)) return daemonUnreachable()
  const loginError = (reason: string): Exit => daemonError(`Get https://${registry}/v2/: ${reason}`)
  const replicaId = dtr && findReplicaIdThatServesClients(simulation, dtr)
  if (!dtr || !ucp || replicaId === undefined || normalizeHostName(dtr.externalHost) !== registry)
    return loginError('dial tcp: connect: connection refused')
  if (!simulation.hosts[host]?.files[`/etc/docker/certs.d/${registry}/ca.crt`])
    return loginError('x509: certificate signed by unknown authority')
  if (!isUcpAdmin(ucp, user, password)) return loginError('unauthorized: authentication required')
  const image = `${registry}/${name}:${tag}`
  const output = `Login Succeeded\nThe push refers to repository [${registry}/${name}]\n`
  if (!dtr.repositories.includes(name))
    return exit(1, output, `denied: requested access to the resource is denied\n`)
  const member = dtr.members[replicaId]
  if (getStoredLicense(findSwarmOfHost(simulation, member?.host ?? '')?.swarm) === undefined)
    return exit(1, output, 'Error: Status 402 trying to push repository: "DTR doesn\'t have a license"\n')
  if (dtr.readOnly === true) return exit(1, output, 'denied: the registry is read-only\n')
  if (isStoreFull(simulation, getBlobStoreId(simulation, dtr, replicaId)))
    return exit(1, output, 'received unexpected HTTP status: 500 Internal Server Error\n')
  const digest = `sha256:${sha256Hex(image)}`
  dtr.tags[`${name}:${tag}`] = { digest, stores: [getBlobStoreId(simulation, dtr, replicaId)] }
  return exit(0, `${output}${tag}: digest: ${digest} size: 525\n`)
}

function simulatePull(
  simulation: Simulation,
  host: string,
  [, port = '', name = '', ref = '']: readonly string[],
  curlConfig: string,
): Exit {
  const dtr = getSimulatedDtr(simulation)
  const id = findRunningReplicaIdOnPort(simulation, host, Number(port))
  const ping = simulateDtrHealthCheck(simulation, host, Number(port))
  if (!dtr || id === undefined || !ping) {
    const isReplicaDown = Object.keys(readEngineState(simulation, host).containers).some(name =>
      name.startsWith('dtr-nginx-'),
    )
    return isReplicaDown ? connectionRefusedExit(Number(port)) : exit(70, '', 'no replica is here\n')
  }
  if (ping.code !== 200 || !dtrCanReachUcp(simulation, host)) return exit(22, '', 'status 500\n')
  if (!isAdminLogin(simulation, curlConfig))
    return exit(22, '', '{"details":"incorrect username or password"}\n')
  const image = ref.startsWith('sha256:')
    ? Object.entries(dtr.tags).find(([tag, entry]) => tag.startsWith(`${name}:`) && entry.digest === ref)?.[1]
    : dtr.tags[`${name}:${ref}`]
  if (!image) return exit(0, 'absent\n')
  // DTR replicates tags but not image layers, so a replica that uses different storage reports the image as broken.
  if (!image.stores.includes(getBlobStoreId(simulation, dtr, id))) return exit(0, `broken ${image.digest}\n`)
  return exit(0, `digest ${image.digest} blobs 2\n`)
}

function simulatePullThroughBalancer(
  simulation: Simulation,
  [registry = '', , repository = '', ref = '', actions = '']: readonly string[],
  curlConfig: string,
): Exit {
  const dtr = getSimulatedDtr(simulation)
  const replicaId = (dtr && findReplicaIdThatServesClients(simulation, dtr)) ?? ''
  const replica = dtr?.members[replicaId]
  if (!replica) return exit(7, '', `curl: (7) Failed to connect to ${registry}\n`)
  const args = [registry, String(replica.httpsPort), repository, ref, actions]
  return simulatePullAndPush(simulation, replica.host, args, curlConfig)
}

function simulatePullAndPush(
  simulation: Simulation,
  host: string,
  args: readonly string[],
  curlConfig: string,
): Exit {
  const [, port, , , actions] = args
  const dtr = getSimulatedDtr(simulation)
  const replicaId = findRunningReplicaIdOnPort(simulation, host, Number(port)) ?? ''
  const pull = simulatePull(simulation, host, args, curlConfig)
  if (!dtr || actions === 'pull' || !pull.stdout.startsWith('digest')) return pull
  const isFull = isStoreFull(simulation, getBlobStoreId(simulation, dtr, replicaId))
  const statusIfWritable = isFull ? 500 : 201
  return { ...pull, stdout: `${pull.stdout}push ${dtr.readOnly === true ? 405 : statusIfWritable}\n` }
}

/** Simulates a tag lookup, which succeeds even on a replica that lacks the image's blobs. */
function simulateTagLookup(
  simulation: Simulation,
  host: string,
  args: readonly string[],
  curlConfig: string,
): Exit {
  const result = simulatePull(simulation, host, args, curlConfig)
  const digest = /sha256:[0-9a-f]+/.exec(result.stdout)?.[0]
  if (digest === undefined) return result
  const expectedDigest = args[4]
  if (expectedDigest === undefined) return exit(0, `digest ${digest}\n`)
  return exit(0, `digest ${digest}\n${expectedDigest === digest ? 'same' : 'other'}\n`)
}
