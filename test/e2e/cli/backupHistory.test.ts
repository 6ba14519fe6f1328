import { cpSync, readdirSync, readFileSync, renameSync, rmSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { describe, expect, it, onTestFinished } from 'vitest'
import { exit } from '../../../src/os/exit.ts'
import { createBareSimulation } from '../../../src/os/bareHost.ts'
import { isSetName } from '../../../src/products/backupSets/backupSet.ts'
import { powerOff, powerOn } from '../../../src/simulated/faults/damage.ts'
import { getServiceKeys } from '../../../src/simulated/state/customServices.ts'
import { loadValidPlaybook } from '../../../src/workflow/observe/load.ts'
import { addRows, listRows } from '../../../src/workflow/sandbox/dataClient.ts'
import type { SimulationOptions } from '../../support/simulatedCluster.ts'
import { captureIo } from './captureIo.ts'
import {
  editFile,
  editPlaybook,
  type Operated,
  operateInstalled,
  operateOnce,
  rewritePlaybook,
} from './operated.ts'
import { moveSite, openBackedUp, replaceMachines, SERVICE } from './otherMachines.ts'
import { interceptCommands, replaceAnswers } from './wrapSessions.ts'

const SWARM = `runbook: 1
name: site
hosts: { m1: 198.51.100.1 }
docker: { version: '26.1', install: { manager: apt, packages: [docker.io] } }
swarm: { managers: [m1] }
backup:
  to: { directory: backups }
  encrypt: { identity: file:backup.agekey }
  restic: { repository: 'sftp:backup.example.com:site', password: env:S3_SECRET }
  stopEngine: false
`
const STACK = 'stacks: { shop: { files: [shop.yml], volumes: { orders: { database: postgresql } } } }\n'
const COMPOSE = `version: '3.8'
services: { db: { image: 'postgres:16', volumes: ['orders:/var/lib/postgresql/data'] } }
volumes: { orders: {} }
`

let site: Operated
const pathOf = (name: string): string => join(site.folder, name)
const listSets = (folder = 'backups') => readdirSync(pathOf(folder)).filter(isSetName).sort()
const listOrders = () => listRows(site.simulation, 'shop_orders')
const keepOneSet = () => editPlaybook(site, '  stopEngine', '  keep: 1\n  stopEngine')

const failDownloads = (isFailing: () => boolean) =>
  interceptCommands(({ argv }) =>
    isFailing() && argv.includes('runbook-restic-fetch-file') ? exit(1) : undefined,
  )

/** Nobody can be asked, unless there is an answer. */
async function type(command: string, code = 0, answer: string | null = null): Promise<string> {
  const screen = await site.type(`runbook ${command} site.yml`, answer)
  expect(screen.code, screen.text).toBe(code)
  return screen.text
}

async function backUp(name: string, order?: string): Promise<string> {
  if (order) addRows(site.simulation, 'shop_orders', [order])
  await site.sleep(60_000)
  return type(`backup create --yes --backup ${name}`)
}

/** Opens a shop whose set 'monday' has the order 'tea'. */
async function openShop(spoil?: SimulationOptions['spoil']): Promise<void> {
  const prepare = async () => {
    site = await operateInstalled('site', SWARM)
    writeFileSync(pathOf('shop.yml'), COMPOSE)
    rewritePlaybook(site, text => text + STACK)
    await type('apply --yes')
    await backUp('monday', 'tea')
    return site
  }
  site = await operateOnce('a shop with a history of backups', prepare, spoil)
  onTestFinished(site.close)
}

/** Loses the host and the controller's folder, which is left in `lost`. The playbook gets the next host. */
async function loseSite(number: number): Promise<void> {
  powerOff(site.simulation, `m${number}`)
  rmSync(pathOf('lost'), { recursive: true, force: true })
  renameSync(pathOf('backups'), pathOf('lost'))
  rewritePlaybook(site, text => text.replaceAll(new RegExp(`(m|100\\.)${number}`, 'g'), `$1${number + 1}`))
  const { topology } = await loadValidPlaybook('site.yml', captureIo(site.folder).io)
  site.simulation.hosts = { ...createBareSimulation(topology).hosts, ...site.simulation.hosts }
}

/** Runs `work` with the first site's host, playbook and folder. */
async function atReturnedSite(work: () => Promise<unknown>): Promise<void> {
  const playbook = readFileSync(pathOf('site.yml'), 'utf8')
  powerOn(site.simulation, 'm1')
  rewritePlaybook(site, () => SWARM.replace('backups', 'lost') + STACK)
  await work()
  powerOff(site.simulation, 'm1')
  rewritePlaybook(site, () => playbook)
}

describe('repair --restore', () => {
  it('restores the one set that it names, also if only the repository has it', async () => {
    await openShop()
    await backUp('tuesday', 'spoiled')
    rmSync(pathOf('backups/monday'), { recursive: true })
    site.reinstall(['m1'])
    await type('repair --yes --restore monday')
    expect(listOrders()).toEqual(['tea'])
  })

  it('stays with that set if its restore fails half way', async () => {
    let fails = false
    await openShop(failDownloads(() => fails))
    await backUp('tuesday', 'spoiled')
    await loseSite(1)
    fails = true
    await type('repair --yes --restore monday', 15)
    fails = false
    expect(await type('status', 18)).toContain('backup monday has')
    await type('repair', 0, 'site')
    expect(listOrders()).toEqual(['tea'])
  })

  it('restores the newest of several, and says so if it cannot use a single one', async () => {
    await openShop()
    await backUp('tuesday', 'milk')
    site.reinstall(['m1'])
    expect(await type('repair --yes --restore mondy', 19)).toMatch(
      /Backup mondy, which --restore names, is not in any store.*backup tuesday \(made \d+ min ago\)/,
    )
    await type('repair --yes --restore monday,tuesday')
    expect(listOrders()).toEqual(['tea', 'milk'])
  })
})

describe("a controller whose folder lacks another controller's newer set", () => {
  async function loseHost(spoil?: SimulationOptions['spoil']): Promise<void> {
    await openShop(spoil)
    await backUp('tuesday', 'milk')
    rmSync(pathOf('backups/tuesday'), { recursive: true })
    site.reinstall(['m1'])
  }

  it.each(['restore --yes-name site', 'repair --yes --restore tuesday'])('gets it for %s', async command => {
    await loseHost()
    await type(command)
    expect(listOrders()).toEqual(['tea', 'milk'])
  })

  it.each(['restore', 'repair'])('installs and fetches nothing in a dry run of %s, and warns', async verb => {
    await loseHost()
    const before = JSON.stringify(site.simulation.hosts)
    expect(await type(`${verb} --dry-run`)).toMatch(/warning\[RB0576\].*no host has restic yet/)
    expect([JSON.stringify(site.simulation.hosts), listSets()]).toEqual([before, ['monday']])
  })

  it('warns and restores its own set if the repository cannot be listed', async () => {
    let isDown = false
    const timeout = exit(3, '', 'does not answer')
    await loseHost(
      replaceAnswers(argv => (isDown && argv.includes('runbook-restic-list-sets') ? timeout : undefined)),
    )
    isDown = true
    expect(await type('restore --yes-name site')).toMatch(/warning\[RB0576\].*does not answer/)
    expect(listOrders()).toEqual(['tea'])
  })
})

describe('a backup.to that cannot be read', () => {
  async function loseHostAndStore(): Promise<void> {
    await openShop()
    rmSync(pathOf('backups'), { recursive: true })
    writeFileSync(pathOf('backups'), 'no folder')
    site.reinstall(['m1'])
  }

  it.each(['restore --yes-name site', 'repair --yes --restore monday'])(
    'only warns for %s',
    async command => {
      await loseHostAndStore()
      expect(await type(command)).toMatch(/warning\[RB0576\] backups \(age\) cannot be read/)
      expect(listOrders()).toEqual(['tea'])
    },
  )

  it('lets no repair install an empty cluster if the repository has no set either', async () => {
    await loseHostAndStore()
    editPlaybook(site, 'example.com:site', 'example.com:other')
    expect(await type('repair --yes', 18)).toContain('RB1121')
  })
})

describe('a site that returns after it was replaced', () => {
  async function replaceSite(): Promise<void> {
    await openShop()
    await loseSite(1)
    await type('repair --yes --restore monday')
  }

  it("is warned, and deletes only its later sets, even before its successor's first backup", async () => {
    await replaceSite()
    await atReturnedSite(async () => {
      keepOneSet()
      expect(await backUp('stale-1')).toMatch(/warning\[RB0593\] backup stale-1 was made by a cluster/)
      await backUp('stale-2')
      expect(await type('backup list')).toMatch(/^stale-2 .*never the default.* monday /)
    })
    expect(listSets('lost')).toEqual(['monday', 'stale-2'])
    await loseSite(2)
    expect(await type('repair --yes', 19)).toMatch(/RB0593\] backup stale-2 .*--restore monday --yes/)
  })

  it("does not have its set restored in place of the successor's", async () => {
    await replaceSite()
    await backUp('tuesday', 'milk')
    await atReturnedSite(() => backUp('stale'))
    await loseSite(2)
    await type('restore --yes-name site')
    expect(listOrders()).toEqual(['tea', 'milk'])
  })

  it('has its set restored only by name if no other is left, and apply still refuses to start empty', async () => {
    await replaceSite()
    await atReturnedSite(() => backUp('stale'))
    cpSync(pathOf('lost'), pathOf('kept'), { recursive: true })
    await loseSite(2)
    rmSync(pathOf('kept/monday'), { recursive: true })
    renameSync(pathOf('kept'), pathOf('backups'))
    rewritePlaybook(site, text => `${text}accept: [{ code: RB0576, reason: only the folder counts }]\n`)
    expect(await type('apply --yes', 12)).toMatch(/RB1120.*repair site.yml --restore stale/)
    expect(await type('restore --yes-name site', 12)).toContain('--backup stale')
    await type('repair --yes --restore stale')
  })

  it('takes its place back by accepting that', async () => {
    await replaceSite()
    await backUp('tuesday', 'milk')
    await atReturnedSite(async () => {
      rewritePlaybook(site, text => `${text}accept: [{ code: RB0593, reason: this site is in use again }]\n`)
      expect(await backUp('back')).not.toContain('warning[RB0593]')
    })
    await backUp('wednesday')
    await loseSite(2)
    expect(await type('repair --yes', 19)).toContain('--restore back --yes')
  })

  it('is known by its machines if it has no swarm', async () => {
    site = await openBackedUp('site', SERVICE)
    await replaceMachines(site, moveSite)
    await type(`repair --yes --restore ${listSets().join()}`)
    getServiceKeys(site.simulation, 'kv').push('new')
    await backUp('tuesday')
    for (const host of ['e1', 'e2', 'e3', 'lb1']) powerOn(site.simulation, host)
    rewritePlaybook(site, () => SERVICE)
    expect(await backUp('stale')).toContain('warning[RB0593]')
    expect(await type('restore --dry-run')).toContain('Restore of backup tuesday')
  })
})

describe('backup.keep', () => {
  it('spares the set of a restore that has stopped, and not that of one that has ended', async () => {
    let fails = false
    await openShop(failDownloads(() => fails))
    keepOneSet()
    await type('restore --volume orders --yes-name site')
    await backUp('tuesday')
    expect(listSets()).toEqual(['tuesday'])
    fails = true
    await type('restore --volume orders --yes-name site', 15)
    expect(await backUp('wednesday')).toContain('backup tuesday is not deleted')
    editFile(site, 'backups/tuesday/in-use.json', /"untilMs":\d+/, '"untilMs":0')
    await backUp('thursday')
    expect(listSets()).toEqual(['thursday'])
  })
})
