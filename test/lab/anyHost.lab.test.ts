import { connect } from 'node:net'
import { loadavg } from 'node:os'
import { afterAll, beforeAll, describe, expect, test } from 'vitest'
import { haproxyPaths } from '../../src/products/balancer/haproxyConfig.ts'
import { sleep, until } from './command.ts'
import { labDown } from './harness.ts'
import { whyNoLab } from './machine.ts'
import { stopAtFirstFailure } from './ordered.ts'
import { adminPassword, registryName } from './playbook.ts'
import { pullEverySecond, pushForPulls, tell, whileClientRuns } from './pulls.ts'
import { raiseExample, type Site } from './shipped.ts'
import { dtr } from './vendor.ts'

const reason = await whyNoLab()
if (reason !== undefined) console.warn(`skipped: this machine cannot carry a lab: ${reason}`)

const example = 'dtr-ha.yml'
const image = `${registryName}/admin/pulled`
const SERVED_WITHIN_SECONDS = 30
/** The client goes on for so long after the power cut. That outlasts the limit, and the 10 s for which a replica remembers a login. */
const WATCHED_SECONDS = 40
const END_FILE = '/tmp/client.end'

/** The shell lines of a client's try. Each push has a new manifest, and each pull fetches the image anew. */
const tries = {
  pull: `docker rmi -f ${image}:1 >/dev/null 2>&1; timeout 90 docker pull -q ${image}:1`,
  push: `tar -c -T /dev/null | docker import -m $began - ${image}:$began >/dev/null && timeout 90 docker push -q ${image}:$began`,
}

/** Tries until `END_FILE` exists, and prints for each try when it began and ended, and what failed. */
const buildClientScript = (attempt: string): string => `export DOCKER_CONFIG=/tmp/pulls; rm -f ${END_FILE}
until [ -e ${END_FILE} ]; do
  began=$(date +%s%3N)
  said=$({ ${attempt}; } 2>&1) && said= || said="failed: $said"
  echo $began $(date +%s%3N) $said
  sleep 1
done`

/** The seconds from the power cut until the first success after which no try fails; Infinity if there is none. */
function measureSecondsUntilServed(lines: readonly string[], cutMs: number): number {
  const served = lines
    .slice(lines.findLastIndex(line => line.includes('failed')) + 1)
    .map(line => line.split(' ').map(Number))
    .find(([beganMs = 0]) => beganMs >= cutMs)
  return ((served?.[1] ?? Infinity) - cutMs) / 1000
}

