import { createHash } from 'node:crypto'
import { beforeAll, describe, expect, it } from 'vitest'
import { ensureEngineState } from '../../../../src/simulated/state/docker.ts'
import { needsStorageMigration, canMigrateStorage } from '../../../../src/procedures/apply/dtr/changes.ts'
import { listDtrFindings } from '../../../../src/procedures/apply/dtr/findings.ts'
import { readDtrMembership } from '../../../../src/diagnosis/dtrMembers.ts'
import type { ClusterStatus } from '../../../../src/products/dtr/clusterStatus.ts'
import { dtrClusterQuery, asDtrTopology } from '../../../../src/products/dtr/queries.ts'
import type { StorageSettings } from '../../../../src/products/dtr/settings.ts'
import {
  simulateSetReadOnlyAndCopyImages,
  simulateReplicaCrash,
  type SimulatedDtr,
  getSimulatedDtr,
} from '../../../../src/simulated/state/dtr.ts'
import { getOsState } from '../../../../src/os/bareHost.ts'
import { factKey } from '../../../../src/plan/fact.ts'
import type { Json } from '../../../../src/plan/step.ts'
import type { StorageSpec, Topology } from '../../../../src/playbook/topology.ts'
import { publicStorageSettings } from '../../../../src/products/dtr/storageLocation.ts'
import { rehearse } from '../../../../src/simulator/rehearse.ts'
import type { Simulation } from '../../../../src/simulator/simulation.ts'
import { built, observe, pair, playbook, createSetup, watched } from '../../../simulation/matrix/pairs.ts'
import { listDueSteps } from '../dueSteps.ts'
import { setEngineInactive, setHostDown, wipeReplica } from '../rawDamage.ts'
import { CANARY } from './onSimulator.ts'
import { healthOf } from '../../../support/members.ts'

const BUCKET = {
  kind: 's3',
  bucket: 'b',
  region: 'eu-west-1',
  rootDirectory: '',
  secure: true,
  skipVerify: false,
  v4auth: true,
} as const
const accepts = [{ code: 'RB0882', reason: 'backed up by hand' }]
const id = (host: string): string => `${host.slice(1).repeat(11)}a`

let three: Simulation
let five: Simulation
beforeAll(async () => {
  ;[three, five] = await Promise.all([built('three'), built('five')])
})
const changed = (simulation: Simulation, change: (simulation: Simulation) => void): Simulation => {
  const copy = structuredClone(simulation)
  change(copy)
  for (const host of Object.values(copy.hosts)) host.jobs = {}
  return copy
}
const will = async (topology: Topology, simulation: Simulation) => {
  const observation = await observe(
    topology,
    changed(simulation, () => undefined),
  )
  const ids = listDueSteps(observation.plan, observation.facts)
  return {
    observation,
    steps: observation.plan.steps.filter(step => ids.includes(step.id) && step.kind.startsWith('dtr.')),
    codes: observation.findings.filter(one => one.severity === 'error').map(one => one.code),
  }
}

describe('members that left the playbook', () => {
  it('stay, and are named, without --prune', async () => {
    const { steps, codes } = await will(playbook(['d1', 'd2', 'd3']), five)
    expect(codes).toEqual(['RB0855'])
    expect(steps.filter(step => step.kind === 'dtr.remove')).toEqual([])
  })

  it('go when they are listed as absent, only those', async () => {
    const { steps, codes } = await will(
      playbook(['d1', 'd2', 'd3'], { absent: { replicas: [id('d5')], nodes: [] } }),
      five,
    )
    expect(codes).toEqual(['RB0855'])
    expect(steps.map(step => step.id)).toContain(`dtr.remove@d1:${id('d5')}`)
    expect(steps.map(step => step.id)).not.toContain(`dtr.remove@d1:${id('d4')}`)
  })

  it('go one a run, drained first, through another, irreversibly; 5 to 3 to 1', async () => {
    const { steps } = await will(playbook(['d1', 'd2', 'd3'], { prune: true }), five)
    const removals = steps.filter(step => step.kind === 'dtr.remove')
    expect(removals.map(step => [step.id, step.risk])).toEqual([
      [`dtr.remove@d1:${id('d4')}`, 'irreversible'],
      [`dtr.remove@d1:${id('d5')}`, 'irreversible'],
    ])
    const [first] = removals
    const words = JSON.stringify(first?.run)
    expect(words.indexOf('"drain"')).toBeGreaterThan(0)
    expect(words.indexOf('"drain"')).toBeLessThan(words.indexOf('"remove"'))
    expect(words.indexOf('runbook-haproxy-idle')).toBeLessThan(words.indexOf('"remove"'))
    expect(removals[1]?.needs).toEqual([first?.id])
    expect(
      await pair({ name: 'five', simulation: five }, 'three', playbook(['d1', 'd2', 'd3'], { prune: true })),
    ).toMatchObject({ end: 'reached' })
    expect(
      await pair({ name: 'three', simulation: three }, 'one', playbook(['d1'], { prune: true })),
    ).toMatchObject({ end: 'reached' })
  })
})

