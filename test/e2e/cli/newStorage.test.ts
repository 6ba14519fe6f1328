import { describe, expect, it } from 'vitest'
import { failInOneRun } from './failedRepair.ts'
import { editPlaybook, succeed } from './operated.ts'
import {
  BACKUP,
  formatRepair,
  moveSite,
  openBackedUp,
  replaceMachines,
  replaceStorage,
  request,
  SERVICE,
} from './otherMachines.ts'
import { interceptCommands } from './wrapSessions.ts'
import { powerOff, powerOn, stopService } from '../../../src/simulated/faults/damage.ts'
import { getServiceKeys } from '../../../src/simulated/state/customServices.ts'
import { getSimulatedDtr } from '../../../src/simulated/state/dtr.ts'
import { getSimulatedStore, setStoreFiles } from '../../../src/simulated/state/storage.ts'

describe('the successor of a lost storage', () => {
  it("is taken in by DTR after one question, without a dead replica, and without the playbook's upgrade", async () => {
    const site = await openBackedUp('dtr-ha')
    replaceStorage(site)
    powerOff(site.simulation, 'd1')
    editPlaybook(site, 'version: 2.7.6', 'version: 2.7.7\n  moveImages: true')
    expect((await site.type('runbook repair dtr-ha.yml --yes', null)).text).toMatch(
      /declares d1 lost.* declares the old storage lost.* not confirmed/,
    )
    const { code, text } = await site.type(`${formatRepair(site)} --give-up d1`, null)
    expect(
      [code, request(site, 'pull', 'team/app:1'), getSimulatedDtr(site.simulation)?.version],
      text,
    ).toEqual([0, true, '2.7.6'])
  })

  it('is reached from the local disks, where a failed switch has left DTR closed to pushes', async () => {
    const fault = failInOneRun(({ argv }) => argv.includes('nfs://198.51.100.41/export/dtr'))
    const site = await openBackedUp('dtr-ha', BACKUP, fault.inject)
    replaceStorage(site)
    await site.type('runbook restore dtr-ha.yml')
    expect(getSimulatedDtr(site.simulation)).toMatchObject({ storage: { kind: 'local' }, readOnly: true })
    await succeed(site, formatRepair(site))
    expect([request(site, 'pull', 'team/app:1'), request(site, 'push', 'team/app:2')]).toEqual([true, true])
  })

  it('keeps the newer images that it has, and is joined later by a member that was off', async () => {
    const site = await openBackedUp('registry-ha')
    const { simulation } = site
    request(site, 'push', 'team/app:2')
    replaceStorage(site)
    const { files } = getSimulatedStore(simulation, 'nfs://198.51.100.40/export/registry')
    setStoreFiles(simulation, 'nfs://198.51.100.41/export/registry', files)
    powerOff(simulation, 'r1')
    const { text } = await site.type(formatRepair(site), null)
    expect(request(site, 'pull', 'team/app:2'), text).toBe(true)
    powerOn(simulation, 'r1')
    await succeed(site, 'runbook repair registry-ha.yml --yes')
  })

  it('is refused if the set cannot fill it', async () => {
    const site = await openBackedUp('registry-ha')
    replaceStorage(site)
    editPlaybook(
      site,
      /^storage:\n( .*\n)+/m,
      'storage: { kind: s3, bucket: images, region: us-east-1, accessKey: env:S3_KEY, secretKey: env:S3_SECRET }\n',
    )
    editPlaybook(site, 'copy: true', 'elsewhere: a second bucket')
    expect((await site.type(formatRepair(site))).text).toContain('name a folder or an NFS export')
  })

  it('waits as an edit while the old storage works', async () => {
    const site = await openBackedUp('registry-ha')
    editPlaybook(site, '100.40', '100.41')
    stopService(site.simulation, 'r1', 'docker-registry')
    expect((await succeed(site, formatRepair(site))).text).toContain('A playbook edit is waiting: storage')
  })
})

describe('a total loss onto other machines', () => {
  it.each<[string, (playbook: string) => string]>([
    ['at a new site', moveSite],
    [
      'behind the old balancers',
      text => text.replaceAll(/\br(\d)/g, 'n$1').replaceAll(/100\.(2\d|40)/g, '100.1$1'),
    ],
  ])('brings the open registry back on fewer hosts %s', async (_, move) => {
    const site = await openBackedUp('registry-ha')
    await replaceMachines(site, text => move(text.replaceAll(/^ {2}r3:.*\n|, r3/gm, '')))
    await succeed(site, formatRepair(site))
    expect(request(site, 'pull', 'team/app:1')).toBe(true)
  })

  it("brings a service back on one host, and only then sets up its clients' proxy", async () => {
    const jobs: string[] = []
    const site = await openBackedUp(
      'site',
      SERVICE,
      interceptCommands((_, __, { job }) => void jobs.push(job)),
    )
    getServiceKeys(site.simulation, 'kv').length = 0
    await replaceMachines(site, text => moveSite(text.replaceAll(/^ {2}e[23]:.*\n/gm, '')))
    await succeed(site, formatRepair(site))
    expect(getServiceKeys(site.simulation, 'kv')).toEqual(['old'])
    expect(jobs.findIndex(job => job.includes('@new-lb1'))).toBeGreaterThan(
      jobs.findLastIndex(job => job.includes('service.start')),
    )
  })
})
