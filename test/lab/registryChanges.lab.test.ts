import { readFileSync } from 'node:fs'
import { join } from 'node:path'
import { afterAll, beforeAll, describe, expect, test } from 'vitest'
import { sleep } from './command.ts'
import { labDown } from './harness.ts'
import { whyNoLab } from './machine.ts'
import { type Phase, RegistryClient } from './registryClient.ts'
import { hardSecrets, issueCertificates } from './secrets.ts'
import { raiseExample, type Site } from './shipped.ts'

const reason = await whyNoLab()
if (reason !== undefined) console.warn(`skipped: this machine cannot carry a lab: ${reason}`)

const hosts = { spare: ['r4'], release: 'bookworm' } as const

describe.skipIf(reason !== undefined)('registry-ha.yml as it ships, through the changes of its life', () => {
  let site: Site
  let client: RegistryClient

  beforeAll(async () => {
    site = await raiseExample('registry-ha.yml', hosts)
    client = new RegistryClient(site)
  })
  afterAll(async () => {
    console.log(`${client.table()}\n\n${String(client.acknowledged.length)} images were acknowledged`)
    await labDown()
    site.discard()
  })

  /** Exit code and all that a command printed, on one line so that wrapped text can be matched. */
  async function type(...words: readonly string[]) {
    const { code, out, err } = await site.run(words)
    const next = [...`${out}\n${err}`.matchAll(/^next: (runbook .*)$/gm)].map(([, line = '']) => line)
    return { code, next, output: `${err}\n${out}`.replaceAll(/\s+/g, ' ') }
  }

  /** Types a line of advice, and agrees where it asks. */
  function typeAdvice(line: string) {
    const [, verb = '', ...words] = line.split(' ')
    const agreement = verb === 'apply' ? ['--yes'] : verb === 'restore' ? ['--yes-name', 'registry-ha'] : []
    return type(verb, ...words, ...agreement)
  }

  /** Types the advice of `status` by hand, or else applies the edit; then the registry has to be healthy. Answers all that was printed. */
  async function followStatus(): Promise<string> {
    const status = await type('status', site.file, '--verbose')
    const byHand = status.next.filter(line => !/^runbook (repair|drill) /.test(line))
    const hasRemedy = byHand.some(line => !line.startsWith('runbook plan '))
    let { output } = status
    for (const line of hasRemedy ? byHand : ['plan', 'apply'].map(verb => `runbook ${verb} ${site.file}`)) {
      const result = await typeAdvice(line)
      expect(result.code, `${line}: ${result.output.slice(-3000)}`).toBe(0)
      output += result.output
    }
    await expectHealthy()
    return output
  }

  async function expectHealthy(): Promise<void> {
    const { output } = await type('status', site.file, '--verbose')
    expect(output).toMatch(/registry +\S* *healthy/)
    expect(output).toContain('both work')
    expect(output).not.toContain('runbook apply')
  }

  const failures = ({ pushes, pulls }: Phase) => ({ ...pushes.reasons, ...pulls.reasons })

  /** A change of which the plan announces no interruption, and which no client notices. */
  async function applyUnnoticed(name: string): Promise<void> {
    const phase = await client.during(name, async () => {
      expect(await followStatus()).not.toMatch(/pushes .*(fail|refused)|clients must change/)
    })
    expect(failures(phase)).toEqual({})
  }

  test('is installed', async () => {
    await followStatus()
    expect(failures(await client.during('installed', () => sleep(3000)))).toEqual({})
  })

  test('changes its port', async () => {
    site.set('registry.port', 5001)
    await applyUnnoticed('port')
  })

  test('refuses a port that another program has', async () => {
    site.set('registry.port', 8080)
    const { code, output } = await type('apply', site.file, '--yes')
    site.set('registry.port', 5001)
    expect(code).not.toBe(0)
    expect(output).toMatch(/port 8080 on r\d is taken by/)
  })

  test('loses one member and no more to a port that the balancers cannot reach, however often it is resumed', async () => {
    const firewall = (verb: string) =>
      site.lab.host('r1').must(`iptables ${verb} INPUT -p tcp --dport 5002 ! -i lo -j DROP`)
    await firewall('-I')
    site.set('registry.port', 5002)
    const phase = await client.during('port that a firewall closes, resumed twice', async () => {
      const failed = await type('apply', site.file, '--yes')
      expect(failed.next[0], failed.output.slice(-3000)).toMatch(/^runbook resume/)
      const again = await typeAdvice(failed.next[0] ?? '')
      expect([failed.code, again.code]).toEqual([15, 15])
      expect((await type('status', site.file, '--verbose')).output).toContain('2 of 3 up; r1')
      await firewall('-D')
      expect((await typeAdvice(again.next[0] ?? '')).code).toBe(0)
      await expectHealthy()
    })
    expect(failures(phase)).toEqual({})
  })

  test('changes its certificates', async () => {
    await issueCertificates(join(site.directory, 'files'))
    client.access.ca += readFileSync(join(site.directory, 'files/registry-ca.pem'), 'utf8')
    await applyUnnoticed('certificates')
  })

  test('changes its users', async () => {
    site.env['BOB_PASSWORD'] = hardSecrets[3]
    site.set('registry.users.bob', 'env:BOB_PASSWORD')
    site.remove('registry.users.ci')
    await applyUnnoticed('users')
    Object.assign(client.access, { user: 'bob', password: hardSecrets[3] })
  })

  test('changes the options of its storage, and says before that members mount it again', async () => {
    site.set('storage.options', 'nfsvers=4.1,hard,lookupcache=none')
    const phase = await client.during('storage options', async () => {
      expect(await followStatus()).toMatch(/the mount options change: .* a push may fail/)
    })
    expect(failures(phase)).toEqual({})
    expect(await site.lab.host('r3').must('cat /etc/fstab')).toContain('lookupcache=none')
  })

  test('changes its secret, and says before that pushes under way are refused', async () => {
    Object.assign(site.env, { REGISTRY_SECRET: hardSecrets[3] })
    const { pushes, pulls } = await client.during('secret', async () => {
      expect(await followStatus()).toMatch(
        /the registry's secret changes: .* running pushes are refused once/,
      )
    })
    expect(pulls.reasons).toEqual({})
    expect(pushes.failed).toBeLessThan(pushes.tried / 10)
  })

  test('keeps clients from a member that was off while the secret changed', async () => {
    await site.lab.host('r3').kill()
    await sleep(8000)
    Object.assign(site.env, { REGISTRY_SECRET: hardSecrets[1] })
    await client.during('secret, with a member off', () =>
      site.done('apply', site.file, '--yes', '--without', 'r3'),
    )
    const phase = await client.during('that member is back', async () => {
      await site.lab.host('r3').start()
      await sleep(10_000)
      expect(await followStatus()).toContain('secret differs from the playbook')
    })
    expect(failures(phase)).toEqual({})
  })

  test.each([
    ['off', 'https', 'http'],
    ['on', 'http', 'https'],
  ] as const)('turns TLS %s, and says before when clients have to follow', async (way, from, to) => {
    const certificates = {
      ca: 'files/registry-ca.pem',
      cert: 'files/registry-cert.pem',
      key: 'file:files/registry-key.pem',
    }
    if (to === 'http') site.remove('registry.certificates')
    else site.set('registry.certificates', certificates)
    const { pulls } = await client.during(`TLS ${way}`, async () => {
      const [output] = await Promise.all([followStatus(), followScheme(to)])
      expect(output).toContain(`clients must change from ${from} to ${to} when r1 is back`)
    })
    expect(pulls.failed).toBeLessThan(pulls.tried / 5)
    expect(failures(await client.during(`after TLS ${way}`, () => sleep(1000)))).toEqual({})
  })

  /** Changes the client's scheme when the plan says: as soon as r1 is back with the new one. */
  async function followScheme(scheme: 'http' | 'https'): Promise<void> {
    const isBack = `for i in $(seq 1200); do
      [ "$(grep -c '^  tls:' /run/docker-registry/config.yml 2>/dev/null)" = ${scheme === 'https' ? '1' : '0'} ] &&
        [ ! -e /etc/docker/registry/restart-unfinished ] && exit; sleep 0.2; done; exit 1`
    await site.lab.host('r1').must(isBack)
    client.access.scheme = scheme
  }

  test('goes from three members to two', async () => {
    site.set('registry.hosts', ['r1', 'r2'])
    const phase = await client.during('3 to 2 members', async () => {
      await site.done('apply', site.file, '--yes')
      await expectHealthy()
    })
    expect(failures(phase)).toEqual({})
    expect(await site.lab.host('r3').must('systemctl is-active docker-registry || true')).toBe('inactive')
  })

  test('goes from two members to four', async () => {
    site.addHost('r4', { site: 'a' })
    site.set('registry.hosts', ['r1', 'r2', 'r3', 'r4'])
    await applyUnnoticed('2 to 4 members')
    expect((await type('status', site.file, '--verbose')).output).toContain('4 of 4 up')
  })

  test('tells of a full storage, takes no member out for a change meanwhile, and goes on when there is room', async () => {
    const { pulls } = await client.during('storage full, port changed, storage free', async () => {
      await site.lab.fillStorage()
      const status = await type('status', site.file, '--verbose')
      expect([status.code, status.output]).toEqual([
        18,
        expect.stringContaining('push fails: the storage is full'),
      ])
      site.set('registry.port', 5000)
      const failed = await type('apply', site.file, '--yes')
      const again = await typeAdvice(failed.next[0] ?? '')
      expect([failed.code, again.code], again.output.slice(-3000)).toEqual([15, 15])
      expect((await type('status', site.file, '--verbose')).output).toContain('4 of 4 up')
      await site.lab.freeStorage()
      expect((await typeAdvice(again.next[0] ?? '')).code).toBe(0)
      await expectHealthy()
    })
    expect(pulls.reasons).toEqual({})
  })

  test('moves the address away from a balancer that is cut off from the members', async () => {
    const hasAddress = async (name: string) =>
      (await site.lab.host(name).must('ip -4 -o address')).includes(` ${client.access.address}/`)
    const holder = (await hasAddress('lb1')) ? 'lb1' : 'lb2'
    const { pulls } = await client.during('balancer cut off', async () => {
      for (const member of ['r1', 'r2', 'r3', 'r4']) await site.lab.partition(holder, member)
      await expect.poll(() => hasAddress(holder), { timeout: 60_000, interval: 1000 }).toBe(false)
      expect((await type('status', site.file, '--verbose')).output).toContain('0 of 4 up')
      await site.lab.heal()
      await sleep(5000)
      await expectHealthy()
    })
    expect(pulls.longestGapSeconds).toBeLessThan(30)
  })

  test('has lost no image on its way', async () => {
    expect(await client.findLost()).toEqual([])
  })
})
