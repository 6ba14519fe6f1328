import { afterAll, beforeAll, describe, expect, test } from 'vitest'
import { until } from './command.ts'
import type { Lab } from './harness.ts'
import { labDown } from './harness.ts'
import { whyNoLab } from './machine.ts'
import { stopAtFirstFailure } from './ordered.ts'
import { raiseExample, raiseHosts, type Site } from './shipped.ts'

const reason = await whyNoLab()
if (reason !== undefined) console.warn(`skipped: this machine cannot carry a lab: ${reason}`)

/** Exit code for: the cluster changed between plan and lock. */
const moved = 13
const options = { spare: ['m4'] }

/** A swarm of Debian's engines, without UCP: made, a manager replaced, its majority lost and back, all of it lost and restored. */
describe.skipIf(reason !== undefined)('swarm-ha.yml as it ships, on real engines', () => {
  let lab: Lab
  let site: Site
  stopAtFirstFailure()
  beforeAll(async () => {
    site = await raiseExample('swarm-ha.yml', options)
    lab = site.lab
  })
  afterAll(async () => {
    await labDown()
    site.discard()
  })

  const done = async (...words: string[]): Promise<string> => {
    const began = Date.now()
    for (let times = 1; ; times++) {
      const end = await site.run(words, { limitMs: 600_000 })
      const seconds = ((Date.now() - began) / 1000).toFixed(0)
      console.info(`${words.join(' ')}: exit ${String(end.code)}, ${seconds} s`)
      // A cluster that moved while it was looked at: the message asks to give the command again.
      if (end.code === moved && times < 4) continue
      expect(end.code, `${end.err.slice(-3000)}\n${end.out.slice(-3000)}`).toBe(0)
      return end.out
    }
  }
  /** What the managers themselves say. */
  const nodes = async (): Promise<readonly string[]> => {
    const { out } = await lab
      .host('m1')
      .exec(`docker node ls --format '{{.Hostname}} {{.Status}} {{.Availability}} {{.ManagerStatus}}'`)
    return out
      .trim()
      .split('\n')
      .map(line => line.replace(/ (Leader|Reachable)$/, ' manager').trim())
      .sort()
  }
  const member = (host: string, role = ' manager'): string =>
    `${host} Ready ${host.startsWith('m') ? 'Drain' : 'Active'}${role}`
  const workers = [member('w1', ''), member('w2', '')]

  test('from bare hosts to three managers and two workers, and nothing to do the second time', async () => {
    await done('apply', site.file, '--yes')
    expect(await nodes()).toEqual([member('m1'), member('m2'), member('m3'), ...workers])
    const pool = await lab.host('m1').exec(`docker info --format '{{json .Swarm.Cluster.DefaultAddrPool}}'`)
    expect(pool.out.trim()).toBe('["10.20.0.0/16"]')
    expect(await done('apply', site.file, '--yes')).toMatch(/\b0 changes\b/)
    await done('status', site.file)
  })

  test('a manager without power is replaced by another host', async () => {
    await lab.host('m3').kill()
    await until('m3 to be missed', 60_000, async () =>
      (await nodes()).some(line => line.startsWith('m3 Down')) ? true : undefined,
    )
    site.remove('hosts.m3')
    site.remove('swarm.nodes.m3')
    site.set('absent.nodes', ['m3'])
    site.addHost('m4', { site: 'c' })
    site.set('swarm.managers', ['m1', 'm2', 'm4'])
    site.set('swarm.nodes.m4', { availability: 'drain' })
    await done('apply', site.file, '--yes')
    expect(await nodes()).toEqual([member('m1'), member('m2'), member('m4'), ...workers])
    expect(await done('apply', site.file, '--yes')).toMatch(/\b0 changes\b/)
  })

  test('without its majority it goes on from the one manager that is left', async () => {
    for (const host of ['m2', 'm4']) await lab.host(host).kill()
    await until('a swarm without a leader', 60_000, async () =>
      (await lab.host('m1').exec('docker node ls')).code === 0 ? undefined : true,
    )
    expect(await done('recover', site.file, '--without', 'm2,m4')).toMatch(/^-> swarm-quorum-loss/m)
    await done('recover', 'swarm-quorum-loss', site.file, '--give-up', 'm2,m4', '--yes-name', 'swarm-ha')
    expect(await nodes()).toEqual([member('m1'), ...workers])
  })

  test('those that were given up come back one after another', async () => {
    for (const host of ['m2', 'm4']) await lab.host(host).start()
    expect(await done('recover', site.file)).toMatch(/^-> site-rejoin/m)
    await done('recover', 'site-rejoin', site.file, '--yes-name', 'swarm-ha')
    expect(await nodes()).toEqual([member('m1'), member('m2'), member('m4'), ...workers])
    expect(await done('apply', site.file, '--yes')).toMatch(/\b0 changes\b/)
  })

  test('it comes back from a backup when every host is gone', async () => {
    const kept = await lab.host('m1').exec('echo kept | docker config create kept -')
    expect(kept.code, kept.err).toBe(0)
    site.set('backup', { to: { directory: 'backups' } })
    await done('backup', 'create', site.file, '--yes')
    await raiseHosts('swarm-ha.yml', options)
    await done('restore', site.file, '--yes-name', 'swarm-ha')
    expect(await nodes()).toEqual([member('m1'), member('m2'), member('m4'), ...workers])
    const there = await lab.host('m1').exec(`docker config ls --format '{{.ID}} {{.Name}}'`)
    expect(there.out).toBe(`${kept.out.trim()} kept\n`)
    expect(await done('apply', site.file, '--yes')).toMatch(/\b0 changes\b/)
  })
})
