import { get } from 'node:http'
import { json } from 'node:stream/consumers'
import { afterAll, beforeAll, describe, expect, test } from 'vitest'
import { changeArchive, offerFromDebian } from './archive.ts'
import { sleep } from './command.ts'
import { labDown, type LabHost } from './harness.ts'
import { offerLaterEngine } from './laterEngine.ts'
import { subnet } from './layout.ts'
import { whyNoLab } from './machine.ts'
import { stopAtFirstFailure } from './ordered.ts'
import { RegistryClient } from './registryClient.ts'
import { offerImageScript, registryImage } from './registryImage.ts'
import { rootFileSystem } from './root.ts'
import { raiseExample, type Site } from './shipped.ts'

const reason = await whyNoLab()
if (reason !== undefined) console.warn(`skipped: this machine cannot carry a lab: ${reason}`)

const MANAGERS = ['r1', 'r2', 'r3']
const BALANCERS = ['lb1', 'lb2']
/** When the leader's own engine restarts, the others elect a new one after 10 to 20 s. */
const ELECTION_SECONDS = 30

/** True if the manager names a leader that it can reach. */
function seesLeader(manager: LabHost): Promise<boolean> {
  return new Promise(resolve => {
    const options = { socketPath: manager.dockerSocket(), path: '/nodes', signal: AbortSignal.timeout(3000) }
    get(options, response => {
      resolve(
        json(response).then(
          nodes => JSON.stringify(nodes).includes('"Leader":true'),
          () => false,
        ),
      )
    }).on('error', () => resolve(false))
  })
}

