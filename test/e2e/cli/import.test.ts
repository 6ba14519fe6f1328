import { cpSync, readFileSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { expect, it } from 'vitest'
import { loadValidDrill } from '../../../src/drills/load.ts'
import type { Io } from '../../../src/adapters/terminal/io.ts'
import { findPackageRoot } from '../../../src/adapters/terminal/package.ts'
import { type ImportArgs, importFile } from '../../../src/cli/commands/import.ts'
import { createTempFolder } from '../../support/tempFolder.ts'

const folder = createTempFolder()
cpSync(join(findPackageRoot(), 'test/support/fixtures/launchpad'), folder, { recursive: true })

async function run(args: Partial<ImportArgs>): Promise<{ code: number; out: string; err: string }> {
  let out = ''
  let err = ''
  const io = {
    out: (text: string) => void (out += text),
    err: (text: string) => void (err += text),
    coloured: { out: false, err: false },
    env: {},
    cwd: folder,
  } as unknown as Io
  const code = await importFile({ file: 'v1.6-minimal.yaml', out: 'made.yml', force: true, ...args }, io)
  return { code, out, err }
}

it('writes a playbook, names file and line of all that is not as it was, and counts', async () => {
  const result = await run({})
  expect(result.out).toMatch(/^made\.yml: 1 host, /)
  expect(result.out).toMatch(/v1\.6-minimal\.yaml:18: spec\.mke\.adminPassword: converted: not copied/)
  expect(result.out).toMatch(/\n\d+ values: \d+ carried over, \d+ converted, \d+ not carried over\n$/)
  expect(result.out).not.toMatch(/secret$/m)
  expect(result.code).toBe(0)
  expect(result.err).toMatch(/next: runbook validate made\.yml\n$/)
  expect(readFileSync(join(folder, 'made.yml'), 'utf8')).toContain('# Translated from v1.6-minimal.yaml')
})

it('ends with 10 where the playbook needs mending, and says where', async () => {
  const result = await run({ file: 'v1.3-migration.yaml' })
  expect(result.code).toBe(10)
  expect(result.err).toMatch(
    /error\[RB0127\][^]*made\.yml:\d+[^]*docs: [^\n]*\n\n\d errors?[^\n]*\nmend made\.yml first\nnext: runbook validate made\.yml\n$/,
  )
})

it('refuses what is no file of Launchpad, and a name that is taken', async () => {
  await expect(run({ file: 'made.yml' })).rejects.toMatchObject({
    exit: 'invalid',
    message: expect.stringMatching(
      /^made\.yml:1: this is not a Launchpad file: it has no apiVersion/,
    ) as string,
  })
  await expect(run({ out: 'v1.5-nfs.yaml', force: false })).rejects.toMatchObject({ exit: 'usage' })
  await expect(run({ file: 'none.yaml' })).rejects.toMatchObject({ exit: 'usage' })
  const inventory = readFileSync(join(folder, 'v1.6-minimal.yaml'), 'utf8')
  writeFileSync(join(folder, 'windows.yaml'), `\uFEFF${inventory.replaceAll('\n', '\r\n')}`, 'utf16le')
  const fromWindows = await run({ file: 'windows.yaml' })
  expect(fromWindows.out.replaceAll('windows.yaml', 'v1.6-minimal.yaml')).toBe((await run({})).out)
})

it('makes a drill of an experiment of Chaos Toolkit that can be planned as it is, and copies no secret', async () => {
  const experiment = join(findPackageRoot(), 'test/support/fixtures/chaostoolkit/experiment.json')
  const playbook = join(findPackageRoot(), 'playbooks/dtr-ha.yml')
  const result = await run({ file: experiment, out: 'drill.yml', playbook })
  expect(result.code).toBe(0)
  expect(result.out).toMatch(
    /json:26: method\.0\.provider: not carried over: the provider is not called: .*`do: stop-containers`/,
  )
  expect(result.out).toMatch(/json:6: secrets: not carried over/)
  expect(result.out).toMatch(/\n18 values: \d+ carried over, \d+ converted, \d+ not carried over\n$/)
  const text = readFileSync(join(folder, 'drill.yml'), 'utf8')
  expect(`${result.out}${result.err}${text}`).not.toContain('hunter2')
  const { drill } = await loadValidDrill('drill.yml', { cwd: folder, err: () => undefined } as unknown as Io)
  expect(drill.phases.map(({ id, kind, title }) => [id, kind, title])).toEqual([
    ['method-1', 'manual', 'stop-a-replica'],
    ['method-2', 'manual', 'registry-answers'],
    ['rollbacks-1', 'manual', 'start-it-again'],
    ['verify', 'verify', expect.any(String)],
  ])
  expect(drill.phases[0]?.plannedSeconds).toBe(600)
})

it('copies no secret out of the names of an experiment', async () => {
  writeFileSync(
    join(folder, 'named.json'),
    JSON.stringify({
      title: 'Log in with password=hunter2',
      method: [
        { type: 'action', name: 'curl --token hunter2 https://me:hunter2@dtr.example.com' },
        { type: 'action', name: 'Rotate the token of a replica' },
      ],
    }),
  )
  const result = await run({ file: 'named.json', out: 'drill.yml' })
  const text = readFileSync(join(folder, 'drill.yml'), 'utf8')
  expect(`${result.out}${result.err}${text}`).not.toContain('hunter2')
  expect(text).toContain('title: Rotate the token of a replica')
})

it.each([
  ['a file of Launchpad', 'apiVersion: launchpad.mirantis.com/mke/v1.4\nkind: mke\n'],
  ['an experiment', 'title: x\nmethod: [{ type: action, name: a }]\n'],
])(
  'gives up at once on %s whose aliases grow without end',
  async (_, head) => {
    const rows = Array.from({ length: 9 }, (_, i) => {
      const item = i === 0 ? 'x' : `*a${i - 1}`
      return `  a${i}: &a${i} [${Array<string>(10).fill(item).join()}]\n`
    })
    writeFileSync(join(folder, 'grows.yaml'), `${head}x:\n${rows.join('')}`)
    await expect(run({ file: 'grows.yaml' })).rejects.toMatchObject({
      exit: 'invalid',
      message: expect.stringMatching(/^grows\.yaml:\d+: aliases expand the file/) as string,
    })
    writeFileSync(join(folder, 'inside.yaml'), `${head}x: &e [*e, *e]\n`)
    await expect(run({ file: 'inside.yaml' })).rejects.toThrow(/^inside\.yaml:\d: alias \*e is inside/)
  },
  20_000,
)

it('plans as long as an experiment pauses', async () => {
  const pauses = [
    '{ "after": 600.0 }',
    '{ "after": "${wait}", "before": 30 }',
    '{ "after": 0.4 }',
    '{ "after": "${x}" }',
  ]
  const method = pauses.map(one => `{ "type": "action", "name": "a", "pauses": ${one} }`).join()
  writeFileSync(
    join(folder, 'pauses.json'),
    `{ "title": "Pauses", "method": [${method}], "configuration": { "wait": 900 } }`,
  )
  const result = await run({ file: 'pauses.json', out: 'drill.yml' })
  const text = readFileSync(join(folder, 'drill.yml'), 'utf8')
  expect(text.match(/planned: .*/g)).toEqual(['planned: 600s', 'planned: 930s', 'planned: 1s'])
  expect(result.out).toMatch(/method\.3\.pauses\.after: not carried over/)
})
