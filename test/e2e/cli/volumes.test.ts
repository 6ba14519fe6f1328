import { appendFileSync, mkdirSync, readFileSync, renameSync, rmSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { afterEach, describe, expect, it } from 'vitest'
import * as damage from '../../../src/simulated/faults/damage.ts'
import { getSwarms, readEngineState } from '../../../src/simulated/state/docker.ts'
import { newVolume, openVolumeThroughItsService } from '../../../src/simulated/volumeUses.ts'
import { Unreachable } from '../../../src/hosts/session.ts'
import { exit } from '../../../src/os/exit.ts'
import { withPin } from '../../../src/products/stacks/pin.ts'
import { addRows, listRows } from '../../../src/workflow/sandbox/dataClient.ts'
import type { SimulationOptions } from '../../support/simulatedCluster.ts'
import { editFile, editPlaybook, operateInstalled, operateOnce, type Operated } from './operated.ts'
import { interceptCommands, replaceAnswers, wrapSessions } from './wrapSessions.ts'

const COMPOSE = 'files/orders/compose.yml'
const ROWS = Array.from({ length: 20 }, (_, i) => `order ${i}`)

let site: Operated
afterEach(() => site.close())

const addToPlaybook = (text: string) => appendFileSync(join(site.folder, 'volumes.yml'), text)
const run = (command: string) => site.type(`runbook ${command.replace('FILE', 'volumes.yml')}`)
async function succeed(command: string): Promise<string> {
  const { code, text } = await run(command)
  expect(code, text).toBe(0)
  return text
}
const listOrders = () => listRows(site.simulation, 'shop_orders')
const getService = (name: string) =>
  Object.values(getSwarms(site.simulation))[0]?.stacks?.['shop']?.services[name]
const untieDatabase = () => editFile(site, COMPOSE, 'node.hostname == w1', 'node.role == worker')

async function openShop(spoil?: SimulationOptions['spoil']): Promise<void> {
  site = await operateInstalled('volumes', '', spoil)
  addRows(site.simulation, 'shop_orders', ROWS)
  addRows(site.simulation, 'shop_uploads', ['photo'])
}

/** Returns a function that opens a copy of the shop as `prepare` has left it. */
const prepareShop =
  (key: string, prepare: () => Promise<unknown>) => async (spoil?: SimulationOptions['spoil']) => {
    const open = async () => {
      await openShop()
      await prepare()
      return site
    }
    site = await operateOnce(key, open, spoil)
  }
const openBackedUpShop = prepareShop('backed up shop', () => succeed('backup create FILE --yes'))
const openShopWithFirstSet = prepareShop('first set', () =>
  succeed('backup create FILE --yes --backup first'),
)
const openUntiedShop = prepareShop('backed up shop with an untied database', async () => {
  untieDatabase()
  await succeed('apply FILE --yes')
  await succeed('backup create FILE --yes')
})

function emptyDatabaseLater(): void {
  site.simulation.clockMs += 3_600_000
  readEngineState(site.simulation, 'w1').volumes['shop_orders'] = newVolume(site.simulation.clockMs)
}

/** Types the last command that `status` advises. */
async function followStatus(): Promise<string> {
  const next = await site.adviseByHand()
  expect(next).not.toEqual([])
  return succeed(next.at(-1)?.replace('runbook ', '') ?? '')
}

describe('a plan', () => {
  it.each(['update_config', 'rollback_config'])(
    'refuses start-first in %s for a database, unless the volume is only read',
    async key => {
      await openShop()
      editFile(site, COMPOSE, '== w1] }', `== w1] }\n      ${key}: { order: start-first }`)
      const { code, text } = await run('apply FILE --yes')
      expect([code, text]).toEqual([
        12,
        expect.stringMatching(`RB1454.*shop_orders.*stop-first. in its ${key}`),
      ])
      editFile(site, COMPOSE, 'postgres:17', 'postgres:17.1')
      editPlaybook(site, 'database: postgresql', 'copy: true')
      expect(await succeed('plan FILE')).toMatch(
        /warning.RB1454.*this update of service db may run two tasks/,
      )
      editFile(site, COMPOSE, "postgresql/data']", "postgresql/data:ro']")
      expect(await succeed('plan FILE')).not.toContain('RB1454')
    },
  )

  it('fails if a service has moved away from its data in spite of the plan', async () => {
    let isDeployed = false
    await openShop(
      interceptCommands(line => {
        const database = getService('shop_db')
        if (isDeployed && database)
          Object.assign(database, { spec: withPin(database.spec, undefined), firstOn: 'w2' })
        isDeployed ||= line.argv[3] === 'runbook-stack-deploy'
        return undefined
      }),
    )
    untieDatabase()
    const moved = await run('apply FILE --yes --only shop')
    expect(moved.code, moved.text).toBe(15)
    expect(moved.text).toContain('is on w1, but its service now runs on w2')
  })

  it('refuses to go on with a service that an earlier version has let move away from its data', async () => {
    await openShop()
    untieDatabase()
    editPlaybook(site, / {6}orders:.*\n( {8}.*\n)*/, '')
    addToPlaybook('accept: [{ code: RB0526, reason: the test needs no backup of it }]\n')
    await succeed('apply FILE --yes')
    const database = getService('shop_db') ?? expect.fail('no database')
    Object.assign(database, { spec: withPin(database.spec, undefined), firstOn: 'w2' })
    const refused = await run('apply FILE --yes')
    expect([refused.code, refused.text]).toEqual([12, expect.stringMatching(/RB1444.*node\.hostname == w1/)])
    expect(listOrders()).toEqual([])
    expect((await run('status FILE')).text).toMatch(/DATA LOST.*constraint `node\.hostname == w1`/)
    editPlaybook(site, '      uploads:', '      orders: { copy: true }\n      uploads:')
    expect((await run('backup create FILE --yes')).text).toContain('RB1445')
    editFile(site, COMPOSE, 'node.role == worker', 'node.hostname == w1')
    await succeed('apply FILE --yes')
    expect(listOrders()).toEqual(ROWS)
  })

  it.each([
    ['a new constraint', () => editFile(site, COMPOSE, 'node.hostname == w1', 'node.hostname == w2'), ''],
    [
      'a drain',
      () => {
        untieDatabase()
        editPlaybook(site, 'swarm:\n', 'swarm:\n  nodes: { w1: { availability: drain } }\n')
      },
      '',
    ],
    ['a removal', () => editPlaybook(site, 'workers: [w1, w2]', 'workers: [w2]'), ' --prune'],
  ])('refuses %s that parts a service from its data, unless that is disposable', async (_, change, flags) => {
    await openBackedUpShop()
    change()
    const refused = await run(`apply FILE --yes${flags}`)
    expect([refused.code, refused.text]).toEqual([12, expect.stringContaining('RB1442')])
    expect(listOrders()).toEqual(ROWS)
    editPlaybook(site, 'database: postgresql', 'disposable: true')
    expect((await run(`plan FILE${flags}`)).text).not.toMatch(/RB144\d/)
  })

  it('lets a service wait for its drained node only if that is accepted, and forgets data whose loss is accepted', async () => {
    await openShop()
    editPlaybook(site, 'swarm:\n', 'swarm:\n  nodes: { w1: { availability: drain } }\n')
    const refused = await run('apply FILE --yes')
    expect([refused.code, refused.text]).toEqual([12, expect.stringContaining('keep w1 active')])
    addToPlaybook('accept: [{ code: RB1442, reason: test data }]\n')
    expect(await succeed('plan FILE')).not.toContain('Continue without the data')
    untieDatabase()
    await succeed('apply FILE --yes')
    expect((await run('status FILE')).text).not.toContain('LOST')
  })

  it.each([
    ['volume: shop_orders', 0],
    ['host: w1', 0],
    ['volume: shop_uploads', 12],
    ['host: w2', 12],
    ['volume: shop_orders, host: w2', 12],
  ])('with RB1442 accepted for %s, a drain of the database ends with %i', async (scope, code) => {
    await openShop()
    editPlaybook(site, 'swarm:\n', 'swarm:\n  nodes: { w1: { availability: drain } }\n')
    untieDatabase()
    addToPlaybook(`accept: [{ code: RB1442, ${scope}, reason: test data }]\n`)
    const plan = await run('plan FILE')
    expect([plan.code, plan.text.includes('Continue without the data')]).toEqual([code, code === 0])
  })

  it.each([
    ['RB1442, volume: orders', 0, 'write one of: shop_'],
    ['RB1443, volume: shop_orders', 10, 'RB1443 cannot be accepted for one volume or host'],
  ])('tells what is wrong with accepting %s', async (entry, code, message) => {
    await openShop()
    addToPlaybook(`accept: [{ code: ${entry}, reason: test data }]\n`)
    expect(await run('validate FILE')).toMatchObject({
      code,
      text: expect.stringContaining(message) as string,
    })
  })

  it.each([
    ['uploads: { copy: true, stop: false }', 'upload: { copy: true }', "did you mean 'uploads'"],
    [
      'uploads: { copy: true, stop: false }',
      'uploads: { copy: true, disposable: true }',
      'has copy and disposable',
    ],
    ['postgresql }', 'postgresql, load: psql }', "has 'load' without 'dump'"],
    ['postgresql }', 'sqlite, count: wc }', "has 'count' without 'dump'"],
    ['uploads: { copy: true, stop: false }', 'uploads: { dump: cat x }', "has 'dump' without 'load'"],
    [
      'uploads: { copy: true, stop: false }',
      'uploads: { dump: a, load: b, service: db }',
      "under 'service': web",
    ],
  ])('of %s as %s is invalid', async (before, after, message) => {
    await openShop()
    editPlaybook(site, before, after)
    const { code, text } = await run('validate FILE')
    expect([code, text]).toEqual([10, expect.stringContaining(message)])
  })
})

describe('a volume with another name in the Compose file', () => {
  it('is refused, and keeps its data as the refusal says', async () => {
    await openShop()
    editFile(site, COMPOSE, /orders:/g, 'sales:')
    editPlaybook(site, 'orders: {', 'sales: {')
    const refused = await run('apply FILE --yes')
    expect([refused.code, refused.text]).toEqual([12, expect.stringMatching(/RB1448.*`name: shop_orders`/)])
    editFile(site, COMPOSE, '  sales:\n', '  sales: { name: shop_orders }\n')
    await succeed('apply FILE --yes')
    expect(listOrders()).toEqual(ROWS)
  })
})

describe('a lost volume', () => {
  it('refuses apply while the backup store cannot be read', async () => {
    await openBackedUpShop()
    const store = join(site.folder, 'backups')
    renameSync(store, `${store}.away`)
    writeFileSync(store, '')
    site.reinstall(['w1'])
    expect((await run('apply FILE --yes')).code).toBe(12)
    expect((await run('status FILE')).text).toContain('Make the backup store readable')
    rmSync(store)
    renameSync(`${store}.away`, store)
    await followStatus()
    expect(listOrders()).toEqual(ROWS)
  })

  it('still counts as lost after a backup of the copy that its service has created anew', async () => {
    await openBackedUpShop()
    emptyDatabaseLater()
    addRows(site.simulation, 'shop_orders', ROWS)
    expect((await run('backup create FILE --yes')).text).toContain('shop_orders was recreated on w1')
    expect((await run('status FILE')).text).toContain('DATA LOST')
  })

  it('comes from the older backup set, and the lost swarm from the later one unless that is damaged', async () => {
    await openShopWithFirstSet()
    emptyDatabaseLater()
    const getSwarm = () => Object.values(getSwarms(site.simulation))[0]
    Object.assign(getSwarm() ?? {}, { configs: { late: 'made by hand' } })
    await run('backup create FILE --yes --backup second')
    site.reinstall(['m1', 'w1', 'w2'])
    expect(await followStatus()).toContain('configs and secrets, from the later backup second')
    expect([listOrders(), getSwarm()?.configs]).toEqual([ROWS, { late: 'made by hand' }])
    site.reinstall(['m1', 'w1', 'w2'])
    appendFileSync(join(site.folder, 'backups/second/swarm.tar'), 'damage')
    const text = await succeed('restore FILE --dry-run')
    expect(text).toContain('the later backup second has a newer copy of the swarm, but cannot be used')
    expect(text).toContain('Restore the swarm from backup first')
  })

  it('comes from the older backup set if its later copy is damaged, and the restore says so', async () => {
    await openShopWithFirstSet()
    emptyDatabaseLater()
    addRows(site.simulation, 'shop_uploads', ['late'])
    await run('backup create FILE --yes --backup second')
    site.reinstall(['w2'])
    expect(await succeed('restore FILE --dry-run')).toContain('from the later backup second')
    appendFileSync(join(site.folder, 'backups/second/volume-shop_uploads.tar'), 'damage')
    const text = await succeed('restore FILE --dry-run')
    expect(text).not.toContain('from the later backup')
    expect(text).toContain(
      'the later backup second has a newer copy of volume shop_uploads, but cannot be used',
    )
  })

  it('comes from the named backup set, after a failed restore has put a later copy in its place', async () => {
    let isFailing = false
    await openShopWithFirstSet(
      wrapSessions(session => ({
        exec(line, options) {
          const isUploads = line.argv.join().includes('shop_web')
          const fails = isFailing && isUploads && line.argv[3] === 'runbook-volume-rehome'
          return session.exec(fails ? { ...line, argv: ['false'] } : line, options)
        },
      })),
    )
    emptyDatabaseLater()
    addRows(site.simulation, 'shop_uploads', ['late'])
    await run('backup create FILE --yes --backup second')
    site.reinstall(['w2'])
    isFailing = true
    expect((await run('restore FILE')).code).toBe(15)
    isFailing = false
    await succeed('restore FILE --volume shop_uploads --backup first')
    expect(listRows(site.simulation, 'shop_uploads')).toEqual(['photo'])
  })

  it('comes from the backup set of the swarm that runs, if a reset lies between the sets', async () => {
    await openShopWithFirstSet()
    await succeed('reset FILE')
    site.reinstall(['w1'])
    await succeed('apply FILE --yes')
    site.simulation.clockMs += 3_600_000
    addRows(site.simulation, 'shop_uploads', ['new photo'])
    expect((await run('backup create FILE --yes --backup after')).text).not.toContain('marked')
    expect(await succeed('restore FILE --volume uploads --dry-run')).toContain('Restore of backup after')
    await succeed('reset FILE')
    await succeed('restore FILE --backup first')
    expect(await succeed('restore FILE --volume uploads --dry-run')).toContain('Restore of backup first')
  })

  it('on a worker that outlived the managers is not replaced while its engine hangs', async () => {
    let isHanging = false
    await openBackedUpShop(
      replaceAnswers((argv, host) =>
        isHanging && host === 'w1' && argv.join().includes('docker') ? exit(124) : undefined,
      ),
    )
    site.reinstall(['m1'])
    isHanging = true
    const { code, text } = await run('restore FILE')
    expect(code, text).toBe(12)
    expect(text).toMatch(/RB1446.*w1 may still have newer data/)
  })

  const failToLoad = (isFailing: () => boolean, script = 'load'): SimulationOptions['spoil'] =>
    interceptCommands(line =>
      isFailing() && line.argv[3] === `runbook-volume-${script}`
        ? exit(3, '', 'psql: out of memory\n')
        : undefined,
    )

  it('whose restore fails beside that of an intact volume keeps its service stopped', async () => {
    await openBackedUpShop(failToLoad(() => true))
    emptyDatabaseLater()
    expect((await run('restore FILE --volume orders,uploads')).code).toBe(15)
    site.simulation.clockMs += 60_000
    expect(openVolumeThroughItsService(site.simulation, 'shop_orders')).toBeUndefined()
    expect(listRows(site.simulation, 'shop_uploads')).toEqual(['photo'])
  })

  it('that cannot be loaded lets the volumes before it serve, also after a resume', async () => {
    let isFailing = true
    await openBackedUpShop(failToLoad(() => isFailing, 'unpack'))
    site.reinstall(['w1', 'w2'])
    for (const command of ['restore FILE', 'resume']) {
      const { code, text } = await run(command)
      site.simulation.clockMs += 60_000
      expect([code, listOrders()], text).toEqual([15, ROWS])
      expect(openVolumeThroughItsService(site.simulation, 'shop_uploads')).toBeUndefined()
    }
    addRows(site.simulation, 'shop_orders', ['late'])
    isFailing = false
    await succeed('resume')
    expect([listOrders(), listRows(site.simulation, 'shop_uploads')]).toEqual([[...ROWS, 'late'], ['photo']])
  })

  it('that cannot be loaded is passed by, and comes from an older set, as the advice says', async () => {
    let isFailing = true
    await openShopWithFirstSet(failToLoad(() => isFailing))
    await succeed('backup create FILE --yes --backup second')
    site.reinstall(['w1', 'w2'])
    let screen = await run('restore FILE')
    for (const code of [15, 0]) {
      expect(screen.text).toContain('restore volumes.yml --backup NAME --volume shop_orders`')
      screen = await site.type(screen.next.at(-1) ?? '')
      expect(screen.code, screen.text).toBe(code)
    }
    expect(listRows(site.simulation, 'shop_uploads')).toEqual(['photo'])
    expect(openVolumeThroughItsService(site.simulation, 'shop_orders')).toBeUndefined()
    isFailing = false
    await succeed('restore FILE --backup first --volume shop_orders')
    expect(listOrders()).toEqual(ROWS)
    expect(await succeed('plan FILE')).toContain('no changes')
  })

  it('whose move to another node fails is served from its old node again', async () => {
    await openUntiedShop(failToLoad(() => true))
    expect((await run('restore FILE --volume orders --to w2')).code).toBe(15)
    expect(listOrders()).toEqual(ROWS)
  })

  it('whose restore has failed is started by no other command, and a new plan brings it back', async () => {
    let isFailing = true
    await openBackedUpShop(failToLoad(() => isFailing))
    site.reinstall(['w1'])
    expect((await run('restore FILE')).code).toBe(15)
    for (const command of ['apply FILE --yes', 'apply FILE --yes --only shop']) {
      const { code, text } = await run(command)
      expect(code, text).toBe(12)
    }
    expect(openVolumeThroughItsService(site.simulation, 'shop_orders')).toBeUndefined()
    isFailing = false
    await succeed('resume --replan')
    expect(listOrders()).toEqual(ROWS)
    expect(await succeed('plan FILE')).toContain('no changes')
  })
})

describe('a backup', () => {
  it("shows the warning of a copy, and records it without the files' names", async () => {
    await openShop(
      wrapSessions(session => ({
        async stream(line, output, timeoutMs) {
          const result = (await session.stream?.(line, output, timeoutMs)) ?? exit(1)
          const warning = line.argv[3] === 'runbook-volume-copy' ? 'warning[RB1452] ./n.db changed\n' : ''
          return { ...result, stderr: warning + result.stderr }
        },
      })),
    )
    expect(await succeed('backup create FILE --yes --backup busy')).toContain(
      'warning[RB1452] ./n.db changed',
    )
    for (const command of ['backup list FILE', 'restore FILE --volume uploads --dry-run'])
      expect(await succeed(command)).toContain('(2 files, changed during the copy: RB1452)')
    for (const command of ['status FILE --verbose', 'backup verify FILE'])
      expect(await succeed(command)).toContain('volume shop_uploads (changed during the copy: RB1452)')
    const record = join(site.folder, 'backups/busy/volume-shop_uploads.tar.record.json')
    expect(readFileSync(record, 'utf8')).not.toContain('n.db')
  })

  it('that lacks a volume of the last backup set is marked, and prunes nothing', async () => {
    await openShop()
    editPlaybook(site, 'backup:\n', 'backup:\n  keep: 1\n')
    await succeed('backup create FILE --yes --backup good')
    damage.powerOff(site.simulation, 'w1')
    addToPlaybook('accept: [{ code: RB1445, reason: w1 is being repaired }]\n')
    const text = await succeed('backup create FILE --yes')
    expect(text).toContain(
      'is marked as suspect, because it is missing volume shop_orders, which backup good has',
    )
    expect(text).not.toMatch(/(?<!skipped, not )removed/)
  })

  it('names each volume that it lacks, in every command', async () => {
    await openShop()
    editPlaybook(site, / {6}uploads: .*\n/, '')
    expect(await run('backup create FILE --yes')).toMatchObject({
      code: 21,
      text: expect.stringContaining(
        'in the backup: volume shop_orders (20 rows) not in the backup: volume shop_uploads',
      ) as string,
    })
    addToPlaybook('      uploads: { copy: true, stop: false }\n')
    expect(await succeed('backup verify FILE')).toContain('not in the backup: volume shop_uploads')
    expect(await succeed('restore FILE --dry-run')).toContain('not in the backup: volume shop_uploads')
    expect((await run('status FILE')).text).toMatch(/AT RISK.*does NOT cover volume shop_uploads/)
    expect((await run('restore FILE --volume uploads')).text).toContain('does not have it')
  })

  it('whose copy fails is incomplete, and starts its services again', async () => {
    let isFailing = true
    await openShop(
      wrapSessions(session => ({
        async stream(line, output, timeoutMs) {
          if (!isFailing || line.argv[3] !== 'runbook-volume-copy')
            return (await session.stream?.(line, output, timeoutMs)) ?? exit(1)
          expect(openVolumeThroughItsService(site.simulation, 'shop_uploads')).toBeUndefined()
          output.write('half')
          return exit(2, '', 'tar: Input/output error\n')
        },
      })),
    )
    editPlaybook(site, 'stop: false', 'stop: true')
    const failed = await run('backup create FILE --yes')
    expect([failed.code, failed.text]).toEqual([
      15,
      expect.stringMatching(/interrupts: Stop shop_web.*Input\/output error/),
    ])
    expect(listRows(site.simulation, 'shop_uploads')).toEqual(['photo'])
    expect(await succeed('backup list FILE')).toContain(
      'incomplete: swarm.tar was not stored completely; volume-shop_uploads.tar',
    )
    isFailing = false
    await succeed('resume')
    await succeed('backup verify FILE')
    expect(await succeed('plan FILE')).toContain('no changes')
  })

  const WITH_STOP = ['stop: false', 'stop: true'] as const
  const isRunning = (service: string): boolean => getService(service)?.spec.Mode.Replicated?.Replicas === 1

  /** Notes each dump and copy with the services that run meanwhile. */
  async function openWatchedShop(failsCopy = () => false): Promise<readonly string[]> {
    const seen: string[] = []
    await openShop(
      wrapSessions(session => ({
        async stream(line, ...rest) {
          const script = line.argv[3]?.replace('runbook-volume-', '')
          seen.push(
            `${script} beside ${['shop_web', 'shop_importer', 'shop_db'].filter(isRunning).join(', ')}`,
          )
          if (script === 'copy' && failsCopy()) return exit(2)
          return (await session.stream?.(line, ...rest)) ?? exit(1)
        },
      })),
    )
    return seen
  }

  it('without a choice about the stop is made, but is a risk that refuses apply', async () => {
    await openShop()
    editPlaybook(site, ', stop: false', '')
    expect(await run('apply FILE --yes')).toMatchObject({
      code: 10,
      text: expect.stringContaining('RB1472') as string,
    })
    expect(await run('backup create FILE --yes')).toMatchObject({
      code: 21,
      text: expect.stringContaining('risk[RB1472]') as string,
    })
  })

  it('without a stop says that files and database are from different moments', async () => {
    await openShop()
    expect(await succeed('backup create FILE --dry-run')).toMatch(
      /RB1472.*shop_uploads.*shop_orders.*different times/,
    )
  })

  it('with a stop dumps the database meanwhile, and again if a resume needs a second stop', async () => {
    let isFailing = true
    const seen = await openWatchedShop(() => isFailing)
    editPlaybook(site, ...WITH_STOP)
    const { code, text } = await run('backup create FILE --yes')
    expect([code, isRunning('shop_web')], text).toEqual([15, true])
    expect(text).toContain('until the backup store has volume shop_orders, volume shop_uploads')
    expect(text).not.toContain('RB1472')
    isFailing = false
    await succeed('resume')
    const oneStop = ['dump beside shop_db', 'copy beside shop_db']
    expect(seen).toEqual([...oneStop, ...oneStop])
  })

  it('with a stop repeats a dump whose host was lost just after it', async () => {
    let [dumps, isLost] = [0, true]
    await openShop(
      wrapSessions(session => ({
        async stream(line, ...rest) {
          if (line.argv[3] === 'runbook-volume-dump') dumps += 1
          return (await session.stream?.(line, ...rest)) ?? exit(1)
        },
        write(path, ...rest) {
          if (isLost && path.endsWith('.dump.kept')) throw new Unreachable('w1', 'lost', 'w1 is lost', '')
          return session.write(path, ...rest)
        },
      })),
    )
    editPlaybook(site, ...WITH_STOP)
    expect([(await run('backup create FILE --yes')).code, isRunning('shop_web')]).toEqual([17, true])
    isLost = false
    await succeed('resume')
    expect(dumps).toBe(2)
  })

  it('with a stop leaves a database that mounts the files up until its dump is made', async () => {
    const seen = await openWatchedShop()
    editFile(site, COMPOSE, "postgresql/data']", "postgresql/data', 'shared:/import']")
    editFile(site, COMPOSE, '  uploads:\n', '  uploads:\n  shared:\n')
    const importer =
      "{ image: 'nginx:1.27', volumes: ['shared:/in'], deploy: { placement: { constraints: [node.hostname == w1] } } }"
    editFile(site, COMPOSE, 'services:\n', `services:\n  importer: ${importer}\n`)
    editPlaybook(
      site,
      'uploads: { copy: true, stop: false }',
      'uploads: { disposable: true }\n      shared: { copy: true, stop: true }',
    )
    await succeed('apply FILE --yes')
    await succeed('backup create FILE --yes')
    expect(seen).toEqual(['dump beside shop_web, shop_db', 'copy beside shop_web'])
    expect(await succeed('plan FILE')).toContain('no changes')
  })

  it('with a stop stops nothing if the store refuses a write just before', async () => {
    await openShop(
      wrapSessions(session => ({
        write(path, ...rest) {
          if (path.endsWith('store-test.json')) mkdirSync(join(site.folder, 'backups/night/store-test.json'))
          return session.write(path, ...rest)
        },
      })),
    )
    editPlaybook(site, ...WITH_STOP)
    const { code, text } = await run('backup create FILE --yes --backup night')
    expect([code, text]).toEqual([15, expect.not.stringContaining('Stop shop_web [m1]')])
    expect(text).toMatch(/Test the backup store before stack shop is stopped \S+ FAILED/)
  })

  it('of data that has shrunk is marked and prunes nothing, and the backup set before brings the data back', async () => {
    await openShop()
    editPlaybook(site, 'backup:\n', 'backup:\n  keep: 1\n')
    await succeed('backup create FILE --yes --backup good')
    Object.assign(readEngineState(site.simulation, 'w1').volumes['shop_orders'] ?? {}, {
      files: { setup: '' },
    })
    const marked = await succeed('backup create FILE --yes --backup bad')
    expect(marked).toContain(
      'backup bad is marked as suspect, because volume shop_orders has 0 rows, but had 20 in backup good',
    )
    expect(marked).not.toContain('removed')
    expect(await succeed('restore FILE --volume orders')).toMatch(
      /Restore of backup good.*is set aside as volume/,
    )
    expect(listOrders()).toEqual(ROWS)
    expect(await succeed('status FILE')).toContain('volumes: ok')
  })
})

describe('a restore', () => {
  it.each([['w1'], ['m1 w1 w2']])(
    'after the loss of %s has the data in place before the service serves',
    async hosts => {
      const seen = new Set<number>()
      let isWatching = false
      await openBackedUpShop(
        wrapSessions(session => ({
          probe(lines, options) {
            const files =
              isWatching && openVolumeThroughItsService(structuredClone(site.simulation), 'shop_orders')
            if (files) seen.add(Object.keys(files).length)
            return session.probe(lines, options)
          },
        })),
      )
      editFile(site, COMPOSE, 'postgres:17', 'postgres:18')
      site.reinstall(hosts.split(' '))
      expect((await run('apply FILE --yes')).code).toBe(12)
      isWatching = true
      const text = await followStatus()
      expect([...seen]).toEqual([ROWS.length + 1])
      expect(listRows(site.simulation, 'shop_uploads')).toEqual(['photo'])
      expect(getService('shop_db')?.spec.TaskTemplate.ContainerSpec.Image).toContain('postgres:17')
      expect(text.includes("is restored with the backup's release")).toBe(hosts !== 'w1')
    },
  )

  /** Backs the shop up, moves its database to w2, and writes a row there. */
  async function moveDatabaseAfterBackup(): Promise<void> {
    await openUntiedShop()
    site.simulation.clockMs += 3_600_000
    await succeed('restore FILE --volume orders --to w2')
    addRows(site.simulation, 'shop_orders', ['late'])
  }

  it('of the managers is refused while a volume has moved to a node that no longer fits', async () => {
    await moveDatabaseAfterBackup()
    editFile(site, COMPOSE, 'node.role == worker', 'node.hostname == w1')
    site.reinstall(['m1'])
    const { code, text } = await run('restore FILE')
    expect([code, text]).toEqual([12, expect.stringMatching(/RB1446.*w2 has newer data/)])
    untieDatabase()
    await followStatus()
    expect(listOrders()).toEqual([...ROWS, 'late'])
  })

  it('of the managers neither waits for the node that a volume has left, nor keeps its old entry', async () => {
    await moveDatabaseAfterBackup()
    site.reinstall(['m1'])
    expect(await followStatus()).toContain('Leave the lost swarm (step 2 on w1)')
    const nodes = Object.values(getSwarms(site.simulation)).flatMap(swarm => Object.values(swarm.nodes))
    expect(nodes.map(({ hostname }) => hostname).sort()).toEqual(['m1', 'w1', 'w2'])
    expect(await succeed('plan FILE')).toContain('no changes')
  })

  it('of a swarm that knows only the former node of a volume is not called well', async () => {
    await moveDatabaseAfterBackup()
    const [swarm] = Object.values(getSwarms(site.simulation))
    const { bornMs = 0 } = readEngineState(site.simulation, 'w1').volumes['shop_orders'] ?? {}
    const hostInBackup = { host: 'w1', createdMs: bornMs }
    Object.assign(swarm?.homes ?? {}, { shop_orders: hostInBackup })
    const service = getService('shop_db')
    if (service) Object.assign(service, { spec: withPin(service.spec, 'w1'), firstOn: 'w1' })
    expect((await run('status FILE')).text).toMatch(
      /DATA LOST.*shop_orders is on w2, but its service runs on w1/s,
    )
    editFile(site, COMPOSE, 'node.role == worker', 'node.hostname == w2')
    await succeed('apply FILE --yes')
    expect(listOrders()).toEqual([...ROWS, 'late'])
    await succeed('status FILE')
  })

  it('of the managers keeps the newer data of workers, and deploys no constraint that leads away from it', async () => {
    await openBackedUpShop()
    addRows(site.simulation, 'shop_orders', ['late'])
    editFile(site, COMPOSE, 'node.hostname == w1', 'node.hostname == w2')
    site.reinstall(['m1'])
    expect(await followStatus()).toContain('unchanged: volume shop_orders')
    expect(listOrders()).toEqual([...ROWS, 'late'])
  })

  it('moves no service away from its other volume, and says which rows stay behind', async () => {
    await openShop()
    untieDatabase()
    editFile(site, COMPOSE, "postgresql/data']", "postgresql/data', 'log:/log']")
    editFile(site, COMPOSE, '  orders:\n', '  orders:\n  log:\n')
    addToPlaybook('      log: { copy: true, stop: false }\n')
    await succeed('apply FILE --yes')
    addRows(site.simulation, 'shop_log', ['entry'])
    await succeed('backup create FILE --yes')
    const refused = await run('restore FILE --volume orders --to w2')
    expect([refused.code, refused.text]).toEqual([
      12,
      expect.stringContaining('--volume shop_orders,shop_log'),
    ])
    expect(await succeed('restore FILE --volume shop_orders,shop_log --to w2')).toContain(
      'is left behind: the old volume shop_orders on w1, with all data written since the backup',
    )
    expect([listOrders(), listRows(site.simulation, 'shop_log')]).toEqual([ROWS, ['entry']])
  })

  it('of one backup set works twice, for a volume that two stacks share', async () => {
    await openShop()
    const reader = `{ image: alpine, volumes: ['uploads:/in'], deploy: { placement: { constraints: [node.hostname == w2] } } }`
    writeFileSync(
      join(site.folder, 'scan.yml'),
      `version: '3.8'\nservices: { scan: ${reader} }\nvolumes: { uploads: { external: true, name: shop_uploads } }\n`,
    )
    addToPlaybook('  virus: { files: [scan.yml] }\n')
    await succeed('apply FILE --yes')
    await succeed('backup create FILE --yes')
    for (const file of ['second', 'third']) {
      addRows(site.simulation, 'shop_uploads', [file])
      expect(await succeed('restore FILE --volume shop_uploads')).toContain('Stop shop_web, virus_scan')
      expect(listRows(site.simulation, 'shop_uploads')).toEqual(['photo'])
    }
    expect(await succeed('plan FILE')).toContain('no changes')
  })

  it('onto another node is advised only if the silent one will not come back', async () => {
    await openUntiedShop()
    damage.powerOff(site.simulation, 'w1')
    expect((await run('status FILE --verbose')).text).toMatch(
      /Bring w1 back.*Only if w1 is gone for good.*--volume shop_orders/,
    )
    await followStatus()
    expect(listOrders()).toEqual(ROWS)
  })

  it('is advised after the old machine, which is named when it returns and before it is pruned', async () => {
    await openBackedUpShop()
    damage.powerOff(site.simulation, 'w1')
    editPlaybook(site, / {2}w1: .*\n/, '')
    editPlaybook(site, '[w1, w2]', '[w2]')
    editFile(site, COMPOSE, /== w1/g, '== w2')
    expect((await run('status FILE')).text).toMatch(/If w1 can still be started.*Otherwise `runbook restore/)
    await followStatus()
    await succeed('restore FILE --volume orders')
    const laterRows = /w1 may still have the former volume shop_orders.*docker run .*shop_orders:\/var\/lib/
    expect((await run('status FILE')).text).not.toMatch(laterRows)
    expect(await succeed('plan FILE --prune')).toMatch(laterRows)
    damage.powerOn(site.simulation, 'w1')
    expect((await run('status FILE')).text).toMatch(laterRows)
    await succeed('apply FILE --yes --prune')
    expect((await run('status FILE')).text).not.toMatch(laterRows)
  })

  it('is announced while the constraint names a silent node, and advised once it names another', async () => {
    await openBackedUpShop()
    damage.powerOff(site.simulation, 'w1')
    expect((await run('status FILE')).text).toMatch(
      /gone for good.*change the constraint.*comes from the backup/,
    )
    editFile(site, COMPOSE, 'node.hostname == w1', 'node.hostname == w2')
    await followStatus()
    expect(listOrders()).toEqual(ROWS)
  })

  it('moves a database as the refusal of its new constraint says', async () => {
    await openShop()
    editFile(site, COMPOSE, 'node.hostname == w1', 'node.hostname == w2')
    const { text } = await run('apply FILE --yes')
    for (const [, command = ''] of [...text.matchAll(/`runbook ((?:backup|restore)[^`]*)`/g)].slice(0, 2))
      await succeed(command)
    expect(listOrders()).toEqual(ROWS)
    expect(readEngineState(site.simulation, 'w2').volumes).toHaveProperty('shop_orders')
    expect(await succeed('plan FILE')).toContain('no changes')
  })
})

describe('a bind mount', () => {
  const mountFolder = () =>
    editFile(
      site,
      COMPOSE,
      "'uploads:/usr/share/nginx/html'",
      "'/srv/html/:/html', '/run/a.sock:/a', '/srv/ca:/ca:ro'",
    )

  it('is named if it is writable and has no decision, and refuses until that is accepted', async () => {
    await openShop()
    mountFolder()
    editPlaybook(site, / +uploads: .*\n/, '')
    expect((await run('apply FILE --yes')).text).toContain('error[RB0526]: no backup has volume /srv/html')
    addToPlaybook('accept: [{ code: RB0526, reason: the test needs no backup of it }]\n')
    await succeed('apply FILE --yes')
    expect(await succeed('backup create FILE --yes')).toContain('not in the backup: volume /srv/html next:')
    expect(await succeed('status FILE')).toContain('does NOT cover volume /srv/html')
  })

  it('is backed up, tried, missed and restored', async () => {
    await openShop()
    mountFolder()
    editPlaybook(site, 'uploads:', '/srv/html:')
    expect((await run('apply FILE --yes')).code).toBe(0)
    addRows(site.simulation, '/srv/html', ['page'])
    await succeed('backup create FILE --yes')
    expect(await succeed('backup trial FILE --yes')).toContain('volume /srv/html: test-restored')
    site.reinstall(['w2'])
    expect((await run('apply FILE --yes')).text).toContain('volume /srv/html is gone from w2')
    await followStatus()
    expect(listRows(site.simulation, '/srv/html')).toEqual(['page'])
  })

  it.each(['/etc', '/srv/my files'])('cannot be backed up at %s', async path => {
    await openShop()
    editFile(site, COMPOSE, 'uploads:/usr', `${path}:/usr`)
    editPlaybook(site, 'uploads:', `${path}:`)
    expect(await run('plan FILE')).toMatchObject({
      code: 10,
      text: expect.stringContaining('RB1440') as string,
    })
  })
})

it('is at risk after a restore whose count has failed, until a backup has measured the data', async () => {
  let isEmptying = false
  await openBackedUpShop(
    interceptCommands(line => {
      if (isEmptying && line.argv[3] === 'runbook-volume-count')
        Object.assign(readEngineState(site.simulation, 'w1').volumes['shop_orders'] ?? {}, {
          files: { setup: '' },
        })
      return undefined
    }),
  )
  isEmptying = true
  expect((await run('restore FILE --volume orders')).code).toBe(15)
  expect((await run('status FILE')).text).toMatch(/AT RISK.*the data was not verified in its service/)
  addRows(site.simulation, 'shop_orders', ROWS)
  await succeed('backup create FILE --yes')
  await succeed('status FILE')
})

describe('data outside of its volume', () => {
  /** Lets a node report an anonymous volume of the database, and lists the volume scripts that change a host. */
  async function openShopWithAnonymousVolume(
    path: string,
    hasAppeared = () => true,
    node = 'w1',
  ): Promise<string[]> {
    const scripts: string[] = []
    await openShop(
      wrapSessions((session, host) => {
        const isAsked = (name: unknown) => name === 'runbook-volume-anonymous' && host.name === node
        return {
          probe: async (lines, options) =>
            (await session.probe(lines, options)).map((answer, i) =>
              isAsked(lines[i]?.argv[3]) && hasAppeared()
                ? exit(0, `0a1b shop shop_db current written ${path}\n`)
                : answer,
            ),
          exec(line, options) {
            scripts.push(`${line.argv[3]?.replace('runbook-volume-', '')}@${host.name}`)
            return session.exec(line, options)
          },
        }
      }),
    )
    return scripts
  }

  it('is named after the deployment that creates it, by each backup and by status', async () => {
    const isDeployed = () =>
      getService('shop_db')?.spec.TaskTemplate.ContainerSpec.Image.includes(':17.1') === true
    await openShopWithAnonymousVolume('/pg', isDeployed)
    editFile(site, COMPOSE, 'postgres:17', 'postgres:17.1')
    for (const command of ['apply FILE --yes', 'backup create FILE --yes'])
      expect(await succeed(command)).toContain(
        '[RB1450] service shop_db keeps /pg in an anonymous volume on w1',
      )
    const { text, next } = await run('status FILE')
    expect([text, next]).toEqual([expect.stringContaining('AT RISK'), ['runbook explain RB1450']])
  })

  it('keeps a release from replacing its task, also for a new volume that lacks the data', async () => {
    await openShopWithAnonymousVolume('/pg')
    editFile(site, COMPOSE, 'nginx:1.27', 'nginx:1.28')
    await succeed('apply FILE --yes')
    editFile(site, COMPOSE, 'postgres:17', 'postgres:17.1')
    const refusal = { code: 12, text: expect.stringMatching(/RB1450.*replaces that task/) as string }
    expect(await run('apply FILE --yes')).toMatchObject(refusal)
    editFile(site, COMPOSE, /data'\]([^]*)/, "data', 'moved:/pg']$1  moved:\n")
    addToPlaybook('      moved: { copy: true, stop: false }\n')
    expect(await run('apply FILE --yes')).toMatchObject(refusal)
    const copy = newVolume(site.simulation.clockMs)
    readEngineState(site.simulation, 'w1').volumes['shop_moved'] = { ...copy, files: { row: 'tea' } }
    await succeed('plan FILE')
  })

  it('on a manager also refuses a release with --only', async () => {
    await openShopWithAnonymousVolume('/pg', undefined, 'm1')
    editFile(site, COMPOSE, 'postgres:17', 'postgres:17.1')
    const { code, text } = await run('apply FILE --only shop --yes')
    expect([code, text]).toEqual([12, expect.stringMatching(/RB1450.*replaces that task/)])
  })

  it('keeps a restore or a copy from stopping its service, and is set aside first if that is accepted', async () => {
    const scripts = await openShopWithAnonymousVolume('/pg')
    await succeed('backup create FILE --yes')
    const refused = await run('restore FILE --volume orders')
    expect([refused.code, refused.text]).toEqual([12, expect.stringContaining('RB1451')])
    await succeed('restore FILE --volume uploads')
    addToPlaybook('accept: [{ code: RB1451, reason: only a cache }]\n')
    scripts.length = 0
    expect(await succeed('restore FILE --volume orders')).toContain(
      'the data of shop_db in /pg on w1 is set aside',
    )
    expect(scripts.filter(name => /^(aside|hold)@/.test(name)).slice(0, 2)).toEqual(['aside@w1', 'hold@m1'])
    editPlaybook(site, /accept: .*/, '')
    editPlaybook(site, 'database: postgresql', 'copy: true, stop: true')
    const backup = await run('backup create FILE --yes')
    expect([backup.code, backup.text]).toEqual([12, expect.stringContaining('RB1451')])
  })

  it('in /tmp refuses nothing, and a restore ends with the count of the service that runs', async () => {
    const scripts = await openShopWithAnonymousVolume('/tmp')
    expect(await succeed('backup create FILE --yes')).not.toContain('RB1450')
    expect(await succeed('restore FILE --volume orders')).toContain(
      '20 rows in service shop_db; the backup had 20',
    )
    expect(scripts.filter(name => /^(start|count)@/.test(name))).toEqual(['start@m1', 'count@w1'])
  })

  it('in a mount inside of the volume is not overwritten by a load', async () => {
    await openBackedUpShop()
    editFile(
      site,
      COMPOSE,
      "postgresql/data']",
      "postgresql/data', '/srv/base:/var/lib/postgresql/data/base']",
    )
    const { code, text } = await run('restore FILE --volume orders')
    expect([code, text]).toEqual([12, expect.stringMatching(/RB1451.*may need to write to \/srv\/base/)])
  })
})

it('the drill that `new` writes loses a node with its volume, and reports RTO and RPO', async () => {
  await openShop()
  await succeed('new drill --playbook volumes.yml --yes')
  const text = await succeed('drill run drill.yml --yes')
  expect(text).toMatch(/RTO url +met +\d.*RPO data +met +\d/)
})
