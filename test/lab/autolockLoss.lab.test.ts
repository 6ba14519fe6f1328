import { afterAll, beforeAll, describe, expect, test } from 'vitest'
import { until } from './command.ts'
import { labDown } from './harness.ts'
import { whyNoLab } from './machine.ts'
import { stopAtFirstFailure } from './ordered.ts'
import { outputOf } from './run.ts'
import { raiseExample, raiseHosts, type Site } from './shipped.ts'

const reason = await whyNoLab()
if (reason !== undefined) console.warn(`skipped: this machine cannot carry a lab: ${reason}`)

const options = { without: ['w1', 'w2'] }

describe.skipIf(reason !== undefined)('a swarm with autolock, on real engines', () => {
  let site: Site
  let key = ''
  stopAtFirstFailure()
  beforeAll(async () => {
    site = await raiseExample('swarm-ha.yml', options)
    site.set('swarm.workers', [])
    site.set('swarm.nodes', {})
    site.set('swarm.autolock', true)
    site.set('backup', { to: { directory: 'backups' }, swarmHost: 'm1' })
  })
  afterAll(async () => {
    await labDown()
    site.discard()
  })

  const onM1 = async (command: string): Promise<string> =>
    (await site.lab.host('m1').exec(command)).out.trim()
  const expectSameSwarmWithSameKey = async (): Promise<void> => {
    expect(await onM1(`docker config ls --format '{{.Name}}'`)).toBe('kept')
    expect(await onM1('docker swarm unlock-key -q')).toBe(key)
    expect(await onM1('head -n 1 /var/lib/docker/swarm/certificates/swarm-node.key')).toContain('ENCRYPTED')
    expect(await onM1(`systemctl restart docker; docker info --format '{{.Swarm.LocalNodeState}}'`)).toBe(
      'locked',
    )
    await onM1(`echo ${key} | docker swarm unlock`)
    await until('m1 to open its Raft log', 60_000, async () =>
      (await onM1(`docker config ls --format '{{.Name}}'`)) === 'kept' ? true : undefined,
    )
  }

  test('is built and backed up', async () => {
    await site.done('apply', site.file, '--yes')
    await onM1('echo kept | docker config create kept -')
    key = await onM1('docker swarm unlock-key -q')
    expect(key).toMatch(/^SWMKEY-1-/)
    await site.done('backup', 'create', site.file, '--yes')
  })

  test('gets its quorum back from one manager, which a wrong key leaves as it was', async () => {
    for (const host of ['m2', 'm3']) await site.lab.host(host).kill()
    await until('a swarm without a leader', 60_000, async () =>
      (await site.lab.host('m1').exec('docker node ls')).code === 0 ? undefined : true,
    )
    site.set('swarm.unlockKey', 'env:UNLOCK_KEY')
    site.env['UNLOCK_KEY'] = `SWMKEY-1-${'A'.repeat(43)}`
    const refused = await site.run([
      'recover',
      'swarm-quorum-loss',
      site.file,
      '--without',
      'm2,m3',
      '--yes-name',
      'swarm-ha',
    ])
    expect(refused.out + refused.err).toContain('the unlock key does not open')
    expect(await onM1(`docker info --format '{{.Swarm.ControlAvailable}}'`)).toBe('true')
    site.env['UNLOCK_KEY'] = key
    const [, run = ''] = /runbook resume (\S+)/.exec(refused.out + refused.err) ?? []
    let resumed = await site.run(['resume', run, '--yes'])
    // A race in Docker decides whether this advice comes.
    for (let times = 0; times < 5 && resumed.out.includes('run: systemctl restart docker'); times++) {
      console.info('follows the advice to restart the engine')
      await onM1(`systemctl restart docker; echo ${key} | docker swarm unlock`)
      resumed = await site.run(['resume', run, '--yes'])
    }
    expect(outputOf(resumed) + resumed.err).not.toContain(key.slice(9))
    await expectSameSwarmWithSameKey()
  })

  test('comes back from its backup when every host and the key are gone', async () => {
    site.remove('swarm.unlockKey')
    await raiseHosts('swarm-ha.yml', options)
    await site.done('restore', site.file, '--yes-name', 'swarm-ha')
    expect(await onM1(`docker node ls --format '{{.Status}}'`)).toBe('Ready\nReady\nReady')
    expect(await site.done('apply', site.file, '--yes')).toMatch(/\b0 changes\b/)
    await expectSameSwarmWithSameKey()
  })
})
