import { spawnSync } from 'node:child_process'
import { randomBytes } from 'node:crypto'
import { readFileSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { afterAll, beforeAll, describe, expect, onTestFinished, test } from 'vitest'
import { shipped } from '../support/shipped.ts'
import { admPassword } from './access.ts'
import { ENTRY_POINTS, loadPostgres, orderDuring, placeOrder, raiseShop } from './application/site.ts'
import { command, must, until } from './command.ts'
import { labDown } from './harness.ts'
import { whyNoLab } from './machine.ts'
import { placeExample, type Site } from './shipped.ts'
import { editFile } from './shop.ts'

const reason = await whyNoLab()
if (reason !== undefined) console.warn(`skipped: this machine cannot carry a lab: ${reason}`)
const hasTmux = spawnSync('tmux', ['-V']).status === 0
if (!hasTmux) console.warn('skipped: the session in a terminal needs tmux')

describe.skipIf(reason !== undefined)('a week with the shop on a real swarm', () => {
  let site: Site
  const getShellOptions = () => ({
    cwd: site.directory,
    env: { ...process.env, ...site.env, RUNBOOK: `${process.execPath} ${shipped}` },
  })
  /** Types a shell line, in which `runbook` is the shipped program. */
  const typeLine = (line: string) =>
    command(['bash', '-o', 'pipefail', '-c', `runbook() { $RUNBOOK "$@"; }; ${line}`], getShellOptions())

  async function type(code: number, line: string): Promise<string> {
    const { out, err, ...ended } = await typeLine(line)
    console.info(`$ ${line}\n${out}${err}`)
    expect(ended.code, out + err).toBe(code)
    return (out + err).replaceAll(/\s+/g, ' ')
  }

  const ask = async (sql: string): Promise<string> =>
    (await typeLine(`echo "${sql}" | runbook exec shop_db -f production.yml -- psql -At`)).out.trim()
  const countStarts = (tag: string) => ask(`select count(*) from starts where version = '${tag}'`)
  const release = (tag: string) => `apply production.yml --only shop_web --set tag=${tag} --yes`
  const listTasks = () => site.lab.host('m1').must('docker stack ps -q -f desired-state=running shop | sort')

  /** Expects every order during the work to succeed. Returns the tags that took them. */
  async function withClient(work: () => Promise<unknown>): Promise<readonly string[]> {
    const orders = await orderDuring(site, work)
    const failed = orders.filter(({ answer }) => !answer.startsWith('200 '))
    console.info(`${failed.length} of ${orders.length} orders failed`)
    expect(failed).toEqual([])
    return [...new Set(orders.map(({ answer }) => answer.split(' ')[1] ?? ''))]
  }

  beforeAll(async () => {
    site = await raiseShop({ spare: ['s1'] })
    await loadPostgres(
      site.lab,
      ENTRY_POINTS.map(name => site.lab.host(name)),
      15,
    )
    editFile(site, 'compose.yml', 'postgres:17', 'postgres:15')
    await type(0, 'runbook apply production.yml --yes')
  })
  afterAll(async () => {
    await labDown()
    site.discard()
  })

  test('staging gets the same stack from the same base', async () => {
    const staging = await placeExample(site.lab, 'shop/staging.yml')
    onTestFinished(() => staging.discard())
    staging.env['STAGING_DB_PASSWORD'] = 'the-Password-of-staging'
    await staging.done('apply', staging.file, '--yes', '--set', 'tag=2')
    expect(await placeOrder(staging, 's1')).toBe('200 2 1')
  })

  test('a release migrates before its first task gets a request', async () => {
    expect(await withClient(() => type(0, `runbook ${release('2')}`))).toEqual(['1', '2'])
    expect([await countStarts('1'), await countStarts('2')]).toEqual(['1', '1'])
  })

  test('a failing migration shows its output, and replaces no task', async () => {
    const before = await listTasks()
    await withClient(async () => {
      expect(await type(15, `runbook ${release('broken')}`)).toContain('relation "nowhere" does not exist')
      expect(await type(15, 'runbook resume')).toContain('only a new apply starts it again')
    })
    expect([await listTasks(), await countStarts('broken')]).toEqual([before, '1'])
    expect(await type(0, 'runbook plan production.yml')).toContain('no changes')
  })

  test('after kill -9 during a migration, resume waits for it, and a rollback leaves it', async () => {
    const tags = await withClient(async () => {
      const hasStarted = async () => ((await countStarts('slow')) === '1' ? true : undefined)
      const killWhen = until('the migration', 300_000, hasStarted, 3000)
      expect((await site.run(release('slow').split(' '), { killWhen })).code).toBeUndefined()
      expect(await ask("select to_regclass('orders_slow') is null")).toBe('t')
      await type(0, 'runbook resume')
      expect(await type(0, 'runbook rollback --yes')).toContain(
        'does not undo the command of shop_web: migrate',
      )
    })
    expect([tags, await countStarts('slow')]).toEqual([['2', 'slow'], '1'])
    expect(await placeOrder(site, 'm1')).toMatch(/^200 2 /)
    expect(await type(0, 'runbook history production.yml --stack shop')).toMatch(
      /release 3: failed.* started the command.*release 4: undone.* ran the command of web: migrate/,
    )
  })

  test.each([
    ["runbook's own SSH client", {}],
    ['OpenSSH and sudo', { transport: 'openssh', user: 'adm', sudo: 'password', sudoPassword: 'env:SUDO' }],
  ])('exec passes bytes and exit codes on, by %s', async (_, login) => {
    site.env['SUDO'] = admPassword
    for (const [key, value] of Object.entries(login)) site.set(`ssh.${key}`, value)
    writeFileSync(join(site.directory, 'bytes'), randomBytes(8_000_000))
    const exec = 'runbook exec shop_db -f production.yml --'
    expect(await ask('select 6 * 7')).toBe('42')
    await type(0, `${exec} cat <bytes | { sleep 3; cmp - bytes; }`)
    expect(await type(3, `echo 'select nothing' | ${exec} psql -v ON_ERROR_STOP=1`)).toContain(
      'does not exist',
    )
    await type(17, `${exec} yes | head -n 1`)
  })

  test.skipIf(!hasTmux)('exec gives psql a terminal that follows the window', async () => {
    const tmux = (...words: string[]) =>
      must(['tmux', '-S', join(site.directory, 'tmux'), ...words], getShellOptions())
    const awaitText = (text: string) =>
      until(
        text,
        60_000,
        async () => ((await tmux('capture-pane', '-p')).includes(text) ? true : undefined),
        300,
      )
    const enter = (line: string, answer: string) =>
      tmux('send-keys', `${line} `, 'Enter').then(() => awaitText(answer))
    const line = `$RUNBOOK exec shop_db -f production.yml -- sh -c 'trap : INT; psql; exit 5'; echo "code $?"; sleep 60`
    await tmux('new-session', '-d', '-x', '100', '-y', '40', line)
    try {
      await awaitText('shop=#')
      await enter('\\! stty size', '40 100')
      await tmux('resize-window', '-x', '120', '-y', '50')
      // busybox prefers the size that psql has put into the environment to the terminal's.
      await enter(
        '\\! unset COLUMNS LINES; while stty size | grep -q 100; do sleep 1; done; stty size',
        '50 120',
      )
      await enter('select pg_sleep(100);', 'pg_sleep')
      await until(
        'the query',
        30_000,
        async () => (await ask("select 1 from pg_stat_activity where wait_event = 'PgSleep'")) || undefined,
      )
      await tmux('send-keys', 'C-c')
      await awaitText('canceling statement')
      await enter('\\q', 'code 5')
    } finally {
      console.info(await tmux('capture-pane', '-p'))
      await tmux('kill-server')
    }
  })

  test('a new password works after the advised command', async () => {
    const password = "second-Password'of-the-lab"
    site.env['SHOP_DB_PASSWORD'] = password
    const plan = await type(12, 'runbook plan production.yml')
    const [, client = '', statement] = /RB1471.*?`(runbook exec .*?)`.*? enter: (\\password)/.exec(plan) ?? []
    writeFileSync(join(site.directory, 'typed'), `${statement}\n${password}\n${password}\n`)
    await type(0, `${client} <typed`)
    const path = join(site.directory, 'production.yml')
    const playbook = readFileSync(path, 'utf8')
    writeFileSync(path, `${playbook}accept: [{ code: RB1471, reason: the server has it }]\n`)
    await type(0, 'runbook apply production.yml --yes')
    writeFileSync(path, playbook)
    expect(await placeOrder(site, 'm1')).toMatch(/^200 2 /)
  })

  test('a new major version gets all rows by the advised commands', async () => {
    const countOrders = () => ask('select count(*) from orders_2')
    const before = Number(await countOrders())
    editFile(site, 'compose.yml', 'postgres:15', 'postgres:17')
    await type(0, 'runbook backup create production.yml --yes')
    const [advice = ''] = /RB1470.* loads the dump/.exec(await type(0, 'runbook plan production.yml')) ?? []
    const lines = [...advice.matchAll(/`(.*?)`/g)].map(
      ([, line = '']) => `${line} ${line.includes(' restore ') ? '--yes-name shop' : '--yes'}`,
    )
    expect(lines).toHaveLength(3)
    for (const line of lines) await type(line.includes(' apply ') ? 15 : 0, line)
    expect([await ask('show server_version'), await countOrders()]).toEqual([
      expect.stringMatching(/^17\./),
      String(before),
    ])
    expect(await placeOrder(site, 'm1')).toMatch(/^200 2 /)
    expect(await type(0, 'runbook apply production.yml --yes')).not.toContain('RB1470')
    expect(await type(0, 'runbook status production.yml')).toContain('shop: ok')
  })
})
