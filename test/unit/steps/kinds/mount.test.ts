import { beforeAll, describe, expect, it } from 'vitest'
import { mountFact } from '../../../../src/steps/kinds/mount.ts'
import { NFS_DEFAULTS } from '../../../../src/steps/kinds/mountOptions.ts'
import { loadStepTools } from '../../../../src/steps/language/interpreters.ts'
import { matchesSubset } from '../../../../src/plan/check.ts'
import type { MountSpec } from '../../../../src/playbook/steps.ts'
import { runReal } from '../real.ts'
import { factKey } from '../../../../src/plan/fact.ts'
import { made, seen, createSetup, step, topologyOf, wrong } from '../toy.ts'

const mount = (more: Partial<MountSpec> = {}): MountSpec => ({
  kind: 'mount',
  path: '/mnt/data',
  state: 'mounted',
  source: 'nas:/export/data',
  type: 'nfs',
  options: 'rw,nfsvers=4',
  ...more,
})

const listing = `proc /proc proc rw 0 0
nas:/export/data /mnt/data nfs4 rw,relatime,vers=4.2 0 0
/dev/sdb1 /mnt/with\\040blank ext4 rw 0 0
# fstab
# <file system> <mount point>
nas:/export/data   /mnt/data  nfs  rw,nfsvers=4 0 0
# end
`