/** The registry runs in containers on the three managers of a swarm, so a client feels each engine. */
describe.skipIf(reason !== undefined)('custom steps on a swarm behind two balancers', () => {
  let site: Site
  let client: RegistryClient
  let managers: readonly LabHost[]
  stopAtFirstFailure()
  beforeAll(async () => {
    site = await raiseExample('registry-ha.yml', { quick: true, release: 'bookworm' })
    managers = MANAGERS.map(name => site.lab.host(name))
    const root = await rootFileSystem(site.lab.layout, 'bookworm', () => undefined)
    await offerFromDebian(managers, root, ['ufw'])
    await offerLaterEngine(managers)
    for (const manager of managers) {
      await changeArchive(manager, 'dpkg-deb -x docker-registry_*.deb /tmp/package')
      await manager.must(offerImageScript('/tmp/package'))
    }
    site.set('registry.image', registryImage)
    site.set('docker', { version: '20.10' })
    site.set('swarm', { managers: MANAGERS, defaultAddrPool: ['10.20.0.0/16'] })
    await site.done('apply', site.file, '--yes')
    client = new RegistryClient(site, 5)
  })
  afterAll(async () => {
    await labDown()
    site.discard()
    console.info(client.table())
  })

  const onManagers = (line: string): Promise<readonly string[]> =>
    Promise.all(managers.map(manager => manager.must(line)))

  async function plan(...steps: readonly object[]): Promise<string> {
    site.set('steps', steps)
    const text = await site.done('plan', site.file)
    console.info(text.slice(0, text.indexOf('\n\n')))
    return text.replaceAll(/\s+/g, ' ')
  }

  /** Lists by systemd's journal when engines went down (-1) and came back (1). */
  async function listEngineChanges(sinceMs: number): Promise<readonly number[]> {
    const since = Math.floor(sinceMs / 1000)
    const journals = await onManagers(`journalctl -q -u docker -t systemd -o short-unix --since @${since}`)
    return journals
      .flatMap(journal => [...journal.matchAll(/^(\S+) .*: (Stopping|Started) docker/gm)])
      .sort(([, one], [, other]) => Number(one) - Number(other))
      .map(([, , verb]) => (verb === 'Started' ? 1 : -1))
  }

  /** Applies the playbook while a client works. No two engines are down at once, and the swarm is never long without a leader. */
  async function apply(name: string, exitCode = 0) {
    const began = Date.now()
    const watch = { isOver: false, ledAt: began, longestMs: 0 }
    const watching = managers.map(async manager => {
      while (!watch.isOver) {
        const isLed = await seesLeader(manager)
        watch.longestMs = Math.max(watch.longestMs, Date.now() - watch.ledAt)
        if (isLed) watch.ledAt = Date.now()
        await sleep(500)
      }
    })
    let output = ''
    const { pulls } = await client
      .during(name, async () => {
        const { code, out, err } = await site.run(['apply', site.file, '--yes'], { limitMs: 900_000 })
        output = out + err
        expect(code, output.slice(-4000)).toBe(exitCode)
      })
      .finally(() => (watch.isOver = true))
    await Promise.all(watching)
    const changes = await listEngineChanges(began)
    console.info(`${name}: at most ${(watch.longestMs / 1000).toFixed(1)} s without a leader`)
    expect(changes.join()).not.toContain('-1,-1')
    expect(watch.longestMs / 1000).toBeLessThan(ELECTION_SECONDS)
    expect(pulls.longestGapSeconds).toBeLessThan(15)
    return { output, stops: changes.filter(change => change < 0).length }
  }

  const restart = (unit: string, cause: string, hosts = MANAGERS) => ({
    name: `Restart ${unit}`,
    hosts,
    service: { name: unit, state: 'restarted' },
    onChange: [cause],
  })
  const configureEngines = (settings: object) => [
    {
      name: 'Settings',
      hosts: MANAGERS,
      file: {
        path: '/etc/docker/daemon.json',
        content: JSON.stringify({ 'storage-driver': 'overlay2', ...settings }),
      },
    },
    restart('docker', 'Settings'),
  ]
  const BOTH_GROUPS = /interrupts: [^()]*\([^()]*\): the swarm managers, one at a time; the registry hosts/

  test('a new daemon.json, and a restart of the balancers', async () => {
    const note = { name: 'Note', hosts: BALANCERS, file: { path: '/etc/haproxy/note', content: 'new' } }
    const text = await plan(
      ...configureEngines({ 'log-driver': 'local' }),
      note,
      restart('haproxy', 'Note', BALANCERS),
    )
    expect(text).toMatch(BOTH_GROUPS)
    expect(text).toContain('the load balancers, one at a time')
    expect(text).toContain('during the run only 2 of 3 members up')
    expect((await apply('daemon.json')).stops).toBe(3)
    expect(await onManagers("docker info -f '{{.LoggingDriver}}'")).toEqual(['local', 'local', 'local'])
  })

  test("an upgrade of the engine's package", async () => {
    const patch = { name: 'Patch', hosts: MANAGERS, package: { upgrade: 'all' } }
    expect(await plan(patch)).toContain("'upgrade' leaves out docker.io 20.10.25")
    // Debian's package leaves the old engine running.
    const engine = { name: 'Engine', hosts: MANAGERS, package: { names: ['docker.io'], state: 'latest' } }
    expect(await plan(engine, restart('docker', 'Engine'))).toMatch(BOTH_GROUPS)
    await apply('engine upgrade')
    const versions = await onManagers("docker version -f '{{.Server.Version}}'")
    expect(versions).toEqual(MANAGERS.map(() => '20.10.25+dfsg1'))
  })

  test("the library's hardening, with the ports that the plan names", async () => {
    const hardening = { uses: 'library/hardening.steps.yml', hosts: MANAGERS }
    const warned = await plan(hardening)
    expect(warned).toContain('blocks 2377/tcp, 7946/tcp, 4789/udp, 7946/udp, which cuts off the swarm')
    expect(warned).toContain('which cuts off the load balancers')
    const ports = [...warned.matchAll(/firewall: \{ ports: \[([^\]]+)\]/g)].flatMap(([, list = '']) =>
      list.split(', '),
    )
    const steps = [
      { name: 'Firewall package', hosts: MANAGERS, package: { names: ['ufw'] } },
      {
        name: 'Cluster',
        hosts: MANAGERS,
        firewall: { backend: 'ufw', ports, from: subnet(site.lab.layout) },
      },
      hardening,
    ]
    // Only a restart shows whether the managers can still connect.
    expect(await plan(...steps, ...configureEngines({}))).not.toContain('RB1230')
    expect((await apply('hardening')).stops).toBe(3)
    expect(await onManagers('ufw status | head -n 1')).toEqual(MANAGERS.map(() => 'Status: active'))
    await onManagers("/usr/sbin/sshd -T | grep -x 'passwordauthentication no'")
  })

  test('a service that dies a second after its start stops the run at the first host', async () => {
    const unit = `[Service]
ExecStart=/bin/sh -c 'sleep 1; echo "app.conf: workers is no number"; exit 1'
Restart=always
[Install]
WantedBy=multi-user.target`
    const file = { path: '/etc/systemd/system/app.service', content: unit }
    const steps = [{ name: 'Unit', file }, restart('app', 'Unit')]
    await plan({ name: 'Release', hosts: MANAGERS, atOnce: 1, steps })
    expect((await apply('bad service', 15)).output).toContain('workers is no number')
    expect(await onManagers(`ls ${file.path} 2>/dev/null | wc -l`)).toEqual(['1', '0', '0'])
    await onManagers('systemctl disable --now app || true')
  })

  test('a bad setting for the engine stops at the first manager, and the right one mends it', async () => {
    await plan(...configureEngines({ 'live-restore': true }))
    const { output, stops } = await apply('bad daemon.json', 15)
    expect(output).toContain('incompatible with swarm mode')
    expect(stops).toBe(1)
    const [settings] = configureEngines({})
    await plan({ ...settings, before: 'docker' })
    await apply('mended daemon.json')
    await site.done('status', site.file)
    expect(await client.findLost()).toEqual([])
  })
})
