import { expect, it, onTestFinished } from 'vitest'
import { guardPaths } from '../../../src/products/storage/share.ts'
import { listUpServers } from '../../../src/simulated/balancer/simulator.ts'
import { powerOff, powerOn, unmountShare } from '../../../src/simulated/faults/damage.ts'
import { getBlobStoreId, getSimulatedDtr } from '../../../src/simulated/state/dtr.ts'
import { FILLER } from '../../../src/simulated/state/registry.ts'
import { getSimulatedStore, setStoreFiles, updateStorageHost } from '../../../src/simulated/state/storage.ts'
import type { StatusReport } from '../../../src/views/status.ts'
import { findReplicaId } from '../../unit/products/rawDamage.ts'
import { editPlaybook, installForTest, operate, type Operated, operateOnce, succeed } from './operated.ts'

const [STATUS, REPAIR] = ['runbook status dtr-ha.yml', 'runbook repair dtr-ha.yml --yes']
const SHARE = 'path:/mnt/dtr'
const DIGEST = `sha256:${'a'.repeat(64)}`

async function installOnPath(): Promise<Operated> {
  const site = await operateOnce('DTR on a path', async () => {
    const bare = await operate('dtr-ha', '')
    editPlaybook(bare, /kind: nfs\n {2}url: .*/, 'kind: path\n  path: /mnt/dtr')
    await succeed(bare, 'runbook apply dtr-ha.yml --yes')
    return bare
  })
  onTestFinished(site.close)
  return site
}

/** Pushes a tag through one replica. Returns a function that lists the stores which have its layers. */
function pushThrough({ simulation }: Operated, host: string): () => readonly string[] | undefined {
  const dtr = getSimulatedDtr(simulation) ?? expect.fail()
  const store = getBlobStoreId(simulation, dtr, findReplicaId(simulation, host))
  dtr.tags[`team/app:${host}`] = { digest: DIGEST, stores: [store] }
  return () => getSimulatedDtr(simulation)?.tags[`team/app:${host}`]?.stores
}

const listPool = ({ simulation }: Operated) => listUpServers(simulation, 'lb1', 'dtr_https')

it.each(['d1', 'd3'])(
  'names %s without its share, and brings it back with what was pushed to it',
  async host => {
    const site = await installOnPath()
    unmountShare(site.simulation, host)
    const listStores = pushThrough(site, host)

    const { text, next } = await site.type(STATUS)
    expect(text).toMatch(
      new RegExp(
        `^dtr-ha: DOWN. Clients that reach ${host} cannot pull from dtr.example.com. ${host} \\S+ has not mounted the shared storage at /mnt/dtr; its clients cannot pull registry `,
      ),
    )
    expect(next).toEqual(['runbook repair dtr-ha.yml'])
    const refused = await site.type('runbook apply dtr-ha.yml --yes')
    expect([refused.code, refused.text]).toEqual([12, expect.stringContaining('RB1075')])

    await succeed(site, REPAIR)
    expect([listStores(), listPool(site)]).toEqual([[SHARE], ['d1', 'd2', 'd3']])
    expect((await succeed(site, STATUS)).text).toContain('Drift: none')
  },
)

