import { execFile } from 'node:child_process'
import { once } from 'node:events'
import { readFileSync, writeFileSync } from 'node:fs'
import { createServer } from 'node:http'
import type { AddressInfo } from 'node:net'
import { join } from 'node:path'
import { promisify } from 'node:util'
import { beforeAll, describe, expect, it, onTestFinished } from 'vitest'
import { exits } from '../../../src/adapters/terminal/exit.ts'
import { createBareHost, getOsState } from '../../../src/os/bareHost.ts'
import { requireStringArg } from '../../../src/os/text.ts'
import type { Plan } from '../../../src/plan/step.ts'
import type { SimulationOptions } from '../../support/simulatedCluster.ts'
import {
  editFile,
  editPlaybook,
  type Operated,
  operate,
  operateOnce,
  rewritePlaybook,
  succeed,
} from './operated.ts'
import { wrapSessions } from './wrapSessions.ts'

const SITE = `runbook: 1
name: site
hosts: { m1: 198.51.100.11 }
docker: { version: '26.1', install: { manager: apt, packages: [docker.io] } }
swarm: { managers: [m1] }
backup: { to: { directory: backups }, encrypt: { identity: file:backup.agekey } }
accept: [{ code: RB0526, reason: the drills name what no backup has }]
`
const STACK = `stacks:
  shop:
    files: [shop.yml]
    volumes: { orders: { copy: true }, cache: { disposable: true }, /srv/uploads: { copy: true } }
`
const COMPOSE = `version: '3.8'
services: { web: { image: 'web:1', volumes: ['orders:/orders', 'files:/files', 'cache:/cache', '/srv/uploads:/uploads'] } }
volumes: { orders: {}, files: {}, cache: {} }
`
const NEW_DRILL = 'runbook new drill --playbook site.yml --scenario backup --yes'
const DRILL = 'runbook drill run drill.yml --yes'
const FILL = 'runbook restore spare.yml --from site.yml --yes-name site-spare'

async function prepare(): Promise<Operated> {
  const site = await operate('site', SITE)
  writeFileSync(join(site.folder, 'shop.yml'), COMPOSE)
  writeFileSync(join(site.folder, 'site.yml'), SITE + STACK)
  await succeed(site, 'runbook apply site.yml --yes')
  await succeed(site, 'runbook backup create site.yml --yes --backup night')
  site.simulation.hosts['spare1'] = createBareHost('spare1', '203.0.113.201', { engine: '26.1.5' })
  return site
}

async function open(spoil?: SimulationOptions['spoil']): Promise<Operated> {
  const site = await operateOnce('a stack and a spare host', prepare, spoil)
  onTestFinished(site.close)
  return site
}

/** Edits production's playbook, and writes the drill and the spare playbook for it. */
async function openWith(edit: (playbook: string) => string): Promise<Operated> {
  const site = await open()
  rewritePlaybook(site, edit)
  await succeed(site, NEW_DRILL)
  return site
}

beforeAll(async () => (await operateOnce('a stack and a spare host', prepare)).close())

