import { spawnSync } from 'node:child_process'
import { cpSync, existsSync, mkdtempSync, readdirSync, readFileSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { Ajv2020 } from 'ajv/dist/2020.js'
import { describe, expect, it, onTestFinished } from 'vitest'
import { findPackageRoot } from '../../../src/adapters/terminal/package.ts'
import { shipped } from '../../support/shipped.ts'
import { unpackReleases } from './versions.ts'

const releases = unpackReleases()
const releasesWith = (path: string) => releases.filter(([, released]) => existsSync(join(released, path)))

/** Starts a sandbox in a copy of a release's folder. `run` runs a command there, expects its exit code, and returns its output. */
function startSandbox(released: string, folder: string, upLine = 'sandbox up') {
  const copy = mkdtempSync(join(released, 'copy-'))
  cpSync(join(released, folder), copy, { recursive: true })
  const runIn = (cwd: string, line: string, code = 0): string => {
    const options = { cwd, env: { PATH: process.env['PATH'] }, encoding: 'utf8' } as const
    const { status, stdout, stderr } = spawnSync(process.execPath, [shipped, ...line.split(' ')], options)
    expect(status, `${line}\n${stdout}${stderr}`).toBe(code)
    return stdout
  }
  const greeting = runIn(copy, upLine)
  const cwd = folder === 'sandbox' ? copy : join(copy, 'sandbox')
  onTestFinished(() => void runIn(cwd, 'sandbox down'))
  return { cwd, greeting, run: (line: string, code?: number) => runIn(cwd, line, code) }
}

const parseLines = (text: string): object[] =>
  text
    .trim()
    .split('\n')
    .map(line => JSON.parse(line) as object)

it.each(releasesWith('sandbox'))(
  'a sandbox of %s comes up with its stack, and its host still off',
  (_, released) => {
    const { greeting, run } = startSandbox(released, 'sandbox')
    expect(greeting).toMatch(/\d simulated hosts\n +w1: .*off/)
    expect(run('history --json')).toContain('"outcome":"done"')
    run('sandbox repair')
    run('plan stack.yml --detailed-exitcode')
  },
  60_000,
)

it.each(releasesWith('backups-volumes'))(
  'the dumped and the copied volume in a set of %s are restored on new hosts',
  (_, released) => {
    const { cwd, run } = startSandbox(released, 'backups-volumes', 'sandbox up stack.yml --bare')
    cpSync(join(released, 'backups-volumes/backups'), join(cwd, 'backups'), { recursive: true })
    expect(run('backup verify stack.yml')).toContain('is complete')
    run('restore stack.yml --yes-name stack')
    expect(run('sandbox data shop_orders')).toMatch(/milk[^]*tea|tea[^]*milk/)
    expect(run('sandbox data shop_uploads')).toMatch(/a\.png[^]*b\.png/)
  },
  120_000,
)

describe.each(releasesWith('status'))('what %s printed', { timeout: 120_000 }, (_, released) => {
  const read = (name: string): string => readFileSync(join(released, 'status', name), 'utf8')

  it("of a stack's releases is still listed, and the stack returns to the first one", () => {
    const { run } = startSandbox(released, 'sandbox')
    expect(parseLines(run('history stack.yml --stack shop --json'))).toMatchObject(
      parseLines(read('releases.jsonl')),
    )
    run('sandbox repair')
    run('rollback --stack shop --to 1 -f stack.yml --yes')
    const newest = parseLines(run('history stack.yml --stack shop --json')).at(-1)
    expect(newest).toMatchObject({ number: 5, returnsTo: 1, variables: { TAG: '1.27-alpine' } })
  })

  it('as the last release is rolled back, by requests that are made from the live specs', () => {
    const { cwd, run } = startSandbox(released, 'sandbox')
    const [, , before, last] = parseLines(read('releases.jsonl')) as {
      run: string
      images: { web: string }
    }[]
    run('sandbox repair')
    const origin = join(cwd, '.runbook/runs', last?.run ?? '', 'run.json')
    writeFileSync(origin, readFileSync(origin, 'utf8').replaceAll('/srv/ops/volumes/sandbox', cwd))
    const runs = join(cwd, '.runbook/runs')
    const earlierRuns = readdirSync(runs)
    run(`rollback ${last?.run ?? ''} --yes`)
    // Only those keep a pin. The simulator would make them for the journal's own script too, so the plan has to tell.
    const rollback = readdirSync(runs).find(name => /^\d/.test(name) && !earlierRuns.includes(name)) ?? ''
    const changes = readFileSync(join(runs, rollback, 'plan.json'), 'utf8').match(/(?<="change": ?")[\w-]+/g)
    expect(changes).toEqual(['undo', 'own-config'])
    expect(parseLines(run('history stack.yml --stack shop --json')).at(-1)).toMatchObject({
      outcome: 'undone',
    })
    const tag = before?.images.web.split(':')[1] ?? ''
    expect(tag).not.toBe(last?.images.web.split(':')[1])
    // The release's own backup gets older each day, and `status` ends with 0 only if none is due.
    run('backup create stack.yml --yes')
    expect(run('status stack.yml --verbose')).toContain(`web ${tag}`)
  })

  it('for monitoring has the same series, keys and verdict today, and names the home of a volume', () => {
    const { run } = startSandbox(released, 'sandbox')
    const listSeries = (metrics: string): readonly string[] => metrics.match(/^runbook_.*\}/gm) ?? []
    const series = listSeries(run('status stack.yml --format prometheus'))
    expect(series).toEqual(expect.arrayContaining([...listSeries(read('stack-down.prom'))]))
    const [verdict = ''] = read('stack-down.check.txt').split('.')
    expect(run('status stack.yml --check', 2)).toContain(verdict)
    const report = run('status stack.yml --json', 11)
    const earlierKeys = Object.keys(JSON.parse(read('stack-down.json')) as object)
    expect(Object.keys(JSON.parse(report) as object)).toEqual(expect.arrayContaining(earlierKeys))
    expect(report).toContain('volume shop_orders lies on w1')
  })

  const schema = JSON.parse(
    readFileSync(join(findPackageRoot(), 'schemas/status.schema.json'), 'utf8'),
  ) as object
  const reports = readdirSync(join(released, 'status')).filter(name => name.endsWith('.json'))
  it.each(reports)("in %s fits today's schema", name => {
    const validate = new Ajv2020({ strict: true, strictRequired: false }).compile(schema)
    expect(validate(JSON.parse(read(name))), JSON.stringify(validate.errors)).toBe(true)
  })
})
