import { mkdtempSync, readdirSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { afterAll, beforeAll, describe, expect, onTestFinished, test } from 'vitest'
import { buildCommit } from './buildCommit.ts'
import { must, sleep, until } from './command.ts'
import { labDown } from './harness.ts'
import { whyNoLab } from './machine.ts'
import { followAdvice, type Typed } from './operator.ts'
import { RegistryClient } from './registryClient.ts'
import { outputOf } from './run.ts'
import { hardSecrets } from './secrets.ts'
import { raiseExample, raiseHosts, type Site } from './shipped.ts'
import { askShop, COMPOSE, editFile, listRestarted, prepareShop, runInWeb, withClient } from './shop.ts'
import { serveShopImages } from './shopImages.ts'
import { expectNothingLeft, planChanges, takeOverDtr, useRelease } from './takeover.ts'

const reason = await whyNoLab()
if (reason !== undefined) console.warn(`skipped: this machine cannot carry a lab: ${reason}`)

describe.skipIf(reason !== undefined).each([
  ['4a5c0e5', ['registry.member', 'loadBalancer.configure', 'loadBalancer.address']],
  ['0d863de0', ['loadBalancer.configure']],
])('a cluster that %s has built', (commit, registryChanges) => {
  const runRelease = useRelease(commit)

  test('with DTR is brought up to date, and no pull fails', () => takeOverDtr(runRelease))

  test('with the open registry is brought up to date, and no pull fails', async () => {
    // The releases need plain secrets, and the registry's account on the hosts.
    const site = await raiseExample('registry-ha.yml', { unused: true, release: 'bookworm' })
    onTestFinished(async () => {
      await labDown()
      site.discard()
    }, 600_000)
    Object.assign(site.env, {
      REGISTRY_SECRET: 'f'.repeat(64),
      ALICE_PASSWORD: 'alice-1',
      CI_PASSWORD: 'ci-pass-2',
    })
    for (const host of ['r1', 'r2', 'r3'])
      await site.lab
        .host(host)
        .must('groupadd --gid 5000 images && useradd --uid 5000 --gid 5000 --shell /usr/sbin/nologin images')
    site.set('storage.options', 'nfsvers=4.1,hard')
    outputOf(await runRelease(site, 'apply', '--yes'))
    const client = new RegistryClient(site)
    // The releases let NFS remember missing files for 30 s, so new images fail at times until the mount options have changed.
    await client.during('as the release left it', () => sleep(10_000))
    await sleep(31_000)
    client.isPushing = false
    const takeover = await client.during('this version takes over', async () => {
      expect(await planChanges(site)).toEqual(registryChanges)
      await site.done('apply', site.file, '--yes')
    })
    client.isPushing = true
    const afterwards = await client.during('afterwards', () => expectNothingLeft(site))
    console.info(client.table())
    expect(takeover.pulls.tried).toBeGreaterThan(20)
    expect({
      ...takeover.pulls.reasons,
      ...afterwards.pulls.reasons,
      ...afterwards.pushes.reasons,
    }).toEqual({})
    expect(await client.findLost()).toEqual([])
  })
})

describe.skipIf(reason !== undefined)('a DTR that d4e1e101 has built', () => {
  const runRelease = useRelease('d4e1e101')
  let site: Site

  beforeAll(async () => {
    site = await raiseExample('dtr-ha.yml')
    outputOf(await runRelease(site, 'apply', '--yes'))
  })
  afterAll(async () => {
    await labDown()
    site.discard()
  })

  /** Edits the balancer, loses a replica, and checks that `repair` brings it back without that edit. */
  async function loseReplicaBesideEdit(repair: () => Promise<unknown>): Promise<void> {
    const readBalancer = () =>
      site.lab.host('lb1').must('cat /etc/haproxy/haproxy.cfg; systemctl is-active haproxy')
    const before = await readBalancer()
    site.set('loadBalancer.kind', 'nginx')
    await site.lab.host('d2').must('docker rm --force $(docker ps --all --quiet --filter name=dtr-)')
    await sleep(20_000)
    await repair()
    expect(await readBalancer()).toBe(before)
    site.set('loadBalancer.kind', 'haproxy')
    expect(await site.done('status', site.file)).toContain('3 of 3 replicas')
  }

  test('gets a lost replica back by its recipe before it has a record', () =>
    loseReplicaBesideEdit(() => site.done('recover', 'dtr-replica-loss', site.file, '--yes')))

  test('gets a lost replica back by the advice of status once it has a record', async () => {
    await site.done('apply', site.file, '--yes')
    const isRepair = ({ command }: Typed): boolean =>
      /^runbook (recover|repair) (?!.*--dry-run)/.test(command)
    await loseReplicaBesideEdit(async () => {
      const [status] = await followAdvice(site, isRepair)
      expect(status?.printed).toContain('A playbook edit is waiting: loadBalancer.kind.')
    })
  })
})

describe.skipIf(reason !== undefined)('a swarm with a stack that 62d1fbdd has built', () => {
  // That release knows neither Debian 13's engine nor its client.
  const hosts = { release: 'bookworm' } as const
  let folder: string
  let site: Site

  beforeAll(async () => {
    folder = mkdtempSync(join(tmpdir(), 'runbook-release-'))
    await buildCommit('62d1fbdd', folder)
    site = await raiseExample('stack.yml', hosts)
    const images = await prepareShop(site)
    await images.push('nginx:1.29-alpine', '1.29-alpine')
    site.remove('stacks.shop.volumes')
    site.set('backup', { to: { directory: 'backups' } })
    // The web server and the cache each get a `file:` secret. That of the cache never changes.
    editFile(site, COMPOSE, '[api_token]', '[api_token, key]')
    editFile(site, COMPOSE, '    volumes:', '    secrets: [salt]\n    volumes:')
    editFile(site, COMPOSE, /^secrets:/m, 'secrets:\n  key: { file: key }\n  salt: { file: salt }')
    writeSecretFile('salt', 'the only salt')
  })
  afterAll(async () => {
    await labDown()
    site.discard()
    rmSync(folder, { recursive: true, force: true })
  })

  const releases = {
    first: { tag: '1.27-alpine', token: hardSecrets[1], key: 'the first key' },
    second: { tag: '1.28-alpine', token: hardSecrets[2], key: 'the second key' },
    third: { tag: '1.29-alpine', token: `${hardSecrets[3]}.`, key: 'the third key' },
  }
  type Release = typeof releases.third

  function writeSecretFile(name: string, line: string): void {
    writeFileSync(join(site.directory, 'files/shop', name), `${line}\n`, { mode: 0o600 })
  }
  function putInPlaybook({ tag, token, key }: Release): void {
    site.set('vars.tag', tag)
    site.env['SHOP_API_TOKEN'] = token
    writeSecretFile('key', key)
  }
  /** @param keyEnd the earlier release drops a secret file's last line break, and this version keeps it */
  async function expectRunning({ tag, token, key }: Release, keyEnd: '' | '\n'): Promise<void> {
    const images = await runOnManager(
      `docker service ps shop_web -f desired-state=running --format '{{.Image}}'`,
    )
    expect(images.replaceAll(/^.*nginx:/gm, '').split('\n')).toEqual([tag, tag])
    expect(await runInWeb(site, 'cat /run/secrets/key /run/secrets/api_token')).toBe(key + keyEnd + token)
  }
  const runOnManager = (line: string): Promise<string> => site.lab.host('m1').must(line)
  const runRelease = async (...words: string[]): Promise<string> =>
    outputOf(await site.run([...words, site.file, '--yes'], { program: join(folder, 'dist/main.cjs') }))
  /** Runs this version, and returns what it printed as one line. */
  async function type(line: string, expectedCode = 0): Promise<string> {
    const { code, out, err } = await site.run(line.split(' '))
    console.info(`runbook ${line}: exit ${String(code)}\n${out}${err}`)
    expect(code, line).toBe(expectedCode)
    return `${out}${err}`.replaceAll(/\s+/g, ' ')
  }
  const expectRestarts = async (line: string, services: readonly string[]): Promise<void> =>
    expect(await listRestarted(site, () => type(line)), line).toEqual(services)
  const waitUntilServed = (): Promise<true> =>
    until('all tasks, and an answer', 90_000, async () => {
      const replicas = await runOnManager(
        `docker stack services shop --format '{{.Replicas}}' | sort | xargs`,
      )
      return (replicas === '1/1 1/1 2/2' && (await askShop(site)) === '200 shop\n') || undefined
    })

  /** Replaces both hosts by empty ones. The images outlive them, as in a registry elsewhere. */
  async function loseSwarm(): Promise<void> {
    await must(['cp', '-a', site.lab.host('m1').path('/opt/registry/data'), join(folder, 'data')])
    await serveShopImages(await raiseHosts('stack.yml', hosts), hardSecrets[0])
    await must(['cp', '-a', join(folder, 'data'), site.lab.host('m1').path('/opt/registry')])
  }

  test('is rolled back, released and restored, and no request fails before its loss', async () => {
    for (const release of [releases.first, releases.second]) {
      putInPlaybook(release)
      await runRelease('apply')
    }
    const runs = readdirSync(join(site.directory, '.runbook/runs')).filter(name => /^\d/.test(name))
    const serviceIds = await runOnManager('docker service ls -q')
    // The backup stops the only manager's engine, and with it the proxy.
    await runRelease('backup', 'create')
    await waitUntilServed()
    await expectRunning(releases.second, '')

    await withClient(site, 'this version', async () => {
      // The tasks that the backup has stopped are watched for up to a minute, and serve meanwhile.
      await until(
        'stable tasks',
        90_000,
        async () => {
          const { code, out } = await site.run(['status', site.file])
          expect(out).toMatch(/^stack: (ok|AT RISK\. The swarm reports that the tasks are running)/)
          return code === 0 || undefined
        },
        3000,
      )
      const status = await type('status stack.yml')
      expect(status).toMatch(
        /^stack: ok .*3 of 3 services are running.*does NOT cover volume shop_cache.*Drift: none/,
      )

      await expectRestarts(`rollback ${runs.sort().at(-1) ?? ''} --yes`, ['web'])
      await expectRunning(releases.first, '')
      putInPlaybook(releases.first)
      await expectRestarts('apply stack.yml --yes', [])
      site.set('stacks.shop.volumes', { cache: { disposable: true } })
      expect(await type('status stack.yml')).not.toContain('does NOT cover')

      putInPlaybook(releases.third)
      await expectRestarts('apply stack.yml --yes', ['web'])
      await expectRunning(releases.third, '\n')
      await expectRestarts('rollback --yes', ['web'])
      await expectRunning(releases.first, '')
      expect(await type('history --stack shop -f stack.yml')).toMatch(/release 1: undone.*nginx:1\.29-alpine/)
      putInPlaybook(releases.first)
      await expectRestarts('apply stack.yml --yes', [])
    })

    putInPlaybook(releases.second)
    await loseSwarm()
    const [restore = ''] =
      /(?<=next: runbook )restore stack\.yml --backup \S+/.exec(
        await type('status stack.yml --verbose', 18),
      ) ?? []
    expect(await type('apply stack.yml --yes', 12)).toContain('RB1120')
    await type(`${restore} --yes-name stack`)
    expect(await askShop(site)).toBe('200 shop\n')
    await withClient(site, 'after the restore', async () => {
      expect(await runOnManager('docker service ls -q')).toBe(serviceIds)
      await expectRunning(releases.second, '')
      await expectRestarts('apply stack.yml --yes', [])
      expect(await type('status stack.yml', 18)).toContain(
        'The swarm reports that the tasks are running. a backup is due',
      )
    })
  })
})
