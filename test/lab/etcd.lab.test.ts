import { writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { afterAll, beforeAll, describe, expect, test } from 'vitest'
import { whyMissing } from '../support/programs.ts'
import { changeArchive, offerFromDebian } from './archive.ts'
import { must } from './command.ts'
import { EtcdClient } from './etcdClient.ts'
import { type Lab, labDown, type LabHost, labUp } from './harness.ts'
import { whyNoLab } from './machine.ts'
import { rootFileSystem } from './root.ts'
import { placeExample, type Site } from './shipped.ts'

const reason = await whyNoLab()
if (reason !== undefined) console.warn(`skipped: this machine cannot carry a lab: ${reason}`)

const MEMBERS = ['e1', 'e2', 'e3']

/** The library's etcd, from Debian's packages, while a client writes 20 times a second. */
describe.skipIf(reason !== undefined)('a declared service on real hosts', () => {
  let lab: Lab
  let members: readonly LabHost[]
  let site: Site
  let client: EtcdClient
  const raiseHosts = async (): Promise<void> => {
    await labDown()
    lab = await labUp({ hosts: [...MEMBERS, 'outsider'], images: false, release: 'bookworm' })
    members = MEMBERS.map(name => lab.host(name))
    const root = await rootFileSystem(lab.layout, 'bookworm', () => undefined)
    await offerFromDebian(members, root, ['etcd-server', 'etcd-client', 'ufw'])
  }
  beforeAll(async () => {
    await raiseHosts()
    site = await placeExample(lab, 'library/examples/etcd.yml')
    client = new EtcdClient(members.map(({ address }) => address))
  })
  afterAll(async () => {
    await labDown()
    site.discard()
  })

  const onAll = (line: string): Promise<string[]> => Promise.all(members.map(host => host.must(line)))
  const type = async (verb: string, ...flags: string[]) => {
    const words = [...verb.split(' '), ...(verb === 'resume' ? [] : [site.file]), ...flags]
    const first = await site.run(words)
    // A member may come up, or the leader change, after the plan. The refusal asks for the same command again.
    const isOutdated = first.err.includes('changed after the plan was made')
    if (isOutdated) console.info(first.err)
    const { code, out, err } = isOutdated ? await site.run(words) : first
    console.info(`runbook ${[verb, ...flags].join(' ')}: exit ${String(code)}\n${out}${err}`)
    return { code, text: `${out}${err}`.replaceAll(/\s+/g, ' ') }
  }
  const apply = async (): Promise<void> => expect((await type('apply', '--yes')).code).toBe(0)
  const findLeader = async (): Promise<string | undefined> =>
    MEMBERS[(await onAll('etcdctl endpoint status | cut -d , -f 5')).indexOf('true')]
  const listStarts = async (): Promise<number[]> =>
    (await onAll('date -d "$(systemctl show --value -p ExecMainStartTimestamp etcd)" +%s')).map(Number)
  const expectUndisturbed = async (
    label: string,
    work: () => Promise<unknown>,
    fewestUp = 2,
  ): Promise<void> => {
    expect(await client.during(label, work)).toMatchObject({ failed: 0, fewestUp })
    expect(await client.findLost()).toEqual([])
  }
  /** This machine is in the clients' network, and `outsider` is not. Port 22 shows that it reaches the members at all. */
  const expectPortsGuarded = async (): Promise<void> => {
    const scan = (address: string): string =>
      `for port in 22 2379 2380; do ! timeout 2 bash -c ": </dev/tcp/${address}/$port" 2>/dev/null || printf "$port "; done`
    for (const { address } of members) {
      const open = await Promise.all([
        lab.host('e1').must(scan(address)),
        must(['sh', '-c', scan(address)]),
        lab.host('outsider').must(scan(address)),
      ])
      expect(open.map(ports => ports.trim())).toEqual(['22 2379 2380', '22 2379', '22'])
    }
  }
  const restoreAll = async (): Promise<void> => {
    expect((await type('status')).text).toContain('DATA LOST')
    expect(await type('apply', '--yes')).toMatchObject({
      code: 12,
      text: expect.stringContaining('RB1427') as string,
    })
    expect((await type('restore', '--yes-name', 'etcd')).code).toBe(0)
    console.info(`${client.acknowledged.length} keys were written`)
    expect(await client.findLost()).toEqual([])
  }
  /** Applies a change that restarts every member, and checks that the leader was the last, as the plan says. */
  const roll = async (label: string): Promise<void> => {
    const [leader, before] = [await findLeader(), await listStarts()]
    expect((await type('plan')).text).toContain(
      `one at a time, each healthy before the next, the leader ${leader} last`,
    )
    await expectUndisturbed(label, apply)
    const after = await listStarts()
    expect(Math.min(...after)).toBeGreaterThan(Math.max(...before))
    expect(MEMBERS[after.indexOf(Math.max(...after))]).toBe(leader)
  }

  test('installation: a second apply changes nothing, only members and clients get in, and a backup restores', async () => {
    await apply()
    expect(await lab.host('e1').must('etcdctl member list | grep -c started')).toBe('3')
    expect((await type('apply', '--yes')).text).toContain('0 changes')
    await expectUndisturbed('the first keys', () => Promise.resolve(), 3)
    await expectPortsGuarded()

    expect((await type('backup create', '--yes')).code).toBe(0)
    await lab.host('e1').must('etcdctl del --prefix /client/')
    expect(await client.findLost()).toEqual(client.acknowledged)
    expect((await type('restore', '--service', 'etcd', '--yes-name', 'etcd')).code).toBe(0)
    expect(await client.findLost()).toEqual([])
    await expectUndisturbed('after the restore', () => Promise.resolve(), 3)
    await expectPortsGuarded()

    expect((await type('backup create', '--yes')).code).toBe(0)
    expect(await type('status')).toMatchObject({
      code: 0,
      text: expect.stringContaining('3 of 3 members, tolerates 1 failure') as string,
    })
  })

  test('a changed setting', async () => {
    site.set('vars.snapshotCount', 20_000)
    await roll('a changed setting')
  })

  test('a package upgrade', async () => {
    const rebuild = `dpkg-deb -R etcd-server_*.deb /tmp/package && sed -i 's/^Version: .*/&+lab1/' /tmp/package/DEBIAN/control
dpkg-deb -Znone -b /tmp/package update.deb >/dev/null`
    for (const host of members) await changeArchive(host, rebuild)
    await roll('a package upgrade')
    for (const version of await onAll("dpkg-query -W -f '${Version}' etcd-server"))
      expect(version).toMatch(/\+lab1$/)
  })

  test('a reboot of all', async () => {
    await onAll('touch /run/reboot-required')
    await roll('a reboot of all')
    expect(await onAll('test -e /run/reboot-required || echo rebooted')).toEqual(
      MEMBERS.map(() => 'rebooted'),
    )
  })

  test('a bad setting reaches one host, also when it is tried again, and the corrected one repairs that host first', async () => {
    await expectUndisturbed('a bad setting', async () => {
      site.set('vars.snapshotCount', 'many')
      expect((await type('apply', '--yes')).code).toBe(15)
      expect((await type('resume', '--yes')).code).toBe(15)
      expect((await type('apply', '--yes')).code).toBe(15)
      expect((await onAll('grep -c many /etc/default/etcd; true')).sort()).toEqual(['0', '0', '1'])
      expect((await type('status')).text).toContain('AT RISK')
      site.set('vars.snapshotCount', 30_000)
      await apply()
    })
  })

  test('a change with one member down is refused, and goes through when the member is back', async () => {
    const [down = ''] = await findLeader().then(leader => MEMBERS.filter(name => name !== leader))
    await expectUndisturbed('one member down', async () => {
      await lab.host(down).kill()
      site.set('vars.snapshotCount', 40_000)
      expect((await type('apply', '--yes')).code).toBe(11)
      expect(await type('apply', '--yes', '--without', down)).toMatchObject({
        code: 12,
        text: expect.stringContaining('would leave etcd without a quorum: only 1 of 3') as string,
      })
      await lab.host(down).start()
      await apply()
    })
  })

  test('kill -9 during each restart, and resume', async () => {
    site.set('vars.snapshotCount', 50_000)
    await expectUndisturbed('kill -9 and resume', async () => {
      for (const words of [['apply', site.file], ['resume'], ['resume']]) {
        const awaitStop = "timeout 100 sh -c 'while [ -d /proc/$0 ]; do sleep 0.05; done' $(pidof etcd)"
        const restart = Promise.any(members.map(host => host.must(awaitStop))).then(() => undefined)
        expect((await site.run([...words, '--yes'], { killWhen: restart })).code).toBeUndefined()
        await onAll('timeout 20 sh -c "until systemctl is-active -q etcd; do sleep 0.1; done"')
      }
      expect((await type('resume', '--yes')).code).toBe(0)
    })
    expect(await onAll('xargs -0 -n 1 </proc/$(pidof etcd)/environ | grep SNAPSHOT_COUNT')).toEqual(
      MEMBERS.map(() => 'ETCD_SNAPSHOT_COUNT=50000'),
    )
  })

  test.skipIf(whyMissing('ansible-playbook'))(
    'a plain Ansible play with a handler loses the quorum within five such changes',
    async () => {
      const play = {
        hosts: 'all',
        gather_facts: false,
        tasks: [
          {
            lineinfile: {
              path: '/etc/default/etcd',
              regexp: '^ETCD_SNAPSHOT_COUNT=',
              line: 'ETCD_SNAPSHOT_COUNT={{ count }}',
            },
            notify: 'restart',
          },
        ],
        handlers: [{ name: 'restart', service: { name: 'etcd', state: 'restarted' } }],
      }
      writeFileSync(join(site.directory, 'play.json'), JSON.stringify([play]))
      const inventory = members.map(({ address }) => `${address},`).join('')
      const login = [
        '-u',
        'root',
        '--private-key',
        lab.keyPath,
        '--ssh-common-args',
        `-o UserKnownHostsFile=${lab.knownHostsPath} -o ControlPath=none`,
      ]
      // Ansible restarts the members side by side, but on a busy machine one may be back before the next stops.
      let fewestUp = MEMBERS.length
      for (let change = 0; change < 5 && fewestUp >= 2; change++) {
        const argv = ['ansible-playbook', '-i', inventory, ...login, '-e', `count=6000${change}`, 'play.json']
        const traffic = await client.during('Ansible', () => must(argv, { cwd: site.directory }))
        fewestUp = traffic.fewestUp
      }
      expect(fewestUp).toBeLessThan(2)
      expect(await client.findLost()).toEqual([])
    },
  )

  test('a lost quorum: status names the procedure, and apply starts the members', async () => {
    for (const name of ['e2', 'e3']) await lab.host(name).must('systemctl stop etcd')
    const { text } = await type('status')
    expect(text).toContain('etcd: DOWN')
    expect(text).toContain('Your procedure: https://etcd.io/')
    await apply()
    expect(await client.findLost()).toEqual([])
  })

  test("a health command that hangs, prints a secret or is misspelt is 'could not tell', and restarts nothing", async () => {
    const before = await listStarts()
    writeFileSync(join(site.directory, 'token'), 'a-secret-token', { mode: 0o600 })
    site.set('vars.snapshotCount', 70_000)
    for (const [healthy, why] of [
      ['sleep 600', 'did not end within 10 s'],
      ['echo "$TOKEN"', 'printed a secret'],
      ['etcdclt endpoint health', 'calls etcdclt, which was not found'],
      ['etcdctl endpoint helth', 'printed a usage message'],
    ] as const) {
      site.set('services', { etcd: { healthy, env: { TOKEN: '${{ secret("file:token") }}' } } })
      const [status, run] = [await type('status'), await type('apply', '--yes')]
      expect(status.text).toContain(`its health is unknown: 'healthy' ${why}`)
      expect(run).toMatchObject({ code: 12, text: expect.stringContaining(why) as string })
      expect(status.text + run.text).not.toContain('a-secret-token')
    }
    expect(await listStarts()).toEqual(before)
  })

  test('two of three disks are lost: apply is refused, and restore brings every key back', async () => {
    site.remove('services')
    await apply()
    expect((await type('backup create', '--yes')).code).toBe(0)
    for (const name of ['e2', 'e3'])
      await lab.host(name).must('systemctl stop etcd && rm -r /var/lib/etcd/default')
    await restoreAll()
    expect(await lab.host('e1').must('ls -d /var/lib/etcd.before-*/default/member | wc -l')).toBe('1')
  })

  test('a trial restore counts the keys, and leaves the members alone', async () => {
    const starts = await listStarts()
    expect((await type('backup create', '--yes')).code).toBe(0)
    await client.during('a trial', async () => {
      expect((await type('backup trial', '--yes')).text).toMatch(
        /etcd: test-restored in .*, with \d+ rows next/,
      )
    })
    expect([await listStarts(), await client.findLost()]).toEqual([starts, []])
    expect((await type('backup create', '--yes')).code).toBe(0)
  })

  test('all hosts are lost: apply is refused, and restore brings every key back', async () => {
    await raiseHosts()
    await restoreAll()
    expect((await type('apply', '--yes')).text).toContain('0 changes')
  })

  test('a drill reports RTO and RPO', async () => {
    await site.done('new', 'drill', '--playbook', site.file, '--yes')
    writeFileSync(join(site.directory, 'answers.yml'), 'declare: { by: lead, answer: true }\n')
    const report = await site.done(
      'drill',
      'run',
      'drill.yml',
      '--mode',
      'live',
      '--yes',
      '--answers',
      'answers.yml',
    )
    console.info(report)
    expect(report).toMatch(/RTO read +met[^]*RPO data +met/)
    expect(await client.findLost()).toEqual([])
  })
})
