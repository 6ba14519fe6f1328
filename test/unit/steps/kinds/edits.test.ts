import {
  chmodSync,
  existsSync,
  mkdirSync,
  mkdtempSync,
  readFileSync,
  rmSync,
  statSync,
  symlinkSync,
  writeFileSync,
} from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { afterAll, beforeAll, describe, expect, it } from 'vitest'
import { getProperty } from '../../../../src/os/text.ts'
import { isObject } from '../../../../src/plan/check.ts'
import type { Exit } from '../../../../src/plan/exit.ts'
import type { Change } from '../../../../src/plan/step.ts'
import type { ActionSpec, BlockSpec, PermissionsSpec, ReplaceSpec } from '../../../../src/playbook/steps.ts'
import { expandSteps } from '../../../../src/procedures/customSteps/expand.ts'
import { applyEdit } from '../../../../src/steps/kinds/editFile.ts'
import { loadStepTools } from '../../../../src/steps/language/interpreters.ts'
import { runReal, seeReal } from '../real.ts'
import { facts, made, seen, step, topologyOf, wrong } from '../toy.ts'

const folder = mkdtempSync(join(tmpdir(), 'edits-'))
const path = `${folder}/file`
beforeAll(loadStepTools)
afterAll(() => rmSync(folder, { recursive: true }))

const readFile = (): string => readFileSync(path, 'utf8')
const modeOf = (name: string): string => (statSync(name).mode & 0o7777).toString(8)

function run(change: Change | undefined): Exit | undefined {
  return change?.run.flatMap(op => ('exec' in op ? runReal(op.exec) : [])).at(-1)
}

function holds(change: Change | undefined): boolean {
  return (change?.goal ?? []).every(({ fact, args, is }) => {
    const definition = facts.get(fact)
    const answer = definition && seeReal(definition, args)
    expect(answer).toBeDefined()
    return isObject(is) ? Object.keys(is).every(key => getProperty(answer, key) === is[key]) : answer === is
  })
}

/** Applies a step to real files, runs `check`, and rolls the step back. */
function applyAndUndo(spec: ActionSpec, check: () => void): void {
  const planned = made(spec)
  expect(holds(planned)).toBe(false)
  expect(run(planned)).toEqual({ code: 0, stdout: '', stderr: '' })
  expect([holds(planned), holds(planned.undo)]).toEqual([true, false])
  check()
  expect(run(planned.undo)).toEqual({ code: 0, stdout: '', stderr: '' })
  expect([holds(planned), holds(planned.undo)]).toEqual([false, true])
}

const block = (keys: Partial<BlockSpec>): BlockSpec => ({
  ...{ kind: 'block', path, state: 'present', create: false, markerBegin: 'BEGIN', markerEnd: 'END' },
  ...keys,
})
const replace = (match: string, text: string, keys: Partial<ReplaceSpec> = {}): ReplaceSpec => ({
  ...{ kind: 'replace', path, match, with: text },
  ...keys,
})
const permissions = (keys: Partial<PermissionsSpec>): PermissionsSpec => ({
  ...{ kind: 'permissions', path, recursive: false, create: false },
  ...keys,
})

