import { execFileSync } from 'node:child_process'
import {
  appendFileSync,
  existsSync,
  mkdirSync,
  readdirSync,
  readFileSync,
  renameSync,
  rmSync,
  symlinkSync,
  writeFileSync,
} from 'node:fs'
import { dirname, join } from 'node:path'
import { expect, it } from 'vitest'
import { bundle } from '../../../src/cli/commands/bundle.ts'
import { update, type UpdateArgs } from '../../../src/cli/commands/update.ts'
import { plainStyle } from '../../../src/views/layout.ts'
import { checkPlaybook } from '../../../src/workflow/observe/load.ts'
import type { Io } from '../../../src/adapters/terminal/io.ts'
import { ioIn } from '../changes/changes.ts'
import { createTempFolder } from '../../support/tempFolder.ts'

/** One story of a site that uses steps from a local git repository. Each test goes on where the one before ended. */

const root = createTempFolder()
const site = join(root, 'site')
const url = (name: string): string => `file://${root}/${name}`

function write(path: string, text: string): void {
  mkdirSync(dirname(join(root, path)), { recursive: true })
  writeFileSync(join(root, path), text)
}

function publish(repository: string, tag: string, files: Readonly<Record<string, string>>): void {
  for (const [name, text] of Object.entries(files)) write(`${repository}/${name}`, text)
  const script =
    'git -c init.defaultBranch=main init -q && git add -A && git commit -qm change && git tag -fam tag "$0"'
  const env = Object.fromEntries(
    ['AUTHOR', 'COMMITTER'].flatMap(who => ['NAME', 'EMAIL'].map(key => [`GIT_${who}_${key}`, 'a'])),
  )
  execFileSync('sh', ['-c', script, tag], {
    cwd: join(root, repository),
    env: { ...env, PATH: process.env['PATH'] },
  })
}

function usePlaybook(name: string, version: string, path = 'web/motd.steps.yml'): void {
  const uses = JSON.stringify({ git: url('steps'), version, path })
  write(
    `site/${name}.yml`,
    `runbook: 1\nname: ${name}\nhosts: { w1: { address: 198.51.100.11 } }\nsteps:\n  - uses: ${uses}\n`,
  )
}

async function capture(run: (io: Io) => Promise<number>): Promise<string> {
  let text = ''
  const print = (more: string): void => void (text += more)
  const code = await run({
    ...ioIn(site, print),
    out: print,
    outStyle: plainStyle,
    env: { PATH: process.env['PATH'] },
  })
  return `${text}exit ${code}`
}

const runUpdate = (args: Partial<UpdateArgs> = {}): Promise<string> =>
  capture(io => update({ dryRun: false, locked: false, ...args }, io))
const findCodes = async (): Promise<readonly string[]> =>
  (await checkPlaybook(join(site, 'a.yml'))).diagnostics.map(({ code }) => code)
const readLock = (): string => readFileSync(join(site, 'runbook.lock'), 'utf8')
const listCheckouts = (): readonly string[] => readdirSync(join(site, 'runbook.steps'))

const motd =
  'steps:\n  - { name: Motd, file: { path: /etc/motd, source: motd } }\n  - { name: Same, file: { path: /etc/same, source: ../same } }\n'

it('refuses a source that is not pinned, and fetches nothing while loading', async () => {
  publish('steps', 'v1', { 'web/motd.steps.yml': motd, 'web/motd': 'one\n', same: 'same\n' })
  usePlaybook('a', 'v1')
  usePlaybook('b', 'v1')
  expect(await findCodes()).toEqual(['RB0240'])
  expect(existsSync(join(site, 'runbook.steps'))).toBe(false)
  await expect(runUpdate({ locked: true })).rejects.toThrow('is not in runbook.lock')
})

it('pins commit and digest', async () => {
  expect(await runUpdate()).toMatch(/ v1: \w{12}, new\n[^]*exit 0/)
  const commit = execFileSync('git', ['-C', join(root, 'steps'), 'rev-parse', 'HEAD'], {
    encoding: 'utf8',
  }).trim()
  expect(JSON.parse(readLock())).toMatchObject({ steps: [{ git: url('steps'), version: 'v1', commit }] })
  expect(await findCodes()).toEqual([])
})