describe("a drill is judged against production's playbook", () => {
  it('passes, and its report names the volumes that no backup covers', async () => {
    const site = await open()
    await succeed(site, NEW_DRILL)
    expect((await succeed(site, DRILL)).text).toContain('every objective met')
    const { stdout } = await succeed(site, 'runbook drill report --format json')
    expect((JSON.parse(stdout) as { findings: string[] }).findings.toSorted()).toEqual([
      'volume shop_cache is not in the backup (disposable)',
      'volume shop_files is not in the backup (the playbook does not list it)',
    ])
  })

  it('compares a second run with the first, and lists both in 80 columns', async () => {
    const site = await open()
    await succeed(site, NEW_DRILL)
    expect((await succeed(site, DRILL)).stdout).not.toContain('Compared with')
    expect((await succeed(site, DRILL)).stdout).toMatch(
      /Compared with the last completed run.*\n.*RPO backup \+\d/,
    )
    const report = await succeed(site, 'runbook drill report --format md')
    expect(report.stdout).toMatch(/## Trend[^#]*\| RPO backup \|.*\| \+\d/)
    const { stdout } = await succeed(site, 'runbook drill history')
    expect(stdout).toMatch(/time to restore: [^(]*\n.*\(isolated\)[^]*time to restore: .* \(/)
    expect(stdout).not.toMatch(/.{81}/)
  })

  it("names the task's error in its summary and its report if a service does not start", async () => {
    const site = await open()
    await succeed(site, NEW_DRILL)
    site.simulation.shared['images'] = { 'web:1': 'crashing' }
    const { code, stdout } = await site.type(DRILL)
    expect(code).toBe(exits.failed)
    const report = await site.type('runbook drill report --format md')
    for (const text of [stdout, report.stdout])
      expect(text.replaceAll(/\s+/g, ' ')).toContain('service web keeps failing: task: non-zero exit (1)')
  })

  it.each([
    ['says that files and database are from different moments', ', stop: false', 1],
    ['does not say so of a backup with a stop', ', stop: true', 0],
  ])('%s', async (_, stop, count) => {
    const site = await open()
    editFile(site, 'shop.yml', "'orders:/orders', ", '')
    editPlaybook(site, '/srv/uploads: { copy: true }', '/srv/uploads: { disposable: true }')
    editFile(site, 'shop.yml', '{ web:', "{ db: { image: 'postgres:17', volumes: ['orders:/orders'] }, web:")
    editPlaybook(
      site,
      'orders: { copy: true }',
      `orders: { database: postgresql }, files: { copy: true${stop} }`,
    )
    for (const command of [
      'runbook apply site.yml --yes',
      'runbook backup create site.yml --yes',
      NEW_DRILL,
      DRILL,
    ])
      await succeed(site, command)
    const { text } = await succeed(site, 'runbook drill report --format json')
    expect(text.match(/shop_files.*?shop_orders.*?different times/g) ?? []).toHaveLength(count)
  })

  it.each([
    ['has it too', ''],
    ['leaves its stack out', 'stacks: null\n'],
  ])('fails if the set lacks a volume, and the spare playbook %s', async (_, more) => {
    const site = await open()
    editPlaybook(site, 'cache:', 'files: { copy: true }, cache:')
    await succeed(site, NEW_DRILL)
    editFile(site, 'spare.yml', /$/, more)
    const { code, text } = await site.type(DRILL)
    expect([code, text]).toEqual([exits.failed, expect.stringContaining('volume shop_files: FAILED')])
  })
})

describe('a whole copy', () => {
  it('is refused on hosts that run one, and `status` names its isolation', async () => {
    const site = await openWith(text => text)
    await succeed(site, FILL)
    const { code, text } = await site.type(FILL)
    expect([code, text]).toEqual([exits.refused, expect.stringContaining('RB0940')])
    expect((await succeed(site, 'runbook status spare.yml')).text).toMatch(
      /site-spare: ok Cut off from the network as a copy: spare1\..*cut-off.sh off/,
    )
    expect((await succeed(site, 'runbook status site.yml')).text).not.toContain('Cut off from the network')
    await succeed(site, `${FILL} --volume orders`)
  })

  it('can be repeated after it has failed', async () => {
    const site = await openWith(text => text)
    editFile(site, 'spare.yml', /$/, "stacks: { shop: { client: 'false' } }\n")
    expect((await site.type(FILL)).code).toBe(exits.failed)
    editFile(site, 'spare.yml', "'false'", "'true'")
    expect((await succeed(site, FILL)).text).not.toContain('RB0940')
    expect((await site.type(FILL)).code).toBe(exits.refused)
  })
})

describe("a copy that repeats production's mount", () => {
  const openWithMount = async (keys: string, more = '') => {
    const steps = `vars: { server: nas.example.com, more: '' }
steps: [{ name: Mount, hosts: manager, before: docker, ${more} mount: { source: '\${{ vars.server }}:/export\${{ vars.more }}', type: nfs, ${keys} } }]\n`
    const site = await openWith(text => text + steps)
    editFile(site, 'spare.yml', /$/, steps.replace(/^vars.*\n/, ''))
    return site
  }

  it.each([
    ['a drill', DRILL, 'path: /srv/uploads', ''],
    ['the restore of a volume on it', `${FILL} --volume /srv/uploads`, 'path: /srv', ''],
    ['a step that depends on its host', FILL, 'path: /srv/uploads', 'when: machine.cpus > 0,'],
  ])('is refused: %s', async (_, command, keys, more) => {
    const site = await openWithMount(keys, more)
    const before = structuredClone(site.simulation.hosts)
    const { code, text } = await site.type(command)
    expect([code, text]).toEqual([
      exits.refused,
      expect.stringContaining(
        "step 'Mount' of site-spare would mount the live data of site (nas.example.com:/export",
      ),
    ])
    expect(site.simulation.hosts).toEqual(before)
  })

  it.each([
    ['the share has no volume', 'path: /mnt/tools', '', true],
    ['it is read-only', 'path: /srv/uploads/fonts, options: ro', '', false],
    [
      'its source is a subfolder of the original',
      'path: /srv/uploads',
      'vars: { server: nas.example.com, more: /staging }',
      true,
    ],
    ['a variable names another server', 'path: /srv/uploads', 'vars: { server: nas2.example.com }', false],
  ])('is refused until that is accepted if %s', async (_, keys, ofSpare, mayWrite) => {
    const site = await openWithMount(keys)
    editFile(site, 'spare.yml', /$/, ofSpare)
    const { code, text } = await site.type(`${FILL} --dry-run`)
    const problem = mayWrite
      ? 'lets site-spare write to nas.example.com:/export'
      : "inherits steps from site, which may change the data of site: 'Mount'"
    expect([code, text]).toEqual([exits.refused, expect.stringMatching(`RB0942.*${problem}`)])
    editFile(site, 'spare.yml', /$/, '\naccept: [{ code: RB0942, reason: the step is safe }]\n')
    expect((await succeed(site, `${FILL} --dry-run --json`)).stdout).toContain(
      'restore.checkShare@spare1:/srv/uploads',
    )
  })
})

it("a copy inherits none of production's steps", async () => {
  const site = await openWith(text => `${text}steps: [{ name: Send the invoices, command: invoices }]\n`)
  expect((await succeed(site, `${FILL} --dry-run --json`)).stdout).not.toContain('invoices')
})

describe("a copy's client", () => {
  it.each([
    ['is a declared copy', (spare: string) => spare],
    ["only extends production's playbook", (spare: string) => spare.replace(/^copy:.*/m, '')],
    ['shares a base with production', (spare: string) => spare.replace('site.yml', 'base.yml')],
  ])('goes to the copy in `status` and `plan` if that %s', async (_, change) => {
    const sent: string[] = []
    const site = await open(
      wrapSessions(session => ({
        probe(lines, options) {
          sent.push(...lines.map(({ argv }) => argv.join(' ')).filter(line => line.includes('shop.example')))
          return session.probe(lines, options)
        },
      })),
    )
    rewritePlaybook(site, text => `${text}    client: https://shop.example.com/\n`)
    editFile(site, 'shop.yml', 'image:', "ports: ['443:443'], image:")
    await succeed(site, NEW_DRILL)
    await succeed(site, FILL)
    const [own = '', base = ''] = readFileSync(join(site.folder, 'site.yml'), 'utf8').split(/(?=^docker:)/m)
    writeFileSync(join(site.folder, 'base.yml'), `runbook: 1\n${base}`)
    writeFileSync(
      join(site.folder, 'site.yml'),
      `${own}extends: base.yml\n${/^backup:.*/m.exec(base)?.[0]}\n`,
    )
    writeFileSync(
      join(site.folder, 'spare.yml'),
      change(readFileSync(join(site.folder, 'spare.yml'), 'utf8')),
    )
    sent.length = 0
    await site.type('runbook status spare.yml')
    expect((await site.type('runbook plan spare.yml --verbose')).text).toContain('is sent to site-spare')
    expect(sent).not.toEqual([])
    expect(sent.filter(line => !line.includes('--resolve shop.example.com:443:127.0.0.1'))).toEqual([])
    await site.type('runbook status site.yml')
    expect(sent.at(-1)).not.toContain('--resolve')
  })

  /** Returns the requests that a whole restore plans, if production has `client` and the stack publishes `port`. */
  async function planRequests(client: string, port: number, ofSpare = '') {
    const site = await openWith(text => `${text}    client: ${client}\n`)
    editFile(site, 'shop.yml', 'image:', `ports: ['${port}:80'], image:`)
    editFile(site, 'spare.yml', /$/, ofSpare)
    const { stdout } = await succeed(site, `${FILL} --dry-run --json`)
    const { steps } = (JSON.parse(stdout) as { plan: Plan }).plan
    return steps
      .flatMap(({ goal }) => goal)
      .filter(({ fact }) => fact === 'stack.client')
      .map(({ args }) => requireStringArg(args, 'request'))
  }

  it.each([
    ['https://shop.example.com/', '', []],
    ['curl -f https://shop.example.com:8000/', '', []],
    ['pg_isready -h 198.51.100.11', '', []],
    ['http://198.51.100.11:8000/a', '', [expect.stringMatching(/^curl .* '?http:\/\/127.0.0.1:8000\/a'?$/)]],
    ['http://127.0.0.1:8000/', '', ['http://127.0.0.1:8000/']],
    [
      'https://shop.example.com/',
      'stacks: { shop: { client: https://staging.example.com/ } }',
      ['https://staging.example.com/'],
    ],
  ])('never asks production: %s %s', async (client, ofSpare, requests) => {
    expect(await planRequests(client, 8000, ofSpare)).toEqual(requests)
  })

  it('is not sent to production after a failed restore either', async () => {
    const sent: string[] = []
    const site = await open(connect => async host => {
      const session = await connect(host)
      const probe: typeof session.probe = (lines, options) => {
        sent.push(...lines.map(({ argv }) => argv.slice(3).join(' ')))
        return session.probe(lines, options)
      }
      return { ...session, probe }
    })
    rewritePlaybook(site, text => `${text}    client: https://shop.example.com/\n`)
    await succeed(site, NEW_DRILL)
    writeFileSync(join(site.folder, 'wiki.yml'), "version: '3.8'\nservices: { web: { image: 'wiki:1' } }\n")
    editFile(site, 'spare.yml', /$/, "stacks: { wiki: { files: [wiki.yml], client: 'false' } }\n")
    expect((await site.type(FILL)).code).toBe(exits.failed)
    expect(sent).toContainEqual(expect.stringContaining('runbook-stack-client wiki'))
    expect(sent.filter(line => line.includes('shop.example.com'))).toEqual([])
  })

  it('asks its own host under the public name, and follows no redirect', async () => {
    const asked: string[] = []
    const server = createServer(({ headers, url }, response) => {
      asked.push(`${headers.host}${url}`)
      response.writeHead(302, { location: '/elsewhere' }).end()
    })
    await once(server.listen(0, '127.0.0.1'), 'listening')
    onTestFinished(() => void server.close())
    const { port } = server.address() as AddressInfo
    const [request = ''] = await planRequests(`http://shop.invalid:${port}/health?a=1&b=2`, port)
    await promisify(execFile)('sh', ['-c', request])
    expect(asked).toEqual([`shop.invalid:${port}/health?a=1&b=2`])
  })
})

describe('a cut-off is refused', () => {
  it('for a name of production that the spare host cannot resolve', async () => {
    const site = await openWith(text => text.replace('198.51.100.11', 'm1.production.invalid'))
    const { code, text } = await site.type(DRILL)
    expect([code, text]).toEqual([
      exits.refused,
      expect.stringMatching(/RB0943.*spare1 cannot resolve m1.production.invalid/),
    ])
    editFile(site, 'spare.yml', /$/, 'accept: [{ code: RB0943, reason: a firewall separates them }]\n')
    await succeed(site, DRILL)
  })

  it("for a spare host with IPv6, if production's addresses are of IPv4", async () => {
    const site = await openWith(text => text)
    expect((await succeed(site, `${FILL} --dry-run`)).text).not.toContain('RB0943')
    getOsState(site.simulation, 'spare1').address = '2001:db8::201'
    const { code, text } = await site.type(`${FILL} --dry-run`)
    expect([code, text]).toEqual([exits.refused, expect.stringContaining('spare1 may reach site by IPv6')])
  })
})

describe('the spare playbook of `new drill`', () => {
  const withWorker = (text: string) =>
    text
      .replace('.11 }', '.11, w1: 198.51.100.21 }')
      .replace('[m1]', '[m1], workers: [w1], nodes: { w1: { labels: { disk: ssd } } }')

  it('takes one address for a swarm with a worker, unless a service needs one', async () => {
    const site = await open()
    rewritePlaybook(site, withWorker)
    await succeed(site, `${NEW_DRILL} --hosts 203.0.113.201`)
    await succeed(site, DRILL)
    editFile(
      site,
      'shop.yml',
      'image:',
      'deploy: { placement: { constraints: [node.role == worker] } }, image:',
    )
    expect((await site.type(`${NEW_DRILL} --force --hosts 203.0.113.201`)).text).toContain('2 addresses')
  })

  it.each([
    ['now', 'nodes: { '],
    ['by 0.6.0', 'nodes: { w1: null, '],
  ])("stays valid when production's hosts are renamed, as it is written %s", async (_, nodes) => {
    const site = await openWith(withWorker)
    editFile(site, 'spare.yml', 'nodes: { ', nodes)
    rewritePlaybook(site, text => text.replaceAll('w1', 'successor'))
    await succeed(site, 'runbook validate spare.yml')
    expect(readFileSync(join(site.folder, 'spare.yml'), 'utf8')).toContain(
      'spare2: { labels: { disk: ssd } }',
    )
  })
})
