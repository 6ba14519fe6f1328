import { writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { afterAll, beforeAll, describe, expect, test } from 'vitest'
import { parse } from 'yaml'
import { changeArchive, makePlain, removeEngine } from './archive.ts'
import { labDown, type LabHost, labUp } from './harness.ts'
import { whyNoLab } from './machine.ts'
import { stopAtFirstFailure } from './ordered.ts'
import { placeNewPlaybook, type Site } from './shipped.ts'

const reason = await whyNoLab()
if (reason !== undefined) console.warn(`skipped: this machine cannot carry a lab: ${reason}`)

/** Gives a host a second interface with the default route, behind which a network namespace plays the internet. */
const ADD_OUTSIDE = `set -e
ip netns add outside
ip link add wan type veth peer name wan netns outside
ip address add 203.0.113.11/24 dev wan && ip link set wan up
ip -n outside address add 203.0.113.1/24 dev wan && ip -n outside link set wan up
ip route replace default via 203.0.113.1`

const INSTALL_FIREWALLD = `set -e
apt-get install -q -y --no-install-recommends firewalld
systemctl start firewalld
firewall-cmd --permanent --zone=internal --add-interface=eth0
firewall-cmd --permanent --zone=public --add-interface=wan
firewall-cmd --reload`

describe.skipIf(reason !== undefined)('bare Debian 13 with firewalld in two zones', () => {
  let m1: LabHost
  let w1: LabHost
  let site: Site
  let registry: Site | undefined
  stopAtFirstFailure()
  beforeAll(async () => {
    await labDown()
    const lab = await labUp({ hosts: ['m1', 'w1'], release: 'trixie', images: false, prefersCgroupV2: true })
    ;[m1, w1] = [lab.host('m1'), lab.host('w1')]
    await Promise.all(
      lab.hosts.map(async host => {
        await removeEngine(host)
        await makePlain(host)
        await changeArchive(host, 'cp /var/lib/lab/firewalld/*.deb .')
        await host.must(ADD_OUTSIDE)
        await host.must(INSTALL_FIREWALLD)
      }),
    )
    site = await placeNewPlaybook(lab, ['swarm', '--managers', m1.address, '--workers', w1.address])
  })
  afterAll(async () => {
    await labDown()
    site.discard()
    registry?.discard()
  })

  const plan = async (of = site): Promise<string> => (await of.done('plan')).replaceAll(/\s+/g, ' ')
  /** Returns the steps that the plan offers for closed ports, as YAML. */
  const listOfferedSteps = async (of = site): Promise<unknown[]> =>
    [...(await plan(of)).matchAll(/\{ name: Open ports .*? \} \}/g)].map(([text]) => parse(text) as unknown)
  const isOpenFromOutside = async (port: number): Promise<boolean> =>
    (await m1.exec(`ip netns exec outside nc -z -w 2 203.0.113.11 ${port}`)).code === 0

  test("the default for scripts is Debian 12's engine: the plan warns, and nothing is installed", async () => {
    expect(await plan()).toMatch(/RB1401.* set docker.version to '26.1'/)
    const { code, out } = await site.run(['apply', '--yes'])
    expect(code).toBe(15)
    expect(out).toContain('nothing was installed: apt offers docker.io 26.1')
    expect((await m1.exec('command -v dockerd')).code).not.toBe(0)
    site.set('docker.version', '26.1')
  })

  test('a step without a zone is warned of, and so are the ports that it leaves closed', async () => {
    site.set('steps', [{ name: 'Open', before: 'docker', firewall: { ports: [2377] } }])
    const shown = await plan()
    expect(shown).toContain('RB1400')
    expect(shown).toMatch(/firewalld on m1 blocks 2377\/tcp.* in zone internal/)
    site.remove('steps')
  })

  test('after the offered steps the swarm forms, and its ports are closed from the outside', async () => {
    site.set('steps', await listOfferedSteps())
    await site.done('apply', '--yes')
    expect(await m1.must(`docker node ls --format '{{.Status}}'`)).toBe('Ready\nReady')
    await w1.must(`nc -z -w 2 ${m1.address} 7946`)
    expect(await Promise.all([22, 2377, 7946].map(isOpenFromOutside))).toEqual([true, false, false])
    expect(await m1.must('firewall-cmd --zone=public --list-ports')).toBe('')
    expect(await plan()).not.toMatch(/RB1230|RB1400/)
    expect(await site.done('apply', '--yes')).toMatch(/\b0 changes\b/)
  })

  test("what `runbook new registry` writes serves Docker's client", async () => {
    registry = await placeNewPlaybook(site.lab, [
      'registry',
      '--replicas',
      m1.address,
      '--balancers',
      w1.address,
    ])
    registry.set('steps', await listOfferedSteps(registry))
    await registry.done('apply', '--yes')
    expect(await registry.done('apply', '--yes')).toMatch(/\b0 changes\b/)
    await m1.must(
      `tar -c -C /usr/bin busybox | docker import - localhost:5000/shop:1 && docker push localhost:5000/shop:1`,
    )
    expect(await (await fetch(`http://${w1.address}:443/v2/shop/tags/list`)).json()).toMatchObject({
      tags: ['1'],
    })
  })

  test("a step that closes the balancer's port is warned of", async () => {
    const closing = await placeNewPlaybook(site.lab, [
      'registry',
      '--replicas',
      m1.address,
      '--balancers',
      w1.address,
    ])
    closing.set('steps', [
      { name: 'Close', hosts: ['lb1'], firewall: { ports: [443], zone: 'internal', state: 'absent' } },
    ])
    expect(await plan(closing).finally(() => closing.discard())).toContain(
      'blocks 443/tcp, which cuts off the clients',
    )
  })

  test('in the containerd store, an image that was pushed is not taken for a local one while its registry is down', async () => {
    await m1.must('docker tag localhost:5000/shop:1 localhost:5000/other:1 && systemctl stop docker-registry')
    writeFileSync(
      join(site.directory, 'compose.yml'),
      'services: { a: { image: "localhost:5000/shop:1" }, b: { image: "localhost:5000/other:1" } }',
    )
    site.set('stacks.shop.files', ['compose.yml'])
    expect((await plan()).match(/\S+ cannot be looked up/g)).toEqual([
      'localhost:5000/shop:1 cannot be looked up',
    ])
  })
})