it('finds changed and missing files, and restores the pinned commit although the tag has moved', async () => {
  publish('steps', 'v1', { 'web/motd': 'two\n' })
  const lock = readLock()
  appendFileSync(join(site, 'runbook.steps', listCheckouts()[0] ?? '', 'web/motd'), 'edited')
  expect(await findCodes()).toEqual(['RB0242'])
  rmSync(join(site, 'runbook.steps'), { recursive: true })
  expect(await findCodes()).toEqual(['RB0241'])
  await runUpdate({ locked: true })
  expect([await findCodes(), readLock()]).toEqual([[], lock])
})

it('shows what a moved tag changes in every playbook that uses it, and keeps the lock in a dry run', async () => {
  const before = [readLock(), listCheckouts()]
  const text = await runUpdate({ file: 'a.yml', dryRun: true })
  expect(text).toContain('MOVED')
  expect(text).toMatch(/a\.yml\n.*1 changed, 1 the same\n[^]*-one\n\+two\n\nb\.yml\n/)
  expect([readLock(), listCheckouts()]).toEqual(before)
})

it('compares a new version with the one before, follows its repositories, and drops the old one', async () => {
  publish('base', 'v7', {
    'base.steps.yml': 'steps: [{ name: Gone, file: { path: /srv/old, state: absent } }]\n',
  })
  publish('steps', 'v2', {
    'web/motd.steps.yml': `${motd}  - uses: { git: "${url('base')}", version: v7, path: base.steps.yml }\n`,
  })
  usePlaybook('a', 'v2')
  usePlaybook('b', 'v2')
  const text = await runUpdate()
  expect(text).toContain('was v1 at')
  expect(text).toContain('irreversible: step.file@w1:motd.base.gone')
  expect(readLock()).not.toContain('"v1"')
  expect(listCheckouts()).toHaveLength(2)
})

it('takes the steps along in a bundle, for a site that cannot reach the repository', async () => {
  expect(await capture(io => bundle({ file: 'a.yml' }, io))).toContain('exit 0')
  rmSync(join(site, 'runbook.steps'), { recursive: true })
  renameSync(join(root, 'base'), join(root, 'away'))
  expect(await findCodes()).toEqual([])
})

it.each([
  '{ name: A, file: { path: /a, source: ../../b.yml } }',
  '{ name: A, template: { path: /a, source: ../../b.yml } }',
  '{ uses: ../../b.yml }',
])('keeps a fetched file inside its repository: %s', async step => {
  publish('steps', 'v3', { 'out.steps.yml': `steps: [${step}]\n` })
  usePlaybook('a', 'v3', 'out.steps.yml')
  expect(await runUpdate({ file: 'a.yml' })).toMatch(/RB0243[^]*exit 10/)
  expect(readLock()).toContain('"v7"')
})

it('refuses a link that leads out of the repository, and a version that is not there', async () => {
  symlinkSync(join(site, 'b.yml'), join(root, 'steps/link'))
  publish('steps', 'v3', {})
  await expect(runUpdate({ file: 'a.yml' })).rejects.toThrow(
    "the link 'link' does not point to a file in the repository",
  )
  usePlaybook('a', 'v9')
  await expect(runUpdate({ file: 'a.yml' })).rejects.toThrow(/v9 of .* could not be fetched/)
})

it.each([
  ['a password', { git: `file://ann:secret@${root}/steps` }],
  ['an option', { version: '--all' }],
])('refuses a source with %s before git sees it', async (_, keys) => {
  const uses = JSON.stringify({ git: url('steps'), version: 'v1', path: 'a.yml', ...keys })
  write(
    'site/a.yml',
    `runbook: 1\nname: a\nhosts: { w1: { address: 198.51.100.11 } }\nsteps: [{ uses: ${uses} }]\n`,
  )
  await expect(runUpdate({ file: 'a.yml' })).rejects.toThrow('a.yml cannot be used')
})
