import { afterEach, expect, it } from 'vitest'
import { findVolume } from '../../../src/simulated/volumeUses.ts'
import { addRows, listRows } from '../../../src/workflow/sandbox/dataClient.ts'
import { editPlaybook, operateInstalled, operateOnce, type Operated } from './operated.ts'
import { interceptCommands } from './wrapSessions.ts'

let site: Operated
afterEach(() => site.close())

/** Shell scripts cannot run on simulated hosts, so these answers take the place of those of w1. */
let answers: { [script: string]: { code: number; out?: string; err?: string } }
let loaderSpec: string
let scripts: unknown[] = []

async function fillShop(backup?: string): Promise<Operated> {
  site = await operateInstalled('volumes', '')
  addRows(site.simulation, 'shop_orders', ['tea', 'milk'])
  if (backup) await type(0, backup)
  return site
}

/** @param backup the command that has backed it up, if any */
async function openShop(backup?: string): Promise<void> {
  answers = {}
  loaderSpec = '{}'
  site = await operateOnce(
    `shop on trial after ${backup}`,
    () => fillShop(backup),
    interceptCommands((line, host, options) => {
      scripts.push(line.argv[3])
      if (line.argv[3] === 'runbook-volume-loader') loaderSpec = String(line.stdin)
      const answer = host.name === 'w1' && answers[line.argv[3]?.replace('runbook-volume-', '') ?? '']
      if (!answer) return undefined
      const { code, out: stdout = '', err: stderr = '' } = answer
      if (stdout) options.onLine('out', stdout)
      if (stderr) options.onLine('err', stderr)
      return { code, stdout, stderr }
    }),
  )
}

async function type(code: number, command: string): Promise<string> {
  const ended = await site.type(`runbook ${command.replace('FILE', 'volumes.yml')}`)
  expect(ended.code, ended.text).toBe(code)
  return ended.text
}

it('a trial follows each backup if the playbook asks for it, and names what it leaves out', async () => {
  await openShop()
  expect(await type(0, 'backup create FILE --yes')).not.toMatch(/test.restore/i)
  editPlaybook(site, 'backup:\n', 'backup:\n  trial: true\n')
  const text = await type(0, 'backup create FILE --yes')
  expect(text).toMatch(
    /volume shop_orders: test-restored in 1s, with 2 rows.*not test-restored: swarm; test it with a drill/,
  )
  expect(text.match(/warning\[RB0524]/g)).toHaveLength(1)
  expect(text.match(/next:/g)).toHaveLength(1)
  expect(await type(0, 'backup list FILE')).toContain('shop_orders: test-restored')
  expect(await type(0, 'backup trial FILE --volume orders --yes')).toContain(
    'not test-restored: volume shop_uploads',
  )
})

it("a trial's copy of a database is only in a network of its own", async () => {
  await openShop('backup create FILE --yes')
  await type(0, 'backup trial FILE --volume orders --yes')
  expect(JSON.parse(loaderSpec)).toMatchObject({
    Name: 'loader',
    TaskTemplate: { Networks: [{ Target: 'loader' }] },
  })
})

it('a volume that does not come back fails the trial with its cause, and the others are still tried', async () => {
  await openShop('backup create FILE --yes')
  answers = {
    check: { code: 0, err: 'runbook: it has no table' },
    verdict: { code: 0, out: 'failed 3 volume shop_orders' },
  }
  const text = await type(15, 'backup trial FILE --yes')
  expect(text).toMatch(
    /shop_uploads: test-restored.*failed its test restore.*shop_orders failed: it has no table/,
  )
  expect(await type(0, 'backup list FILE')).toContain('it has no table')
  answers = {}
  await type(0, 'backup trial FILE --yes')
  expect(await type(0, 'backup list FILE')).not.toContain('it has no table')
})