describe.skipIf(reason !== undefined)('any one manager or replica of dtr-ha.yml may fail', () => {
  let site: Site
  const table = [
    ['host', 'pull works after', 'push works after', 'failed tries', 'connections end after', 'load'],
  ]
  const holders: string[] = []
  const waits = new Map<string, number>()
  stopAtFirstFailure()

  /** Returns each server of the balancer with its state and its number of connections, such as 'd1 UP 3'. */
  const describeServers = (): Promise<string> =>
    site.lab
      .host('lb1')
      .must(
        `echo show stat | socat - ${haproxyPaths.socket} | awk -F, '/^..._https,[md]/ { printf "%s %s %s; ", $2, $18, $5 }'`,
      )

  /** Opens idle connections through the balancer, as of clients that wait for an answer. */
  function openConnections(port: number): { firstEndMs: number; close(): void } {
    const sockets = Array.from({ length: 9 }, () => connect(port, site.lab.host('lb1').address))
    const connections = { firstEndMs: Infinity, close: () => sockets.forEach(socket => socket.destroy()) }
    const noteEnd = (): void => {
      connections.firstEndMs = Math.min(connections.firstEndMs, Date.now())
    }
    for (const socket of sockets) socket.on('error', noteEnd).on('end', noteEnd).resume()
    return connections
  }

  /** Waits until `status` is content. An engine may leave a replica stopped after a power cut (see README.md): then `apply` starts it. */
  async function awaitWholeCluster(): Promise<void> {
    const isWhole = async () => ((await site.run(['status', example])).code === 0 ? true : undefined)
    await until('a healthy cluster', 180_000, isWhole, 10_000).catch(async () => {
      console.info(`the cluster did not heal by itself:\n${await site.done('apply', example, '--yes')}`)
    })
  }

  beforeAll(async () => {
    site = await raiseExample(example)
  })
  afterAll(async () => {
    console.info(table.map(row => `| ${row.join(' | ')} |`).join('\n'))
    await labDown()
    site.discard()
  })

  test('installs the cluster, whose image is private, and a second apply changes nothing', async () => {
    await site.done('apply', example, '--yes')
    expect(await site.done('apply', example, '--yes')).toMatch(/\b0 changes\b/)
    await pushForPulls(site.lab, 'w1')
    const client = site.lab.host('w1')
    expect((await client.exec(`DOCKER_CONFIG=/tmp/nobody docker pull ${image}:1`)).err).toMatch(
      /denied|unauthorized/,
    )
    const login = `DOCKER_CONFIG=/tmp/pulls docker login -u admin --password-stdin ${registryName}`
    const trust = await client.must(`cat /etc/docker/certs.d/${registryName}/ca.crt`)
    const folder = `/etc/docker/certs.d/${registryName}`
    await site.lab.host('w2').must(`mkdir -p ${folder} && cat >${folder}/ca.crt`, `${trust}\n`)
    await site.lab.host('w2').must(login, adminPassword)
  })

  const findReplica = (): Promise<string> =>
    site.lab.host('d1').must("docker ps --filter name=dtr-nginx- --format '{{.ID}} {{.Names}}'")

  test('moves the logins of a running registry from one manager to the balancer', async () => {
    const id = (await findReplica()).slice(-12)
    expect((await dtr(site.lab, 'd1', `reconfigure --existing-replica-id ${id}`)).code).toBe(0)
    await awaitWholeCluster()
    const planned = await site.done('plan', example)
    expect(planned).toMatch(
      /interrupts.*requests that reach a replica[^]*logins at UCP's load balancer \(ucp.lab:8443\)/,
    )
    const { pulls } = await pullEverySecond(site.lab, 'w1', () => site.done('apply', example, '--yes'))
    console.info(planned, tell('the logins moved', pulls))
    expect(await site.done('apply', example, '--yes')).toMatch(/\b0 changes\b/)
  })

  test('starts a stopped balancer, and restarts no replica for it', async () => {
    const before = await findReplica()
    await site.lab.host('lb1').must('systemctl stop haproxy')
    // A replica remembers a login for 10 s.
    await sleep(11_000)
    console.info(await site.done('apply', example, '--yes'))
    expect(await findReplica()).toBe(before)
  })

  test.for(['d1', 'd2', 'd3', 'm1', 'm2', 'm3'])('%s loses power, and comes back', async name => {
    const { lab } = site
    const host = lab.host(name)
    let [cutMs, endedMs, load] = [0, 0, 0]
    let servers = ''
    const cutPower = async (): Promise<void> => {
      await sleep(5000)
      const connections = openConnections(name.startsWith('m') ? 8443 : 443)
      await sleep(1000)
      servers = await describeServers()
      cutMs = Date.now()
      // The cable goes first. The kernel would close the connections of killed processes, which a host without power does not.
      await host.cable('out')
      await host.kill()
      await sleep(WATCHED_SECONDS * 1000)
      endedMs = connections.firstEndMs
      load = loadavg()[0] ?? 0
      connections.close()
    }
    let pulls: readonly string[] = []
    const pushes = await whileClientRuns(
      lab.host('w2'),
      buildClientScript(tries.push),
      END_FILE,
      async () => {
        pulls = await whileClientRuns(lab.host('w1'), buildClientScript(tries.pull), END_FILE, cutPower)
      },
    )
    const seconds = [pulls, pushes].map(lines => measureSecondsUntilServed(lines, cutMs))
    // With storage of `kind: path`, the balancer gives all connections of this machine to one replica.
    const heldConnections = Number(new RegExp(`${name} UP (\\d+)`).exec(servers)?.[1]) >= 3
    if (heldConnections) holders.push(name)
    const endedSeconds = heldConnections ? (endedMs - cutMs) / 1000 : 0
    const failures = [...pulls, ...pushes].filter(line => line.includes('failed'))
    table.push([
      name,
      ...seconds.map(value => `${value.toFixed(1)} s`),
      `${String(failures.length)} of ${String(pulls.length + pushes.length)}`,
      heldConnections ? `${endedSeconds.toFixed(1)} s` : 'it had none',
      load.toFixed(1),
    ])
    console.info([table.at(-1)?.join(' | '), ...failures].join('\n'))
    waits.set(name, Math.max(...seconds, endedSeconds))
    await host.start()
    await awaitWholeCluster()
  })

  test('clients were served again within 30 s each time', () => {
    expect([...waits].filter(([, seconds]) => seconds >= SERVED_WITHIN_SECONDS)).toEqual([])
    expect(holders.join(' ')).toMatch(/^d\d .*m1 m2 m3$/)
  })
})