describe('a failed replica', () => {
  it('goes before anything joins', async () => {
    const found = changed(five, simulation => {
      wipeReplica(simulation, 'd5')
      wipeReplica(simulation, 'd2')
    })
    const { steps } = await will(playbook(['d1', 'd2', 'd3', 'd4', 'd5']), found)
    const kinds = steps.map(step => step.kind)
    expect(kinds.lastIndexOf('dtr.remove')).toBeLessThan(kinds.indexOf('dtr.join'))
    const removals = steps.filter(step => step.kind === 'dtr.remove')
    expect(removals.map(step => step.id)).toEqual([`dtr.remove@d1:${id('d2')},${id('d5')}`])
  })

  it('is replaced on another host, its dead one out of reach and out of the playbook', async () => {
    const topology = playbook(['d1', 'd2', 'd4'], { prune: true })
    const { d3: _dead, ...hosts } = topology.hosts
    const without = {
      ...topology,
      hosts,
      docker: { ...topology.docker, hosts: topology.docker.hosts.filter(host => host !== 'd3') },
      ...(topology.ucp && {
        ucp: { ...topology.ucp, workers: topology.ucp.workers.filter(host => host !== 'd3') },
      }),
    }
    const found = changed(three, simulation => {
      simulateReplicaCrash(simulation, id('d3'))
      setHostDown(simulation, 'd3')
    })
    const { steps } = await will(without, found)
    expect(steps.map(step => step.kind).slice(0, 2)).toEqual(['dtr.remove', 'dtr.join'])
    expect(steps[0]?.title).toContain('failed replica')
  })

  it('is not given its name again, however the registry writes it', async () => {
    const found = changed(three, simulation => {
      const dtr = getSimulatedDtr(simulation)
      if (dtr) dtr.externalHost = `${dtr.externalHost.toUpperCase()}:443`
    })
    expect((await will(playbook(['d1', 'd2', 'd3']), found)).steps).toEqual([])
  })

  it('is no reason to refuse the next plan when it has gone and joined anew', async () => {
    const says = playbook(['d1', 'd2', 'd3'], { absent: { nodes: [], replicas: [id('d2')] } })
    const { observation, steps, codes } = await will(says, three)
    expect([steps, codes]).toEqual([[], []])
    expect(observation.findings.filter(one => one.code === 'RB0878')).toMatchObject([
      { severity: 'warning', message: expect.stringContaining('but is kept') as string },
    ])
  })

  it('is not joined around while the majority is gone', async () => {
    const found = changed(three, simulation => {
      wipeReplica(simulation, 'd2')
      wipeReplica(simulation, 'd3')
    })
    const { codes } = await will(playbook(['d1', 'd2', 'd3'], { prune: true }), found)
    expect(codes).toContain('RB0891')
  })

  it('is called nothing but lost while its majority is gone, whatever a start may bring', async () => {
    const found = changed(three, simulation => {
      wipeReplica(simulation, 'd1')
      wipeReplica(simulation, 'd3')
    })
    const { observation } = await will(playbook(['d1', 'd2', 'd3']), found)
    const output = observation.findings.filter(({ severity }) => severity === 'error')
    expect(output.map(({ code }) => code)).toEqual(['RB0891', 'RB0885'])
    expect(output[1]?.message).toMatch(/while the registry is without its quorum$/)
  })
})

describe('a member that goes when another has joined', () => {
  it('is asked for just before the join: one that died meanwhile would have it refused, and goes first in another plan', async () => {
    const { steps } = await will(playbook(['d1', 'd2', 'd4'], { prune: true }), three)
    const [join] = steps.filter(step => step.kind === 'dtr.join' && step.host === 'd4')
    expect(join?.requires).toContainEqual(
      expect.objectContaining({ fact: 'dtr.unwell', host: 'd1', is: { unwell: false } }),
    )
    expect(JSON.stringify(join?.requires)).toContain(id('d3'))
  })
})