it('backs DTR up through a replica with the share, and refuses to do so through the one without', async () => {
  const site = await installOnPath()
  const section = 'backup: { to: { directory: backups }, images: { copy: true } }\n'
  editPlaybook(site, /$/, `${section}accept: [{ code: RB0523, reason: test data }]\n`)
  unmountShare(site.simulation, 'd1')
  const listStores = pushThrough(site, 'd1')
  const backUp = 'runbook backup create dtr-ha.yml --yes'
  const { code, text } = await site.type(backUp)
  expect([code, text]).toEqual([21, expect.stringContaining('risk[RB1075]')])
  editPlaybook(site, /^backup: \{/m, 'backup: { replica: d1,')
  const refused = await site.type(backUp)
  expect(refused.code, refused.text).toBe(12)
  await site.sleep(60_000)
  await succeed(site, REPAIR)
  expect(listStores()).toEqual([SHARE])
  await succeed(site, backUp)
  await succeed(site, STATUS)
})

it('leaves a replica out of the pool until a person has mounted its share', async () => {
  const site = await installOnPath()
  unmountShare(site.simulation, 'd3')
  updateStorageHost(site.simulation, 'd3', { canMount: false })
  const listStores = pushThrough(site, 'd3')

  const stopped = await site.type(REPAIR)
  expect(stopped.text).toMatch(
    /Add the shared storage to \/etc\/fstab on d3, or mount it at \/mnt\/dtr there/,
  )
  expect([stopped.code, listPool(site)]).toEqual([18, ['d1', 'd2']])
  expect(getSimulatedStore(site.simulation, `${SHARE}@d3`).files).toEqual({})
  expect((await site.type(STATUS)).text).toMatch(
    /^dtr-ha: AT RISK. Images that were pushed to the disk of d3 cannot be pulled. d3 .*; it gets no clients/,
  )

  updateStorageHost(site.simulation, 'd3', { ownDisk: false })
  await succeed(site, REPAIR)
  expect([listStores(), listPool(site)]).toEqual([[SHARE], ['d1', 'd2', 'd3']])
})

it('restarts a replica whose container still has the folder beneath the mount', async () => {
  const site = await installOnPath()
  unmountShare(site.simulation, 'd3')
  updateStorageHost(site.simulation, 'd3', { ownDisk: false })
  expect((await site.type(STATUS)).text).toMatch(
    /^dtr-ha: DOWN. .* d3 \S+ still uses its own disk instead of/,
  )
  await succeed(site, REPAIR)
  expect(pushThrough(site, 'd3')()).toEqual([SHARE])
})

it('copies what the mount hides after a reboot, and restarts nothing', async () => {
  const site = await installOnPath()
  unmountShare(site.simulation, 'd3')
  const listStores = pushThrough(site, 'd3')
  powerOff(site.simulation, 'd3')
  powerOn(site.simulation, 'd3')
  await site.sleep(60_000)
  expect((await site.type(STATUS)).text).toMatch(
    /^dtr-ha: AT RISK. Images that .* d3 \S+ has uploaded data on its own disk/,
  )
  expect((await succeed(site, REPAIR)).text).toContain('done, 1 change')
  expect(listStores()).toEqual([SHARE])
})

it('claims no loss when no replica has the share', async () => {
  const site = await installOnPath()
  const listStores = pushThrough(site, 'd1')
  for (const host of ['d1', 'd2', 'd3']) unmountShare(site.simulation, host)
  expect((await site.type(STATUS)).text).toMatch(
    /^dtr-ha: DOWN. Nobody can pull from dtr.example.com. d1 to d3: has not mounted/,
  )
  await succeed(site, REPAIR)
  expect([listStores(), listPool(site)]).toEqual([[SHARE], ['d1', 'd2', 'd3']])
})

it('guards a running cluster without a restart, until a reset', async () => {
  const site = await installOnPath()
  const listGuardFiles = () =>
    Object.values(guardPaths).filter(path => site.simulation.hosts['d3']?.files[path])
  for (const path of listGuardFiles()) delete site.simulation.hosts['d3']?.files[path]
  expect((await succeed(site, 'runbook apply dtr-ha.yml --yes')).text).toContain('done, 1 change')

  powerOff(site.simulation, 'd3')
  updateStorageHost(site.simulation, 'd3', { ownDisk: true })
  powerOn(site.simulation, 'd3')
  await site.sleep(60_000)
  expect(listPool(site)).toEqual(['d1', 'd2'])
  expect((await site.type(STATUS)).text).toMatch(
    /^dtr-ha: AT RISK. .* d3 \S+ has not mounted the shared storage/,
  )

  await succeed(site, 'runbook reset dtr-ha.yml --yes-name dtr-ha')
  expect(listGuardFiles()).toEqual([])
})

it.each([
  ['stays as a worker', 'workers: [d3, w2]'],
  ['leaves the playbook', 'workers: [w2]'],
])('takes the guard off a former replica whose host %s', async (_, workers) => {
  const site = await installOnPath()
  const listGuarded = () =>
    ['d1', 'd2', 'd3'].filter(host =>
      Object.values(guardPaths).some(path => site.simulation.hosts[host]?.files[path]),
    )
  editPlaybook(site, '- host: d3', '- host: w1')
  editPlaybook(site, 'workers: [w1, w2]', workers)
  if (!workers.includes('d3')) editPlaybook(site, /^ {2}d3: .*\n/m, '')
  expect(listGuarded()).toEqual(['d1', 'd2', 'd3'])
  await succeed(site, 'runbook apply dtr-ha.yml --yes --prune')
  expect(listGuarded()).toEqual(['d1', 'd2'])
})

it('brings a member of the open-source registry back to its export', async () => {
  const site = await installForTest(
    'registry-ha',
    'backup: { to: { directory: backups } }\naccept: [{ code: RB0523, reason: test data }]\n',
  )
  unmountShare(site.simulation, 'r1')
  setStoreFiles(site.simulation, 'path:/srv/docker-registry@r1', { 'team/app:1': DIGEST })
  expect((await site.type('runbook status registry-ha.yml')).text).toMatch(
    /^registry-ha: DOWN. Clients that reach r1 cannot pull from \S+ r1 \S+ has not mounted the shared storage/,
  )
  const backUp = 'runbook backup create registry-ha.yml --yes'
  const { code, text } = await site.type(`${backUp} --backup meanwhile --verbose`)
  expect([code, text]).toEqual([21, expect.stringMatching(/on r2.*risk\[RB1075\]/)])
  await site.sleep(60_000)
  await succeed(site, 'runbook repair registry-ha.yml --yes')
  await succeed(site, backUp)
  expect(getSimulatedStore(site.simulation, 'nfs://198.51.100.40/export/registry').files['team/app:1']).toBe(
    DIGEST,
  )
  expect((await succeed(site, 'runbook status registry-ha.yml')).text).toContain('Drift: none')
})

it('names a replica that fails its clients for another cause', async () => {
  const site = await installForTest('dtr-ha')
  const listStores = pushThrough(site, 'd2')
  updateStorageHost(site.simulation, 'd1', { ownDisk: true })
  const readReport = async () => JSON.parse((await site.type(`${STATUS} --json`)).stdout) as StatusReport
  const { verdict, causes } = await readReport()
  expect([verdict, causes[0]?.hosts]).toEqual(['down', ['d1']])
  expect(causes[0]?.problem).toContain('passes its health check, but a pull through it fails')

  // Its storage now has all images, and takes no more.
  const ownStore = `${listStores()?.[0]}@d1`
  for (const { stores } of Object.values(getSimulatedDtr(site.simulation)?.tags ?? {})) stores.push(ownStore)
  setStoreFiles(site.simulation, ownStore, { [FILLER]: '' })
  expect((await site.type(STATUS)).text).toMatch(/^dtr-ha: DOWN. Clients that reach d1 cannot push to /)
})