describe('an edit of a file', () => {
  it.each<[string, string, ActionSpec, string]>([
    [
      'adds a block of one line',
      'a\n',
      block({ content: 'b', marker: '; {mark} x' }),
      'a\n; BEGIN x\nb\n; END x\n',
    ],
    [
      'replaces a block',
      '<a\nold\n>a\nz\n',
      block({ content: 'b\n\nc\n', marker: '{mark}a', markerBegin: '<', markerEnd: '>' }),
      '<a\nb\n\nc\n>a\nz\n',
    ],
    ['removes an empty block', '# BEGIN try-it\nb\n# END try-it\nz\n', block({ content: '' }), 'z\n'],
    [
      'removes lines by a pattern alone',
      'a\n\nab\n',
      { kind: 'line', path, match: '^a', state: 'absent', create: false },
      '\n',
    ],
    [
      'replaces with groups',
      'x swap y\n#x swap\n',
      replace('^([^#\\n].* swap .*)$', String.raw`# \1`),
      '# x swap y\n#x swap\n',
    ],
    ['replaces across lines', 'a\nb\nc', replace(String.raw`a\nb`, String.raw`$1@x\t\\`), '$1@x\t\\\nc'],
    ['replaces characters, not bytes', 'äö\n', replace('^.(.)$', String.raw`\g<1>`), 'ö\n'],
    [
      'replaces between two patterns',
      'x[a]x[b]x[b]',
      replace('x', 'y', { after: String.raw`\[a]`, before: String.raw`\[b]` }),
      'x[a]y[b]x[b]',
    ],
    ['replaces before the last match', 'x;x;x', replace('x', 'y', { before: ';' }), 'y;y;x'],
  ])('%s, as on simulated hosts, and is rolled back', (_, before, spec, after) => {
    writeFileSync(path, before)
    applyAndUndo(spec, () => expect(readFile()).toBe(after))
    expect(readFile()).toBe(before)
    expect(applyEdit(before, made(spec).goal[0]?.args)).toBe(after)
  })

  it('sets the mode although the line is there, and leaves the content alone', () => {
    writeFileSync(path, 'a')
    chmodSync(path, 0o644)
    const spec = { kind: 'line', path, line: 'a', state: 'present', create: false, mode: '0600' } as const
    applyAndUndo(spec, () => expect([modeOf(path), readFile()]).toEqual(['600', 'a']))
    expect(modeOf(path)).toBe('644')
    expect(holds(made({ ...spec, path: `${folder}/none`, state: 'absent' }))).toBe(true)
  })

  it('removes the file that it created when it is rolled back', () => {
    const created = `${folder}/created`
    applyAndUndo(block({ path: created, content: 'a', create: true }), () =>
      expect(existsSync(created)).toBe(true),
    )
    expect(existsSync(created)).toBe(false)
  })

  it('is not rolled back over a later change', () => {
    writeFileSync(path, 'a\n')
    const planned = made(replace('a', 'b'))
    run(planned)
    writeFileSync(path, 'by hand\n')
    expect(run(planned.undo)?.stderr).toContain('was changed after this step')
    expect(readFile()).toBe('by hand\n')
    writeFileSync(path, 'b\n')
    expect(run(planned.undo)?.code).toBe(0)
  })

  it('stays a point of no return if its author says so', () => {
    const { selectedEntries: entries } = expandSteps(
      topologyOf([step(replace('a', 'b'), { risk: 'irreversible' })]),
      seen,
    )
    expect(entries.flatMap(({ steps }) => steps).map(({ risk, undo }) => [risk, undo])).toEqual([
      ['irreversible', undefined],
    ])
  })

  it('refuses a replacement that would grow on every apply', () => {
    writeFileSync(path, 'a\n')
    const planned = made(replace('a', 'aa'))
    expect(holds(planned)).toBe(false)
    expect(run(planned)?.stderr).toContain('every apply would change the file again')
    expect(readFile()).toBe('a\n')
  })

  it.each<[string, ActionSpec]>([
    ['RB0907 steps.0.replace.with', replace('a', String.raw`\1`)],
    ['RB0907 steps.0.replace.match', replace('(?=a)', '')],
    ['RB0907 steps.0.block.marker', block({ content: 'a', marker: '# mine' })],
    ['RB0907 steps.0.block.content', block({ content: '# END try-it' })],
    ['RB0903 steps.0.block', block({})],
    ['RB0903 steps.0.permissions', permissions({})],
    ['RB0907 steps.0.permissions.path', permissions({ path: '/etc', owner: 'a', recursive: true })],
  ])('is refused with %s', (finding, spec) => {
    expect(wrong(spec)).toEqual([expect.stringContaining(`${finding}:`)])
  })
})

describe('permissions', () => {
  it('are set on a tree without following its links, and rolled back entry by entry', () => {
    const tree = `${folder}/tree`
    const names = [tree, `${tree}/sub`, `${tree}/sub/odd\nname`, path]
    mkdirSync(`${tree}/sub`, { recursive: true })
    for (const name of names.slice(2)) writeFileSync(name, '')
    symlinkSync(path, `${tree}/link`)
    for (const [i, mode] of [0o755, 0o2700, 0o4755, 0o644].entries()) chmodSync(names[i] ?? '', mode)
    applyAndUndo(permissions({ path: tree, recursive: true, mode: '0640', directoryMode: '0750' }), () =>
      expect(names.map(modeOf)).toEqual(['750', '750', '640', '644']),
    )
    expect(names.map(modeOf)).toEqual(['755', '2700', '4755', '644'])
  })

  it('need the path, unless it may be created', () => {
    const keys = { path: `${folder}/new`, mode: '0600' }
    expect(run(made(permissions(keys)))?.stderr).toContain("'create: true'")
    applyAndUndo(permissions({ ...keys, create: true }), () => expect(modeOf(keys.path)).toBe('600'))
    expect(existsSync(keys.path)).toBe(false)
  })
})
