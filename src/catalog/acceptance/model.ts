import { createHash } from 'node:crypto'
import type { Exit } from '../../plan/fact.ts'
import type { Estate, Model } from '../../twin/estate.ts'
import { engineIsUp, peekEngine, swarmOf } from '../docker/estate.ts'
import { isAdmin, nobodyListens } from '../dtr/modelApi.ts'
import { reachesUcp } from '../dtr/modelTrust.ts'
import { plainName } from '../dtr/settings.ts'
import { pingOf, replicaOn, storeName, type TwinDtr, twinDtr } from '../dtr/state.ts'
import { serversOf, serverState } from '../loadBalancer/model.ts'
import { peekBalancer } from '../loadBalancer/state.ts'
import { exit } from '../os/model.ts'
import { osOf } from '../os/bareHost.ts'
import { licenseIn, twinUcp } from '../ucp/estate.ts'

/** Simulates the acceptance scripts: creating the repository, pushing and pulling. */
export const model: Model = (line, host, estate) => {
  const [program, flag, , scriptName = '', ...args] = line.argv
  if (program !== 'sh' || flag !== '-c') return undefined
  const stdin = line.stdin ?? ''
  if (scriptName === 'runbook-acceptance-repository') return repository(estate, host, args, stdin)
  if (scriptName === 'runbook-acceptance-push')
    return { tookMs: 4_000, finish: now => push(now, host, args, stdin) }
  if (scriptName === 'runbook-acceptance-pull') return pull(estate, host, args, stdin)
  if (scriptName === 'runbook-acceptance-front') return pullThroughFront(estate, args, stdin)
  if (scriptName === 'runbook-acceptance-tag') return tagSeen(estate, host, args, stdin)
  return undefined
}

function repository(
  estate: Estate,
  host: string,
  [port = '', namespace = '', name = '']: readonly string[],
  config: string,
): Exit {
  const dtr = twinDtr(estate)
  const ping = pingOf(estate, host, Number(port))
  if (!dtr || !ping) return nobodyListens(Number(port))
  if (ping.code !== 200) return exit(22, '', `internal server error\n${ping.code}\n`)
  if (!isAdmin(estate, config)) return exit(22, '', '{"errors":[{"code":"UNAUTHORIZED"}]}\n401\n')
  const full = `${namespace}/${name}`
  if (!dtr.repositories.includes(full)) dtr.repositories.push(full)
  return exit(0)
}

/** Returns a replica that a load balancer has up, or any healthy replica if no load balancer exists. */
function frontOf(estate: Estate, dtr: TwinDtr): string | undefined {
  const balancers = Object.keys(estate.hosts).filter(host => peekBalancer(estate, host) !== undefined)
  if (balancers.length === 0) {
    return Object.keys(dtr.members).find(id => {
      const one = dtr.members[id]
      return one !== undefined && pingOf(estate, one.host, one.httpsPort)?.code === 200
    })
  }
  for (const lb of balancers) {
    const found = peekBalancer(estate, lb)
    if (!found || estate.hosts[lb]?.up !== true || osOf(estate, lb).services[found.kind]?.active !== true)
      continue
    const up =
      found.kind === 'haproxy'
        ? (serversOf(found.config)['dtr_https'] ?? [])
            .filter(server => serverState(estate, lb, 'dtr_https', server) === 'UP')
            .map(server => server.host)
        : Object.values(dtr.members).map(member => member.host)
    const id = Object.keys(dtr.members).find(key => up.includes(dtr.members[key]?.host ?? ''))
    if (id !== undefined) return id
  }
  return undefined
}

function push(
  estate: Estate,
  host: string,
  [registry = '', name = '', tag = '', user = '']: readonly string[],
  password: string,
): Exit {
  const dtr = twinDtr(estate)
  const ucp = twinUcp(estate)
  if (!engineIsUp(estate, host))
    return exit(
      1,
      '',
      'Cannot connect to the Docker daemon at unix:///var/run/docker.sock. Is the docker daemon running?\n',
    )
  const front = dtr && frontOf(estate, dtr)
  if (!dtr || !ucp || front === undefined || plainName(dtr.externalHost) !== registry) {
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
  if (licenseIn(swarmOf(estate, member?.host ?? '')?.swarm) === undefined) {
    return exit(1, output, 'Error: Status 402 trying to push repository: "DTR doesn\'t have a license"\n')
  }
  if (dtr.readOnly === true) return exit(1, output, 'denied: the registry is read-only\n')
  const digest = `sha256:${createHash('sha256').update(image).digest('hex')}`
  dtr.tags[`${name}:${tag}`] = { digest, stores: [storeName(estate, dtr, front)] }
  return exit(0, `${output}${tag}: digest: ${digest} size: 525\n`)
}

function pull(
  estate: Estate,
  host: string,
  [, port = '', name = '', ref = '']: readonly string[],
  config: string,
): Exit {
  const dtr = twinDtr(estate)
  const id = replicaOn(estate, host, Number(port))
  const ping = pingOf(estate, host, Number(port))
  if (!dtr || id === undefined || !ping) {
    const down = Object.keys(peekEngine(estate, host).containers).some(name => name.startsWith('dtr-nginx-'))
    return down ? nobodyListens(Number(port)) : exit(70, '', 'no replica is here\n')
  }
  if (ping.code !== 200 || !reachesUcp(estate)) return exit(22, '', 'status 500\n')
  if (!isAdmin(estate, config)) return exit(22, '', '{"details":"incorrect username or password"}\n')
  const found = ref.startsWith('sha256:')
    ? Object.entries(dtr.tags).find(([tag, one]) => tag.startsWith(`${name}:`) && one.digest === ref)?.[1]
    : dtr.tags[`${name}:${ref}`]
  if (!found) return exit(0, 'absent\n')
  // Metadata is replicated but blobs are not, so a replica on different storage has the tag without its data.
  if (!found.stores.includes(storeName(estate, dtr, id))) return exit(0, `broken ${found.digest}\n`)
  return exit(0, `digest ${found.digest} blobs 2\n`)
}

function pullThroughFront(
  estate: Estate,
  [registry = '', , ...image]: readonly string[],
  config: string,
): Exit {
  const dtr = twinDtr(estate)
  const replica = dtr?.members[frontOf(estate, dtr) ?? '']
  if (!replica) return exit(7, '', `curl: (7) Failed to connect to ${registry}\n`)
  return pull(estate, replica.host, [registry, String(replica.httpsPort), ...image], config)
}

/** Simulates a tag lookup, which succeeds even on a replica that lacks the image's blobs. */
function tagSeen(estate: Estate, host: string, args: readonly string[], config: string): Exit {
  const result = pull(estate, host, args, config)
  const digest = /sha256:[0-9a-f]+/.exec(result.stdout)?.[0]
  if (digest === undefined) return result
  const comparison = args[4] === undefined ? '' : args[4] === digest ? 'same\n' : 'other\n'
  return exit(0, `digest ${digest}\n${comparison}`)
}