it('a copy that is not whole ends the trial with 15, and its set is still the one to restore', async () => {
  await openShop()
  await type(0, 'backup create FILE --backup older --yes')
  await type(0, 'backup create FILE --backup newer --yes')
  answers = {
    verdict: { code: 0, out: 'passed 3 volume shop_orders: 2 rows, but not whole: table a is missing' },
  }
  expect(await type(15, 'backup trial FILE --volume orders --yes')).toMatch(
    /table a is missing.*is incomplete for volume shop_orders/,
  )
  expect(await type(0, 'restore FILE --volume orders --dry-run')).not.toContain('older')
  expect(await type(18, 'status FILE')).toMatch(/AT RISK.*The test restore failed: volume shop_orders/)
  expect((await site.type('runbook status volumes.yml --format prometheus')).text).toContain(
    'flaw="trial"} 1',
  )
  answers = {}
  await type(0, 'backup trial FILE --volume orders --yes')
  await type(0, 'status FILE')
})

it.each(['resume', 'resume --replan'])(
  'a trial that could not be made has no verdict, until %s',
  async resume => {
    await openShop('backup create FILE --yes')
    answers = { check: { code: 1, err: 'Cannot connect to the Docker daemon' } }
    await type(15, 'backup trial FILE --volume orders --yes')
    expect(findVolume(site.simulation, 'w1', 'shop_orders.trial')).toBeUndefined()
    expect(await type(0, 'backup list FILE')).not.toMatch(/failed|: test-restored/)
    answers = {}
    expect(await type(0, `${resume} --yes`)).toContain('shop_orders: test-restored')
  },
)

it('a restore without room stops no service', async () => {
  await openShop('backup create FILE --yes')
  answers = { room: { code: 3, err: 'runbook: the restore needs 9 MB on /data' } }
  scripts = []
  expect(await type(15, 'restore FILE --volume orders')).toContain('needs 9 MB on /data')
  expect(scripts).not.toContain('runbook-volume-hold')
  answers = {}
  expect(await type(0, 'resume')).toContain('shop_orders: 2 rows')
})

it("a backup set is loaded as it was made, and never by a known database's commands if it has another dump", async () => {
  await openShop()
  await type(0, 'backup create FILE --backup known --yes')
  editPlaybook(site, '{ database: postgresql }', '{ dump: a, load: b }')
  await type(0, 'backup create FILE --backup own --yes')
  expect(await type(0, 'restore FILE --backup known --volume orders --dry-run')).toContain(
    'loaded as postgresql',
  )
  editPlaybook(site, '{ dump: a, load: b }', '{ database: postgresql }')
  expect(await type(12, 'restore FILE --backup own --volume orders')).toMatch(
    /'database' cannot load.*write 'dump' and 'load'/,
  )
  expect(await type(12, 'backup trial FILE --backup own --yes')).toMatch(/RB1462.*'database' cannot load/)
})

it('a volume with SQLite is restored', async () => {
  await openShop()
  editPlaybook(site, 'postgresql }', 'sqlite }')
  expect(await type(0, 'backup create FILE --yes')).toContain('volume shop_orders (2 rows)')
  addRows(site.simulation, 'shop_orders', ['late'])
  await type(0, 'restore FILE --volume orders')
  expect(listRows(site.simulation, 'shop_orders')).toEqual(['tea', 'milk'])
})

it('a service that fails after a restore is reported as in a deployment, and resume does not advise itself', async () => {
  await openShop('backup create FILE --yes')
  site.simulation.shared['images'] = {
    'docker.io/library/postgres:17': 'crashing',
    'postgres:17': 'crashing',
  }
  const text = await type(15, 'restore FILE --volume orders')
  expect(text).toContain('service db keeps failing')
  expect(text).not.toContain('{"')
  const resumed = await site.type('runbook resume')
  const status = await site.type('runbook status volumes.yml')
  expect([...resumed.next, ...status.next].filter(line => /^runbook resume \S+$/.test(line))).toEqual([])
})
