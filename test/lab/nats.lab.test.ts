import { copyFileSync, readFileSync } from 'node:fs'
import { join } from 'node:path'
import { afterAll, beforeAll, describe, expect, test } from 'vitest'
import { parse } from 'yaml'
import { changeArchive, downloadFromDebian13, offerFromDebian, offerPackages } from './archive.ts'
import { type Lab, labDown, labUp } from './harness.ts'
import { whyNoLab } from './machine.ts'
import { rootFileSystem } from './root.ts'
import { placeExample, type Site } from './shipped.ts'

const reason = await whyNoLab()
if (reason !== undefined) console.warn(`skipped: this machine cannot carry a lab: ${reason}`)

const FOLDER = join(import.meta.dirname, 'nats')
const PASSWORD = 'a-password-of-the-lab'
const MESSAGE_COUNT = 20

describe.skipIf(reason !== undefined)('NATS as a declared service, by one declaration', () => {
  let lab: Lab
  let site: Site
  beforeAll(async () => {
    await labDown()
    lab = await labUp({ hosts: ['e1', 'e2', 'e3', 'e4'], images: false, release: 'bookworm' })
    const root = await rootFileSystem(lab.layout, 'bookworm', () => undefined)
    await offerFromDebian(lab.hosts, root, ['jq', 'curl', 'python3'])
    // Debian 12's NATS 2.9.10 at times empties a restarted member by itself: see the limits in docs/services.md.
    await offerPackages(lab.hosts, downloadFromDebian13(['nats-server']))
    for (const host of lab.hosts) await changeArchive(host, '')
    site = await placeExample(lab, 'library/examples/etcd.yml')
    const declaration = parse(readFileSync(join(FOLDER, 'nats.yml'), 'utf8')) as Record<string, unknown>
    for (const [key, value] of Object.entries(declaration)) site.set(key, value)
    site.remove('backup')
    copyFileSync(join(FOLDER, 'client.py'), join(site.directory, 'client.py'))
    site.env['NATS_PASSWORD'] = PASSWORD
  })
  afterAll(async () => {
    await labDown()
    site.discard()
  })

  const apply = async (...flags: string[]) => {
    const { code, out, err } = await site.run(['apply', site.file, '--yes', ...flags])
    console.info(`${out}${err}`)
    return code
  }
  const ask = (host: string, words: string): Promise<string> =>
    lab.host(host).must(`NATS_PASSWORD=${PASSWORD} nats-client ${words}`)
  /** Checks that these hosts are the members, and that each has every message on its own disk. */
  const expectWholeCluster = async (members: readonly string[]): Promise<void> => {
    expect((await ask('e1', 'peers')).split('\n').sort()).toEqual(members)
    for (const host of members)
      await expect
        .poll(() => lab.host(host).must('curl -fs localhost:8222/jsz | jq .messages'), {
          timeout: 20_000,
          message: `the messages on ${host}`,
        })
        .toBe(String(MESSAGE_COUNT))
    expect(await site.done('status', site.file)).toContain('3 of 3 members')
  }

  test('installation: the id is noted once a step has created the stream', async () => {
    expect(await apply()).toBe(0)
    for (let key = 0; key < MESSAGE_COUNT; key++) await ask('e2', `put key${key}`)
    await expectWholeCluster(['e1', 'e2', 'e3'])
    expect(await site.done('apply', site.file, '--yes')).toContain('0 changes')
  })

  test('a corrected setting reaches the member that a bad one has stopped', async () => {
    site.set('vars.maxPayload', '{ unclosed')
    site.set('services.nats.withinSeconds', 20)
    expect(await apply()).toBe(15)
    site.set('vars.maxPayload', '2MB')
    site.set('services.nats.withinSeconds', 90)
    expect(await apply()).toBe(0)
    await expectWholeCluster(['e1', 'e2', 'e3'])
  })

  test('a member with an emptied disk is started, and not removed', async () => {
    await lab.host('e3').must('systemctl stop nats-server && find /var/lib/nats -mindepth 1 -delete')
    expect(await apply()).toBe(0)
    await expectWholeCluster(['e1', 'e2', 'e3'])
  })

  test('a dead host is replaced', async () => {
    await lab.host('e2').kill()
    // The dead host may have led. An election between the plan and the lock would outdate the plan.
    await expect.poll(() => ask('e1', 'peers'), { timeout: 60_000 }).toContain('e3')
    await expect.poll(() => ask('e3', 'get key0'), { timeout: 60_000 }).toBe('key0')
    site.remove('hosts.e2')
    site.addHost('e4')
    expect(await apply('--prune')).toBe(0)
    await expectWholeCluster(['e1', 'e3', 'e4'])
  })
})