describe('replicas that get other ids on their hosts', () => {
  it('are replaced one after the other: the registry never comes down to one member', async () => {
    const same = playbook(['d1', 'd2', 'd3'], { prune: true })
    if (!same.dtr) throw new Error('there is a registry')
    const replicas = same.dtr.replicas.map((one, i) =>
      i === 0 ? one : { ...one, id: `${one.id.slice(0, 11)}b` },
    )
    const renamed = { ...same, dtr: { ...same.dtr, replicas } }
    const { steps, codes } = await will(renamed, three)
    expect(codes).toEqual([])
    expect(steps.map(step => step.id)).toEqual([
      `dtr.remove@d1:${id('d2')}`,
      'dtr.join@d2',
      'dtr.putBack@d2',
      `dtr.remove@d1:${id('d3')}`,
      'dtr.join@d3',
      'dtr.putBack@d3',
      'dtr.whole@d1',
    ])
    expect(await pair({ name: 'three', simulation: three }, 'renamed', renamed)).toMatchObject({
      end: 'reached',
    })
  })
})

describe('a stray', () => {
  it('is destroyed only on demand, and only when the registry answers that it is no member', async () => {
    const found = changed(three, simulation => {
      Reflect.deleteProperty(getSimulatedDtr(simulation)?.members ?? {}, id('d3'))
    })
    const quiet = await will(playbook(['d1', 'd2', 'd3']), found)
    expect(quiet.steps.filter(step => step.kind === 'dtr.destroy')).toEqual([])
    const pruned = await will(playbook(['d1', 'd2', 'd3'], { prune: true }), found)
    const [destroy] = pruned.steps.filter(step => step.kind === 'dtr.destroy')
    expect(JSON.stringify(destroy?.run[0])).toContain('runbook-dtr-unknown')
    const silent = changed(found, simulation => {
      for (const host of ['d1', 'd2', 'd3'])
        for (const one of Object.values(ensureEngineState(simulation, host).containers)) one.exitCode = 137
    })
    const unknown = await will(playbook(['d1', 'd2', 'd3'], { prune: true }), silent)
    expect(unknown.steps.filter(step => step.kind === 'dtr.destroy')).toEqual([])
  })
})

describe('an upgrade', () => {
  it('shows its hops and wants a backup accepted', async () => {
    const old = changed(three, simulation => {
      for (const host of ['d1', 'd2', 'd3'])
        for (const one of Object.values(ensureEngineState(simulation, host).containers))
          if (one.labels['com.docker.dtr.version'] !== undefined)
            one.labels['com.docker.dtr.version'] = '2.5.14'
    })
    const refused = await will(playbook(['d1', 'd2', 'd3']), old)
    expect(refused.codes).toEqual(['RB0882'])
    expect(refused.observation.findings.find(one => one.code === 'RB0851')?.message).toContain(
      '2.5.14 → 2.6.15 → 2.7.6',
    )
    const { steps, observation } = await will(playbook(['d1', 'd2', 'd3'], { accepts }), old)
    expect(steps.filter(step => step.kind === 'dtr.upgrade').map(step => step.title)).toEqual([
      'Upgrade the registry from 2.5.14 to 2.6.15 with mirantis/dtr:2.6.15 (hop 1 of 2)',
      'Upgrade the registry from 2.6.15 to 2.7.6 with docker/dtr:2.7.6 (hop 2 of 2)',
    ])
    // The job that links blobs anew must not be cut off by the next hop.
    const { performance } = await watched(observation.plan, old)
    const began = performance.events.flatMap(event =>
      event.kind === 'op-started' && / upgrade --ucp-url/.test(event.shown) ? [Date.parse(event.at)] : [],
    )
    expect(began).toHaveLength(2)
    expect((began[1] ?? 0) - (began[0] ?? 0)).toBeGreaterThan(900_000)
  })
})

