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
function findServingReplica(estate: Estate, dtr: TwinDtr): string | undefined {
  const balancers = Object.keys(estate.hosts).filter(host => getSimulatedBalancer(estate, host) !== undefined)
  if (balancers.length === 0) {
    return Object.keys(dtr.members).find(id => {
      const replica = dtr.members[id]
      return replica !== undefined && simulatePing(estate, replica.host, replica.httpsPort)?.code === 200
    })
  }
  for (const balancer of balancers) {
    if (!findRunningBalancer(estate, balancer)) continue
    const upHosts =
      listUpServers(estate, balancer, 'dtr_https') ?? Object.values(dtr.members).map(member => member.host)
    const id = Object.keys(dtr.members).find(key => upHosts.includes(dtr.members[key]?.host ?? ''))
    if (id !== undefined) return id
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
  if (!isEngineUp(estate, host))
    return exit(
      1,
      '',
      'Cannot connect to the Docker daemon at unix:///var/run/docker.sock. Is the docker daemon running?\n',
    )
  const front = dtr && findServingReplica(estate, dtr)
  if (!dtr || !ucp || front === undefined || normalizeHostName(dtr.externalHost) !== registry) {
    return exit(
      1,
      '',
      `Error response from daemon: Get https://${registry}/v2/: dial tcp: connect: connection refused\n`,
    )
  }
  if (!estate.hosts[host]?.files[`/etc/docker/certs.d/${registry}/ca.crt`]) {
    return exit(
      1,
      '',
      `Error response from daemon: Get https://${registry}/v2/: x509: certificate signed by unknown authority\n`,
    )
  }
  if (
    user !== ucp.adminUsername ||
    createHash('sha256').update(password).digest('hex') !== ucp.adminPasswordSha256
  ) {
    return exit(
      1,
      '',
      `Error response from daemon: Get https://${registry}/v2/: unauthorized: authentication required\n`,
    )
  }
  const image = `${registry}/${name}:${tag}`
  const output = `Login Succeeded\nThe push refers to repository [${registry}/${name}]\n`
  if (!dtr.repositories.includes(name))
    return exit(1, output, `denied: requested access to the resource is denied\n`)
  const member = Object.values(estate.hosts).length > 0 ? dtr.members[front] : undefined
  if (getStoredLicense(findSwarmOfHost(estate, member?.host ?? '')?.swarm) === undefined) {
    return exit(1, output, 'Error: Status 402 trying to push repository: "DTR doesn\'t have a license"\n')
  }
  if (dtr.readOnly === true) return exit(1, output, 'denied: the registry is read-only\n')
  const digest = `sha256:${createHash('sha256').update(image).digest('hex')}`
  dtr.tags[`${name}:${tag}`] = { digest, stores: [getBlobStoreId(estate, dtr, front)] }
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
    const down = Object.keys(peekEngine(estate, host).containers).some(name => name.startsWith('dtr-nginx-'))
    return down ? connectionRefusedExit(Number(port)) : exit(70, '', 'no replica is here\n')
  }
  if (ping.code !== 200 || !reachesUcp(estate)) return exit(22, '', 'status 500\n')
  if (!isAdminLogin(estate, curlConfig)) return exit(22, '', '{"details":"incorrect username or password"}\n')
  const found = ref.startsWith('sha256:')
    ? Object.entries(dtr.tags).find(([tag, one]) => tag.startsWith(`${name}:`) && one.digest === ref)?.[1]
    : dtr.tags[`${name}:${ref}`]
  if (!found) return exit(0, 'absent\n')
  // Metadata is replicated but blobs are not, so a replica on different storage has the tag without its data.
  if (!found.stores.includes(getBlobStoreId(estate, dtr, id))) return exit(0, `broken ${found.digest}\n`)
  return exit(0, `digest ${found.digest} blobs 2\n`)
}

function simulatePullThroughBalancer(
  estate: Estate,
  [registry = '', , repository = '', ref = '', actions]: readonly string[],
  curlConfig: string,
): Exit {
  const dtr = twinDtr(estate)
  const replica = dtr?.members[findServingReplica(estate, dtr) ?? '']
  if (!replica) return exit(7, '', `curl: (7) Failed to connect to ${registry}\n`)
  const pull = simulatePull(
    estate,
    replica.host,
    [registry, String(replica.httpsPort), repository, ref],
    curlConfig,
  )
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