describe('a mount', () => {
  beforeAll(loadStepTools)

  it('holds now and at the next start', () => {
    const { goal, run } = made(mount())
    expect(goal).toMatchObject([
      {
        is: {
          now: { source: 'nas:/export/data', type: 'nfs', flags: { ro: false } },
          boot: { source: 'nas:/export/data', options: 'rw,nfsvers=4' },
        },
      },
    ])
    expect(run).toMatchObject([
      {
        exec: {
          argv: [
            'sh',
            '-c',
            expect.any(String),
            'runbook-step-mount',
            '/mnt/data',
            'nas:/export/data',
            'nfs',
            'rw,nfsvers=4',
          ],
        },
      },
    ])
  })

  it('is read from what kernel and table say', () => {
    const flags = { ro: false, nosuid: false, nodev: false, noexec: false }
    const see = (path: string, stdout = listing) => mountFact.parse({ code: 0, stdout, stderr: '' }, { path })
    expect(see('/mnt/data')).toEqual({
      now: { source: 'nas:/export/data', type: 'nfs', flags, nfs: NFS_DEFAULTS },
      boot: { source: 'nas:/export/data', type: 'nfs', options: 'rw,nfsvers=4' },
    })
    expect(see('/mnt/with blank')).toEqual({ now: { source: '/dev/sdb1', type: 'ext4', flags }, boot: null })
    expect(see('/mnt')).toEqual({ now: null, boot: null })
    expect(see('/mnt/data', listing.replace('# end\n', ''))).toBeUndefined()
    const probe = mountFact.probe({ path: '/' })
    expect(mountFact.parse(runReal(probe), { path: '/proc' })).toMatchObject({ now: { type: 'proc' } })
  })

  it('needs source and type, and words that the table can hold', () => {
    const { source: _, ...bare } = mount()
    expect(wrong(bare)).toMatchObject([expect.stringContaining("a mount needs 'source'")])
    expect(wrong(mount({ options: 'a b' }))).toMatchObject([
      expect.stringContaining('RB0907 steps.0.mount.options'),
    ])
    expect(wrong(mount({ path: '/' }))).toMatchObject([
      expect.stringContaining('is not allowed as a mount point'),
    ])
  })

  it('comes and goes once, and other lines of the table stay', async () => {
    const setup = createSetup(topologyOf([step(mount())]))
    const files = setup.simulation.hosts['m1']?.files ?? {}
    files['/etc/fstab'] = { content: '/dev/sda1 / ext4 defaults 0 1\n', mode: '0644' }
    expect((await setup.apply()).how).toEqual({ 'step.mount@m1:try-it': 'changed' })
    expect((await setup.apply()).how).toEqual({ 'step.mount@m1:try-it': 'already' })
    expect(files['/etc/fstab'].content).toBe(
      '/dev/sda1 / ext4 defaults 0 1\nnas:/export/data /mnt/data nfs rw,nfsvers=4 0 0\n',
    )
    const gone = createSetup(topologyOf([step(mount({ state: 'absent' }))]), setup.simulation)
    expect((await gone.apply()).how).toEqual({ 'step.mount@m1:try-it': 'changed' })
    expect((await gone.apply()).how).toEqual({ 'step.mount@m1:try-it': 'already' })
  })

  it('is not absent while /etc/fstab would mount it at the next start', async () => {
    const setup = createSetup(topologyOf([step(mount({ state: 'absent' }))]))
    const files = setup.simulation.hosts['m1']?.files ?? {}
    const root = '/dev/sda1 / ext4 defaults 0 1\n'
    files['/etc/fstab'] = { content: `${root}nas:/export/data /mnt/data nfs rw 0 0\n`, mode: '0644' }
    expect((await setup.apply()).how).toEqual({ 'step.mount@m1:try-it': 'changed' })
    expect(files['/etc/fstab'].content).toBe(root)
  })

  it('does not hold while the kernel has other NFS options than /etc/fstab', () => {
    const options = 'rw,lookupcache=positive,actimeo=3'
    const holdsWith = (inForce: string): boolean => {
      const stdout = `nas:/export/data /mnt/data nfs4 ${inForce} 0 0\n# fstab\nnas:/export/data /mnt/data nfs ${options} 0 0\n# end\n`
      const observed = mountFact.parse({ code: 0, stdout, stderr: '' }, { path: '/mnt/data' })
      return matchesSubset(made(mount({ options })).goal[0]?.is ?? null, observed)
    }
    expect(holdsWith('rw,vers=4.2,hard')).toBe(false)
    expect(holdsWith('rw,vers=4.2,acregmax=3,acdirmin=3,acdirmax=3,hard,lookupcache=pos')).toBe(true)
  })

  it.each(['UUID=0d0d-1', '/dev/disk/by-label/data', '/dev/vg/data', '/data/shared'])(
    'of %s holds under whatever name the kernel has for it',
    source => {
      expect(made(mount({ source, type: 'ext4' })).goal).toMatchObject([{ is: { boot: { source } } }])
      const observed = {
        now: { source: '/dev/sdb1', type: 'ext4', flags: { ro: false } },
        boot: { source, type: 'ext4', options: 'rw,nfsvers=4' },
      }
      expect(matchesSubset(made(mount({ source, type: 'ext4' })).goal[0]?.is ?? null, observed)).toBe(true)
      expect(
        matchesSubset(made(mount({ source, type: 'ext4' })).goal[0]?.is ?? null, { ...observed, now: null }),
      ).toBe(false)
    },
  )

  it('with other options is remounted, and does not hold before', async () => {
    const setup = createSetup(topologyOf([step(mount())]))
    await setup.apply()
    const after = createSetup(topologyOf([step(mount({ options: 'ro,noexec' }))]), setup.simulation)
    expect((await after.apply()).how).toEqual({ 'step.mount@m1:try-it': 'changed' })
    const [check] = made(mount({ options: 'ro,noexec' })).goal
    const see = (options: string) =>
      mountFact.parse(
        {
          code: 0,
          stdout: `nas:/export/data /mnt/data nfs4 ${options} 0 0\n# fstab\nnas:/export/data /mnt/data nfs ro,noexec 0 0\n# end\n`,
          stderr: '',
        },
        { path: '/mnt/data' },
      )
    expect(matchesSubset(check?.is ?? null, see('rw,relatime'))).toBe(false)
    expect(matchesSubset(check?.is ?? null, see('ro,noexec,relatime'))).toBe(true)
  })

  it('interrupts its users if it is remounted, and nobody if it is new or only missing from fstab', () => {
    const rate = (options: string, stdout: string) => {
      const query = { fact: mountFact.name, host: 'm1', args: { path: '/mnt/data' } }
      const answer = mountFact.parse({ code: 0, stdout, stderr: '' }, query.args) ?? null
      return made(mount({ options }), {}, new Map([...seen, [factKey(query), answer]])).risk
    }
    expect(rate('ro,nfsvers=4', listing)).toBe('interrupts')
    expect(rate('ro,nfsvers=4', 'proc /proc proc rw 0 0\n# fstab\n# end\n')).toBe('none')
    expect(rate('rw,nfsvers=4', listing.replace(/# fstab[^]*/, '# fstab\n# end\n'))).toBe('none')
  })

  it('fails, naming the other source, when the path is mounted already', async () => {
    const setup = createSetup(topologyOf([step(mount({ source: 'old:/x' }))]))
    await setup.apply()
    const { run } = await createSetup(topologyOf([step(mount())]), setup.simulation).apply()
    expect([...run.steps.values()][0]?.failure).toMatchObject({
      why: 'exit',
      lastLines: ['/mnt/data already has old:/x mounted; unmount it first'],
    })
  })
})