describe('an upgrade that broke off half way', () => {
  const half = (
    change: (simulation: Simulation) => void,
    behind = ['d2', 'd3'],
    version = '2.6.15',
  ): Simulation =>
    changed(three, simulation => {
      for (const host of behind)
        for (const one of Object.values(ensureEngineState(simulation, host).containers))
          if (one.labels['com.docker.dtr.version'] !== undefined)
            one.labels['com.docker.dtr.version'] = version
      change(simulation)
    })
  const renamed = (simulation: Simulation): void => {
    Object.assign(getSimulatedDtr(simulation) ?? {}, { externalHost: 'old.example.com' })
  }
  const wanted = playbook(['d1', 'd2', 'd3'], { accepts })

  it('is ended between the removal of a lost member and its joining anew, another client name last', async () => {
    const found = half(simulation => {
      wipeReplica(simulation, 'd3')
      renamed(simulation)
    })
    const { codes, steps } = await will(wanted, found)
    expect(codes).toEqual([])
    expect(steps.map(step => step.id)).toEqual([
      `dtr.remove@d1:${id('d3')}`,
      'dtr.upgrade@d1:2.7.6',
      'dtr.join@d3',
      'dtr.putBack@d3',
      'dtr.reconfigure@d1:front',
      'dtr.whole@d1',
      'dtr.balanceLogins@d1',
    ])
    expect(await pair({ name: 'half', simulation: found }, 'three', wanted)).toMatchObject({ end: 'reached' })
  })

  it('is ended after all have stopped, and the name that nobody could tell is put right in the same run', async () => {
    const found = half(simulation => {
      for (const host of ['d1', 'd2', 'd3']) simulateReplicaCrash(simulation, id(host))
      renamed(simulation)
    })
    expect(await pair({ name: 'stopped', simulation: found }, 'three', wanted)).toMatchObject({
      end: 'reached',
    })
  })

  it('is ended where one was off, whose version nobody could tell, and beside what is no member', async () => {
    const off = half(simulation => {
      setEngineInactive(simulation, 'd3')
    })
    expect(await pair({ name: 'off', simulation: off }, 'three', wanted)).toMatchObject({ end: 'reached' })
    const stray = half(simulation => {
      Reflect.deleteProperty(getSimulatedDtr(simulation)?.members ?? {}, id('d1'))
    })
    const pruned = { ...wanted, prune: true } as const
    expect(await pair({ name: 'stray', simulation: stray }, 'three', pruned)).toMatchObject({
      end: 'reached',
    })
  })

  it('never takes the newer ones back: not where the playbook went back, nor on the way to a later minor', async () => {
    for (const ahead of ['d1', 'd3']) {
      const found = half(() => undefined, [ahead], '2.7.9')
      expect((await will(wanted, found)).codes, ahead).toEqual(['RB0880'])
    }
    const found = half(() => undefined, ['d1'], '2.7.9')
    const { steps } = await will(playbook(['d1', 'd2', 'd3'], { accepts }, '2.8.2'), found)
    expect(steps.map(step => step.id)).toEqual(['dtr.upgrade@d1:2.8.2'])
  })
})

it.each([
  ['d1', 600],
  ['d3', -600],
])('says of a clock that is off that nothing can be said: %s by %s s', async (host, seconds) => {
  const found = changed(three, simulation => {
    getOsState(simulation, host).skewMs = seconds * 1000
  })
  const topology = playbook(['d1', 'd2', 'd3'])
  const { codes, observation } = await will(topology, found)
  expect(codes).toEqual(['RB0897'])
  expect(healthOf('DTR', topology, observation.facts)).toMatchObject({ state: 'unknown' })
})

describe('a replica whose engine is off', () => {
  it.each([[['d3']], [['d1']], [['d2', 'd3']]])(
    '%s: comes back with it, and nobody is removed',
    async hosts => {
      const found = changed(three, simulation => {
        for (const host of hosts) setEngineInactive(simulation, host)
      })
      const wanted = playbook(['d1', 'd2', 'd3'])
      const { codes, steps } = await will(wanted, found)
      expect(codes).toEqual([])
      expect(steps.filter(step => ['dtr.remove', 'dtr.join', 'dtr.install'].includes(step.kind))).toEqual([])
      expect(await pair({ name: 'off', simulation: found }, 'three', wanted)).toMatchObject({
        end: 'reached',
      })
    },
  )

  it('with every other engine: the plan does not promise a reconfigure that is not needed', async () => {
    const simulation = changed(three, found => {
      for (const host of Object.keys(found.hosts)) setEngineInactive(found, host)
    })
    const ending = await pair({ name: 'off', simulation }, 'three', playbook(['d1', 'd2', 'd3']))
    expect(ending).toMatchObject({ end: 'reached', fidelity: { strays: [] } })
  })
})

