import { mkdtempSync, readFileSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { afterAll, beforeAll, describe, expect, it } from 'vitest'
import { answerHelpRequest } from '../../../src/cli/help.ts'
import { listAllCommands, listCommandsBelow, splitCommandLine } from '../../../src/cli/commandTree.ts'
import { listKeyPaths } from '../../../src/cli/commands/explainKeys.ts'
import { captureIo } from './captureIo.ts'
import { readLine, typed } from './readLine.ts'

const [origin, folder] = [process.cwd(), mkdtempSync(join(tmpdir(), 'runbook-spellings-'))]
async function run(line: string): Promise<{ code: number; out: string; err: string }> {
  const shown = captureIo(folder)
  return { code: await typed(line.split(' '), shown.io), out: shown.out, err: shown.err }
}
beforeAll(async () => {
  process.chdir(folder)
  await run('new registry')
  await run('new drill')
})
afterAll(() => {
  process.chdir(origin)
  rmSync(folder, { recursive: true })
})

describe('other spellings', () => {
  it.each([
    ['plan a.yml --json', 'plan', { format: 'json' }],
    ['plan --json diff a b', 'plan diff', { format: 'json', before: 'a', after: 'b' }],
    ['validate --format json a.yml', 'validate', { json: true }],
    ['validate --format text a.yml b.yml', 'validate', { json: false, more: ['b.yml'] }],
    ['resume --format=json', 'resume', { output: 'json' }],
    ['apply a.yml --progress plain', 'apply', { output: 'plain' }],
    ['plan a.yml --save-plan=p.json --snapshot s.json', 'plan', { out: 'p.json', from: 's.json' }],
    ['--no-color gc a.yml', 'collect', { color: false, file: 'a.yml' }],
    ['snapshot -o s.json', 'inspect', { file: 'runbook.yml', out: 's.json' }],
    ['backup -f a.yml --yes create', 'backup create', { what: 'create', file: 'a.yml', yes: true }],
    ['new drill a.yml', 'new', { kind: 'drill', playbook: 'a.yml' }],
    ['exec m1 a.yml -- tail --json', 'exec', { playbook: 'a.yml', json: false, '--': ['tail', '--json'] }],
    ['history --file=a.yml', 'history', { file: 'a.yml' }],
    ['recover lb-loss -f a.yml', 'recover', { scenario: 'lb-loss', file: 'a.yml' }],
    ['apply --only 1.10 -y', 'apply', { file: 'runbook.yml', only: '1.10' }],
    ['lock freeze --reason audit', 'lock freeze', { file: 'runbook.yml', reason: 'audit' }],
    ['drill run --mode live', 'drill run', { file: 'drill.yml' }],
    ['migrate settings export', 'migrate settings export', { file: 'runbook.yml', settings: 'settings.yml' }],
    ['apply a.yml --dry-run --json', 'apply', { output: 'json' }],
    ['apply a.yml --dry-run -y --offline --json', 'plan', { offline: true, format: 'json' }],
    ['apply a.yml --dry-run --format md', 'plan', { format: 'md' }],
    ['apply --dry-run -o p.json', 'plan', { file: 'runbook.yml', out: 'p.json' }],
    ['--name gc init', 'init', { name: 'gc' }],
    ['show p.json -o -', 'show', { plan: 'p.json', out: '-' }],
    ['explain 012', 'explain', { what: '012' }],
  ])('`%s` is `%s` with %j', async (line, name, args) => {
    expect(await readLine(line.split(' '))).toMatchObject({ name, args })
  })

  it.each([
    ['plan a.yml -f b.yml', "plan takes no 'b.yml'"],
    ['backup a.yml', 'the subcommand of backup cannot be "a.yml"'],
    ['migrate copy --since 1d', 'migrate copy has no flag --since'],
    ['apply a.yml --offline', 'apply has no flag --offline'],
    ['apply a.yml --dry-run=false --offline', 'apply has no flag --offline'],
    ['init --snapshot x', 'init has no flag --snapshot'],
    ['validate a.yml --format md', 'format cannot be "md"'],
  ])('refuse `%s`', async (line, message) => {
    await expect(readLine(line.split(' '))).rejects.toThrow(message)
  })

  it('of recover take the playbook first', async () => {
    await expect(run('recover runbook.yml lb-los')).rejects.toMatchObject({ help: 'did you mean lb-loss?' })
  })
})

describe('files and JSON', () => {
  it('says that a saved plan is JSON, and writes other formats with show', async () => {
    expect((await run('plan --offline -o page.html')).err).toContain('always JSON')
    expect(await run('show page.html --format html -o real.html')).toMatchObject({ code: 0, out: '' })
    expect(readFileSync('real.html', 'utf8')).toMatch(/^<!doctype html/i)
    await expect(run('show page.html -o ./page.html')).rejects.toThrow('would overwrite')
  })

  it('prints a drill, its status and its report', async () => {
    const report = JSON.parse((await run('drill run --json')).out) as { id: string }
    const status: unknown = JSON.parse((await run('drill status --format json')).out)
    expect(status).toMatchObject({ id: report.id, outcome: 'done', faults: [] })
    await run('drill report --json -o report.json')
    expect(JSON.parse(readFileSync('report.json', 'utf8'))).toEqual(report)
  })

  it('says on stderr that there are no runs', async () => {
    expect(await run('history --json')).toMatchObject({
      out: '',
      err: expect.stringContaining('no runs') as string,
    })
  })
})

describe('the help', () => {
  const help = async (line: string): Promise<string> =>
    (await answerHelpRequest(splitCommandLine(line.split(' ')), 80)) ?? 'none'

  it('names every command on one screen', async () => {
    const overview = await help('--help')
    expect(overview.split('\n').length).toBeLessThanOrEqual(23)
    for (const { name } of listCommandsBelow()) expect(overview.split(/\s+/)).toContain(name)
  })

  it('is the same however it is asked for', async () => {
    for (const line of ['lock status --help', 'lock status a.yml -h', 'lock status help'])
      expect(await help(line)).toBe(await help('help lock status'))
  })

  it('fits the width', async () => {
    for (const name of ['help', 'all', ...listAllCommands().map(command => command.name)]) {
      const text = await help(`help ${name}`)
      expect(text).toContain(`Usage: runbook ${['help', 'all'].includes(name) ? '<command>' : name} `)
      expect(text.split('\n').filter(line => line.length >= 80)).toEqual([])
    }
  })

  it('shows only the flags of a subcommand', async () => {
    expect(await help('backup list -h')).not.toContain('--dry-run')
    expect(await help('backup create -h')).toContain('--dry-run')
  })

  it('is not given for a value', async () => {
    expect([await help('exec help'), await help('apply a.yml --only help')]).toEqual(['none', 'none'])
    await expect(help('help aply')).rejects.toThrow("unknown command 'aply'")
  })
})

describe('explain', () => {
  it.each([
    ['12', /^exit code 12: A safety rule/],
    ['exit-codes', /exit code 0:[^]*exit code 143:/],
    ['ucp.managers', /Value: a list; required[^]*managers: \[m1/],
    ['hosts.m1.site', /^hosts.m1.site: a key of a playbook/],
    ['dtr.replicas[0].id', /12 hex digits/],
    ['storage.url', /with kind: nfs/],
    ['file', /file: \{ path: [^]*\* path /],
    ['http', /Value: a map, or one \$\{\{ … \}\} that gives a map\./],
    ['manual', /Value: a map or a string\./],
    ['drill', /\* cluster [^]* phases [^]* spare /],
    ['phases.fault', /a key of a drill/],
  ])('knows %s', async (topic, expected) => {
    expect((await run(`explain ${topic}`)).out).toMatch(expected)
  })

  it('knows every key', async () => {
    for (const key of listKeyPaths().filter(
      path => !/^(os|docker|ucp|dtr|swarm|registry|backup)\.\w+$/.test(path),
    ))
      expect((await run(`explain ${key}`)).out, key).toContain('a key of a')
  })

  it.each([
    ['managers', "did you mean 'ucp.managers' or 'swarm.managers'?"],
    ['ucp.manager', "did you mean 'ucp.managers'?"],
    ['7', '`runbook explain exit-codes` lists all exit codes'],
  ])('has advice for %s', async (topic, help) => {
    await expect(run(`explain ${topic}`)).rejects.toMatchObject({ exit: 'usage', help })
  })
})