describe('settings that differ', () => {
  const moved = (
    storage: SimulatedDtr['storage'],
    store: string,
    change: (simulation: Simulation) => void = () => undefined,
  ) =>
    changed(three, simulation => {
      const dtr = getSimulatedDtr(simulation)
      if (!dtr) throw new Error('there is a registry')
      dtr.storage = storage
      for (const tag of Object.values(dtr.tags)) tag.stores = [store]
      change(simulation)
    })
  const says = playbook(['d1', 'd2', 'd3'], { accepts: [{ code: 'RB0858', reason: 'copied on Sunday' }] })
  const copy = (simulation: Simulation): void => {
    simulateSetReadOnlyAndCopyImages(
      simulation,
      publicStorageSettings(says.storage) as SimulatedDtr['storage'],
    )
  }

  it.each([
    [
      'another export',
      { kind: 'nfs', url: 'nfs://198.51.100.99/old' },
      'nfs://198.51.100.99/old',
      ['RB0859', 'RB0895'],
    ],
    ['an object store', { kind: 's3', bucket: 'old' }, 's3:old', ['RB0895']],
  ])(
    'moves storage from %s only when images are copied there, and keeps them whole',
    async (_, old, store, lacks) => {
      expect((await will(playbook(['d1', 'd2', 'd3']), moved(old, store))).codes).toEqual(['RB0858'])
      expect((await will(says, moved(old, store))).codes).toEqual(lacks)
      const ready = moved(old, store, copy)
      const { observation, steps, codes } = await will(says, ready)
      expect(codes).toEqual([])
      expect(steps.map(step => [step.id, step.risk])).toEqual([
        ['dtr.migrate@d1', 'irreversible'],
        ['dtr.balanceLogins@d1', 'interrupts'],
      ])
      const { performance } = await watched(observation.plan, ready)
      expect(performance.run.outcome).toBe('done')
      // The export of another server is let go of before the new one is added.
      const exports = performance.argv.flatMap(
        line => /--nfs-storage-url (.*?) *--storage-migrated/.exec(line)?.[1] ?? [],
      )
      expect(exports).toEqual([...(old.kind === 'nfs' ? [''] : []), 'nfs://198.51.100.40/export/dtr'])
      const after = getSimulatedDtr(performance.simulation)
      expect(Object.keys(after?.tags ?? {})).toEqual(Object.keys(getSimulatedDtr(three)?.tags ?? {}))
      expect(after).toMatchObject({ storage: publicStorageSettings(says.storage), readOnly: false })
    },
  )

  it.each([
    ['an export', {}],
    ['an export with options', { options: 'rw,nfsvers=4' }],
  ])(
    'moves images off the disk of the one replica before others join: %s, which have no way to that disk',
    async (_, more) => {
      const { storage } = says
      if (storage.kind !== 'nfs') throw new Error('an export is wanted')
      const one = changed(await built('one'), simulation => {
        const dtr = getSimulatedDtr(simulation)
        if (!dtr) throw new Error('there is a registry')
        dtr.storage = { kind: 'local' }
        for (const tag of Object.values(dtr.tags)) tag.stores = [`local:${id('d1')}`]
        copy(simulation)
      })
      const { observation, steps, codes } = await will({ ...says, storage: { ...storage, ...more } }, one)
      expect(codes).toEqual([])
      expect(steps.map(step => step.id)).toEqual([
        'dtr.migrate@d1',
        'dtr.join@d2',
        'dtr.join@d3',
        'dtr.whole@d1',
        'dtr.balanceLogins@d1',
      ])
      const { performance } = await watched(observation.plan, one)
      expect(performance.run.outcome).toBe('done')
      expect(getSimulatedDtr(performance.simulation)).toMatchObject({
        storage: publicStorageSettings(storage),
        readOnly: false,
      })
      expect(
        (await will({ ...says, storage: { ...storage, ...more } }, performance.simulation)).steps,
      ).toEqual([])
    },
  )

  it('moves them with the version that runs, where an upgrade is to come', async () => {
    const one = changed(await built('one'), simulation => {
      const dtr = getSimulatedDtr(simulation)
      if (!dtr) throw new Error('there is a registry')
      dtr.storage = { kind: 'local' }
      for (const tag of Object.values(dtr.tags)) tag.stores = [`local:${id('d1')}`]
      for (const { labels } of Object.values(ensureEngineState(simulation, 'd1').containers))
        if (labels['com.docker.dtr.version']) labels['com.docker.dtr.version'] = '2.6.10'
      copy(simulation)
    })
    const wanted = { ...says, accepts: [...(says.accepts ?? []), ...accepts] }
    const { observation, steps, codes } = await will(wanted, one)
    expect(codes).toEqual([])
    expect(steps.map(step => step.kind)).toEqual([
      'dtr.migrate',
      'dtr.join',
      'dtr.join',
      'dtr.upgrade',
      'dtr.whole',
      'dtr.balanceLogins',
    ])
    const { performance } = await watched(observation.plan, one)
    expect(performance.run.outcome).toBe('done')
    expect(performance.argv.find(line => line.includes('--storage-migrated'))).toContain('dtr:2.6.10 ')
    expect(Object.keys(getSimulatedDtr(performance.simulation)?.tags ?? {})).toEqual(
      Object.keys(getSimulatedDtr(one)?.tags ?? {}),
    )
  })

  it('sees that another folder or endpoint is another storage, though the bucket has the same name', async () => {
    const s3: StorageSpec = {
      kind: 's3',
      bucket: 'b',
      region: 'r',
      rootDirectory: '/dtr/',
      endpoint: 'https://new:9000',
      secure: true,
      skipVerify: false,
      v4auth: true,
    }
    const codesFor = async (rootdirectory: string, regionendpoint: string) => {
      const now = { kind: 's3', bucket: 'b', region: 'r', rootdirectory, regionendpoint }
      const found = moved(now, 's3:b/dtr')
      return (await will(playbook(['d1', 'd2', 'd3'], { storage: s3 }), found)).codes
    }
    expect(await codesFor('dtr', 'new:9000/')).toEqual([])
    expect(await codesFor('/old', 'https://new:9000')).toEqual(['RB0858'])
    expect(await codesFor('/dtr', 'https://old:9000')).toEqual(['RB0858'])
  })

  it('takes a playbook that names no folder and no endpoint for the whole bucket at Amazon', async () => {
    const s3 = { kind: 's3', bucket: 'b', region: 'eu-west-1' } as const
    const whole: StorageSpec = { ...s3, rootDirectory: '', secure: true, skipVerify: false, v4auth: true }
    const codesFor = async (more: object) =>
      (await will(playbook(['d1', 'd2', 'd3'], { storage: whole }), moved({ ...s3, ...more }, 's3:b'))).codes
    expect(await codesFor({ rootdirectory: '/', regionendpoint: 's3.eu-west-1.amazonaws.com' })).toEqual([])
    expect(await codesFor({ rootdirectory: '/dtr' })).toEqual(['RB0858'])
    expect(await codesFor({ regionendpoint: 'https://minio:9000' })).toEqual(['RB0858'])
  })

  it.each<[string, StorageSpec, StorageSettings]>([
    [
      "Amazon's endpoint and the whole bucket, written out",
      { ...BUCKET, rootDirectory: '/', endpoint: 'https://s3.eu-west-1.amazonaws.com' },
      { kind: 's3', bucket: 'b', region: 'eu-west-1' },
    ],
    [
      'an endpoint with its port, in capitals',
      { ...BUCKET, endpoint: 'https://MinIO.example.com' },
      { kind: 's3', bucket: 'b', region: 'eu-west-1', regionendpoint: 'https://minio.example.com:443/' },
    ],
    [
      'an export with a slash behind it',
      { kind: 'nfs', url: 'nfs://NAS/export/Dtr/' },
      { kind: 'nfs', url: 'nfs://nas/export/Dtr' },
    ],
    [
      'an export of a server with an IPv6 address',
      { kind: 'nfs', url: 'nfs://[2001:db8::1]/dtr' },
      { kind: 'nfs', url: 'nfs://2001:db8::1/dtr' },
    ],
    [
      'a path with a slash behind it',
      { kind: 'path', path: '/mnt/dtr/' },
      { kind: 'path', path: '/mnt/dtr' },
    ],
  ])('takes %s for the storage that it is', (_, storage, now) => {
    expect(needsStorageMigration(storage, { storage: now, empty: false })).toBe(false)
  })

  it.each(['rootdirectory', 'regionendpoint'])('tells buckets apart of which only one has a %s', key => {
    const storage = { kind: 's3', bucket: 'b', region: 'eu-west-1', [key]: 'other' }
    expect(needsStorageMigration(BUCKET, { storage, empty: false })).toBe(true)
  })

  it('tells folders apart that differ in case alone', () => {
    const now = { storage: { kind: 'nfs', url: 'nfs://nas/export/dtr' }, empty: false }
    expect(needsStorageMigration({ kind: 'nfs', url: 'nfs://nas/export/DTR' }, now)).toBe(true)
  })

  it('does not call a switch done after which an image is not whole, and lets nobody push then', async () => {
    const old = { kind: 's3', bucket: 'old' }
    const half = moved(old, 's3:old', simulation => {
      const dtr = getSimulatedDtr(simulation)
      if (dtr) dtr.readOnly = true
    })
    const { observation, codes } = await will(says, half)
    expect(codes).toEqual([])
    const { performance } = await watched(observation.plan, half)
    expect(performance.run.outcome).toBe('failed')
    expect(getSimulatedDtr(performance.simulation)?.readOnly).toBe(true)
  })

  it('lets no replica go that has images on its own disk: no other has them', async () => {
    const found = moved({ kind: 'local' }, `local:${id('d2')}`)
    const one = playbook(['d1'], { prune: true, storage: { kind: 'local' } })
    const { codes, observation } = await will(one, found)
    expect(codes).toEqual(['RB0807'])
    expect(observation.findings.find(({ code }) => code === 'RB0807')?.message).toContain(`${id('d2')} on d2`)
    const accepted = { ...one, accepts: [{ code: 'RB0807', reason: 'copied to d1' }] }
    expect((await will(accepted, found)).codes).toEqual([])
    const empty = changed(found, simulation => {
      Object.assign(getSimulatedDtr(simulation) ?? {}, { repositories: [], tags: {} })
    })
    expect((await will(one, empty)).codes).toEqual([])
  })

  it('gives mount options for each replica: they count for the one that is named', async () => {
    const { storage } = says
    if (storage.kind !== 'nfs') throw new Error('an export is wanted')
    const ready = moved({ kind: 's3', bucket: 'old' }, 's3:old', copy)
    const { observation } = await will({ ...says, storage: { ...storage, options: 'rw,nfsvers=4' } }, ready)
    const { performance } = await watched(observation.plan, ready)
    expect(performance.run.outcome).toBe('done')
    const named = performance.argv.flatMap(
      line =>
        / reconfigure .*--existing-replica-id (\S+) .*--nfs-options rw,nfsvers=4 /s.exec(line)?.[1] ?? [],
    )
    expect(named).toEqual([id('d1'), id('d2'), id('d3')])
  })

  it.each(['2.6.3', '2.6.4'])('mounts an export anew only where the tags can be kept: %s', async version => {
    const { storage, dtr, ...rest } = playbook(['d1', 'd2', 'd3'])
    if (storage.kind !== 'nfs' || !dtr) throw new Error('an export is wanted')
    const topology = { ...rest, dtr: { ...dtr, version }, storage: { ...storage, options: 'rw,nfsvers=4' } }
    const old = changed(three, simulation => {
      for (const { host } of dtr.replicas)
        for (const { labels } of Object.values(ensureEngineState(simulation, host).containers))
          if (labels['com.docker.dtr.version']) labels['com.docker.dtr.version'] = version
    })
    const { observation, steps } = await will(topology, old)
    const isKept = version === '2.6.4'
    expect(steps.filter(step => step.id.endsWith(':mount'))).toHaveLength(isKept ? 3 : 0)
    expect(observation.findings.filter(({ code }) => code === 'RB0899')).toMatchObject(
      isKept ? [] : [{ severity: 'error' }],
    )
  })

  it('never switches storage with a version that would erase the tags', () => {
    const nfs = { kind: 'nfs', url: 'nfs://a/b' } as const
    const s3 = { kind: 's3' } as StorageSpec
    expect(['2.5.14', '2.6.3', '2.6.4', '2.7.0'].map(one => canMigrateStorage(one, nfs))).toEqual([
      false,
      false,
      true,
      true,
    ])
    expect(['2.6.4', '2.6.5', '2.6.6', '2.10.1'].map(one => canMigrateStorage(one, s3))).toEqual([
      false,
      false,
      true,
      true,
    ])
    expect(canMigrateStorage('2.9.0', { kind: 'local' })).toBe(false)
  })

  it('changes the web certificate with its key by environment, once, and keeps name and tags', async () => {
    const content = (file: string): string => `pretend content of ${file}\n`
    const pinned = (file: string) => ({
      file,
      sha256: createHash('sha256').update(content(file)).digest('hex'),
    })
    const base = playbook(['d1', 'd2', 'd3'])
    const certificates = { ca: pinned('ca.pem'), cert: pinned('new.pem'), key: { secret: 'file:key.pem' } }
    const topology = { ...base, ...(base.dtr && { dtr: { ...base.dtr, certificates } }) }
    const found = changed(three, simulation => {
      Object.assign(getSimulatedDtr(simulation) ?? {}, { webCertificate: 'the one of before\n' })
    })
    const { observation, steps } = await will(topology, found)
    expect(steps.map(step => step.id)).toEqual(['dtr.reconfigure@d1:front', 'dtr.balanceLogins@d1'])
    const { performance } = await watched(observation.plan, found)
    expect(performance.run.outcome).toBe('done')
    expect(getSimulatedDtr(performance.simulation)).toMatchObject({
      webCertificate: content('new.pem'),
      externalHost: getSimulatedDtr(found)?.externalHost,
      tags: getSimulatedDtr(found)?.tags,
    })
    expect(JSON.stringify([observation.plan, performance.events, performance.argv])).not.toContain(CANARY)
    expect(await pair({ name: 'certificate', simulation: found }, 'three', topology)).toMatchObject({
      end: 'reached',
    })
    const swept = await rehearse(observation.plan, createSetup(found), ({ at }) => at % 5 === 0)
    expect(swept).toMatchObject({ stuck: [], diverged: [], unfaithful: [], leaks: [] })
  })

  it('puts a replica on other ports out of the balancer and back', async () => {
    const found = changed(three, simulation => {
      const one = getSimulatedDtr(simulation)?.members[id('d2')]
      if (one) Object.assign(one, { httpPort: 8081, httpsPort: 4443 })
    })
    expect(
      await pair({ name: 'ports', simulation: found }, 'three', playbook(['d1', 'd2', 'd3'])),
    ).toMatchObject({ end: 'reached' })
  })
})

it('survives a sample of single faults on the way from five to three with a ghost', async () => {
  const found = changed(five, simulation => {
    wipeReplica(simulation, 'd2')
  })
  const { observation } = await will(playbook(['d1', 'd2', 'd3'], { prune: true }), found)
  const result = await rehearse(observation.plan, createSetup(found), ({ at }) => at % 17 === 0)
  expect(result).toMatchObject({ stuck: [], diverged: [], unfaithful: [], leaks: [] })
  // Whether the proof image is there cannot be told while a ghost is; everything else is as planned.
  expect(result.unplanned.filter(one => !one.startsWith('acceptance.'))).toEqual([])
  expect(result.cases).toBeGreaterThan(10)
})

it('is told by who went on alone, not by old members that came back together and stand first', async () => {
  const topology = playbook(['d1', 'd2', 'd3'])
  const wanted = asDtrTopology(topology)
  const [, , last] = wanted?.dtr.replicas ?? []
  if (!wanted || !last) throw new Error('three replicas')
  const facts = new Map((await observe(topology, three)).facts)
  expect(readDtrMembership(wanted, facts).members).toHaveLength(3)
  const key = factKey(dtrClusterQuery(wanted, last))
  const told = facts.get(key) as { readonly members: { readonly [id: string]: Json } }
  facts.set(key, { ...told, members: { [last.id]: told.members[last.id] ?? null } })
  const { reportingReplica, members, leftovers } = readDtrMembership(wanted, facts)
  expect(reportingReplica?.host).toBe('d3')
  expect(members.map(({ host }) => host)).toEqual(['d3'])
  expect(leftovers.map(({ host }) => host)).toEqual(['d1', 'd2'])
})

it.each([
  ['goes ahead if a replica has become healthy since the first answer', ['d1'], ['d2'], false],
  ['is refused if two replicas are unhealthy in every answer', ['d1', 'd2', 'd3'], ['d2', 'd3'], true],
])('an upgrade %s', async (_, reporters, unhealthyHosts, isRefused) => {
  const topology = playbook(['d1', 'd2', 'd3'], {}, '2.7.8')
  const wanted = asDtrTopology(topology)
  if (!wanted) throw new Error('three replicas')
  const facts = new Map((await observe(topology, three)).facts)
  for (const replica of wanted.dtr.replicas.filter(({ host }) => reporters.includes(host))) {
    const key = factKey(dtrClusterQuery(wanted, replica))
    const status = facts.get(key) as ClusterStatus
    const unhealthy = unhealthyHosts.map(id).map(id => [id, { ...status.members[id], ok: false }] as const)
    facts.set(key, { ...status, members: { ...status.members, ...Object.fromEntries(unhealthy) } })
  }
  expect(listDtrFindings(topology, facts).some(({ code }) => code === 'RB0885')).toBe(isRefused)
})
