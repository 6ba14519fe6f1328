import { spawnSync } from 'node:child_process'
import {
  existsSync,
  lstatSync,
  mkdtempSync,
  readdirSync,
  readFileSync,
  rmSync,
  statSync,
  symlinkSync,
  writeFileSync,
} from 'node:fs'
import { homedir, tmpdir } from 'node:os'
import { dirname, join } from 'node:path'
import * as fc from 'fast-check'
import { afterAll, beforeAll, describe, expect, it } from 'vitest'
import type { Exit } from '../../../../src/plan/exit.ts'
import { applyEdit, editedFact, lineFact } from '../../../../src/steps/kinds/editFile.ts'
import { nameUndoRecord } from '../../../../src/steps/kinds/undoRecord.ts'
import { loadStepTools } from '../../../../src/steps/language/interpreters.ts'
import { showValue } from '../../../../src/plan/show.ts'
import type { LineSpec } from '../../../../src/playbook/steps.ts'
import { runReal } from '../real.ts'
import { made, createSetup, step, topologyOf, wrong } from '../toy.ts'

const shells = [['dash'], ['busybox', 'sh'], ['bash', '--norc']].filter(
  ([program = '']) => spawnSync(program, ['-c', 'true']).error === undefined,
)

describe('lines of a file', () => {
  let folder = ''
  beforeAll(async () => {
    await loadStepTools()
    folder = mkdtempSync(join(tmpdir(), 'line-'))
  })
  afterAll(() => {
    rmSync(folder, { recursive: true })
    for (const name of ['file', 'link', 'new/file'])
      for (const base of ['/var/lib/runbook', join(homedir(), '.runbook')]) {
        const notes = join(base, 'undo', dirname(nameUndoRecord('try-it', `${folder}/${name}`, null)))
        if (existsSync(notes)) rmSync(notes, { recursive: true })
      }
  })

  const line = (text: string, more: Partial<LineSpec> = {}): LineSpec => ({
    kind: 'line',
    path: `${folder}/file`,
    line: text,
    state: 'present',
    create: false,
    ...more,
  })
  const put = (text: string): void => writeFileSync(`${folder}/file`, text)
  const now = (): string => readFileSync(`${folder}/file`, 'utf8')
  const observe = (spec: LineSpec) => {
    const args = made(spec).goal[0]?.args
    return lineFact.parse(runReal(lineFact.probe(args)), args)
  }
  const edit = (spec: LineSpec, shell: readonly string[] = ['sh']): Exit | undefined => {
    let last: Exit | undefined
    for (const op of made(spec).run) {
      const [, ...words] = 'exec' in op ? op.exec.argv.map(showValue) : []
      if ((last?.code ?? 0) === 0) last = runReal({ argv: [...shell, ...words] })
    }
    return last
  }

  it.each<[string, string, Partial<LineSpec> & { line: string }, string]>([
    ['comes at the end', 'a\nb', { line: 'c' }, 'a\nb\nc\n'],
    ['is text, even if another line is the same number', '01\n1.0\n', { line: '1' }, '01\n1.0\n1\n'],
    ['is there once', 'c\na\nc\n', { line: 'c' }, 'c\na\n'],
    [
      'takes the place of the first that the pattern finds, and the others go',
      '#UseDNS no\nPort 22\nUseDNS yes\n',
      { line: 'UseDNS no', match: String.raw`^#?UseDNS\s` },
      'UseDNS no\nPort 22\n',
    ],
    ['comes behind others', 'a\nb\na\nd\n', { line: 'c', insertAfter: '^a' }, 'a\nb\na\nc\nd\n'],
    [
      'replaces the last match alone',
      'x 1\nx 3\nx 2\ny\n',
      { line: 'x 3', match: '^x', occurrence: 'last' },
      'x 1\nx 3\nx 3\ny\n',
    ],
    [
      'replaces the first match alone',
      'x 1\nx 2\n',
      { line: 'x 3', match: '^x', occurrence: 'first' },
      'x 3\nx 2\n',
    ],
    ['comes before others', 'a\nb\na\n', { line: 'c', insertBefore: '^a' }, 'a\nb\nc\na\n'],
    ['comes at the start', 'a\n', { line: 'c', insertAt: 'start' }, 'c\na\n'],
    ['goes', 'a\nb = 1\nb\n', { line: 'b', match: '^b =', state: 'absent' }, 'a\n'],
    [
      'belongs to its section',
      'x = 0\n[a]\nx = 1\n\n[b]\nx = 2\n',
      { line: 'x = 3', match: '^x *=', section: 'a' },
      'x = 0\n[a]\nx = 3\n\n[b]\nx = 2\n',
    ],
    [
      'comes at the end of its section',
      '[a]\nx = 1\n\n[b]\n',
      { line: 'y', section: 'a' },
      '[a]\nx = 1\ny\n\n[b]\n',
    ],
    ['brings its section', 'x\n', { line: 'y', section: 'c d' }, 'x\n\n[c d]\ny\n'],
    [
      'stands between comments with others',
      'x\n',
      { line: 'y "$HOME" \\n\nit\'s & z\n' },
      'x\n# BEGIN try-it\ny "$HOME" \\n\nit\'s & z\n# END try-it\n',
    ],
    [
      'is replaced with them',
      '# BEGIN try-it\nold\n# END try-it\nx\n',
      { line: 'y\nz' },
      '# BEGIN try-it\ny\nz\n# END try-it\nx\n',
    ],
    [
      'goes with them',
      'a\n# BEGIN try-it\nold\n# END try-it\nx\n',
      { line: 'y\nz', state: 'absent' },
      'a\nx\n',
    ],
  ])('%s', (_, before, { line: text, ...more }, after) => {
    const spec = line(text, more)
    for (const shell of shells) {
      put(before)
      expect(observe(spec)).toBe('other')
      expect(edit(spec, shell)).toEqual({ code: 0, stdout: '', stderr: '' })
      expect(now()).toBe(after)
      expect(observe(spec)).toBe('same')
    }
  })

  it('stay as they are where nothing is to be done, a missing line end too', () => {
    put('a\nc')
    expect(observe(line('c'))).toBe('same')
    expect(observe(line('x', { state: 'absent' }))).toBe('same')
  })

  it('are edited in a file that keeps owner and mode, and behind a link', () => {
    writeFileSync(`${folder}/target`, 'a\n', { mode: 0o640 })
    symlinkSync('target', `${folder}/link`)
    const spec = line('b', { path: `${folder}/link` })
    expect(edit(spec)).toMatchObject({ code: 0 })
    expect(readFileSync(`${folder}/target`, 'utf8')).toBe('a\nb\n')
    expect(statSync(`${folder}/target`).mode & 0o777).toBe(0o640)
    expect(lstatSync(`${folder}/link`).isSymbolicLink()).toBe(true)
  })

  it('need a file, unless it may be made', () => {
    const at = { path: `${folder}/new/file` }
    expect(observe(line('a', at))).toBeNull()
    expect(edit(line('a', at))).toMatchObject({
      code: 1,
      stderr: expect.stringContaining("'create: true'") as string,
    })
    expect(observe(line('a', { ...at, state: 'absent' }))).toBe('same')
    expect(edit(line('a', { ...at, create: true }))).toMatchObject({ code: 0 })
    expect(readFileSync(at.path, 'utf8')).toBe('a\n')
    // A folder is no answer.
    expect(observe(line('a', { path: folder }))).toBeUndefined()
  })

  it('are tested before they count', () => {
    put('a\n')
    const validate = { argv: ['grep', '-q', 'b', '${{ file }}'] }
    expect(edit(line('c', { validate }))).toMatchObject({
      code: 1,
      stderr: expect.stringContaining('was not changed') as string,
    })
    expect(now()).toBe('a\n')
    expect(readdirSync(folder).filter(name => name.startsWith('.'))).toEqual([])
    expect(edit(line('b', { validate }))).toMatchObject({ code: 0 })
    expect(edit(line('d', { validate: { shell: 'grep -q d ${{ file }}' } }))).toMatchObject({ code: 0 })
    expect(now()).toBe('a\nb\nd\n')
  })

  it('show what they will be', () => {
    put('a\n')
    const args = made(line('b')).goal[0]?.args
    expect(editedFact.parse(runReal(editedFact.probe(args)), args)).toEqual({ mode: '0644', text: 'a\nb\n' })
  })

  /** `RUNS=500 npx vitest run test/unit/steps/kinds/line.slow.test.ts` for more. */
  it('are the same on pretended hosts', async () => {
    const word = fc.constantFrom('a', 'b', '#a', '', '[s]', '[t]', '# BEGIN n', '# END n')
    const some = fc.record({
      lines: fc.array(word, { maxLength: 8 }),
      text: fc.constantFrom('a', 'b', 'a\nb'),
      state: fc.constantFrom('present' as const, 'absent' as const),
      section: fc.option(fc.constantFrom('s', 'u'), { nil: undefined }),
      match: fc.option(fc.constantFrom('^#?a', 'b'), { nil: undefined }),
      after: fc.option(fc.constantFrom('a', 'T'), { nil: undefined }),
      more: fc.constantFrom<{ readonly [name: string]: string }>(
        {},
        { occurrence: 'first' },
        { occurrence: 'last' },
        { before: 'b' },
        { at: 'start' },
      ),
    })
    await fc.assert(
      fc.property(some, ({ lines, text, state, section, match, after, more }) => {
        const before = lines.map(one => `${one}\n`).join('')
        put(before)
        const args = {
          path: `${folder}/file`,
          text,
          state,
          ...more,
          ...(text.includes('\n') && { name: 'n' }),
          ...(section !== undefined && { section }),
          ...(match !== undefined && { match }),
          ...(after !== undefined && { after }),
        }
        const real = editedFact.parse(runReal(editedFact.probe(args)), args)
        let pretended: string | undefined
        try {
          pretended = applyEdit(before, args)
        } catch {
          // Its comment has no end.
        }
        expect(real?.text).toBe(pretended)
      }),
      {
        numRuns: Number(process.env['RUNS'] ?? 15),
        examples: [
          [
            {
              lines: [],
              text: 'a',
              state: 'present',
              section: 's',
              match: undefined,
              after: undefined,
              more: { at: 'start' },
            },
          ],
        ],
      },
    )
  })

  it('are refused when they cannot be meant', () => {
    expect(wrong(line(' '))).toMatchObject([expect.stringContaining('RB0907 steps.0.line.line')])
    expect(wrong(line('a', { match: '(a' }))).toMatchObject([
      expect.stringContaining('RB0907 steps.0.line.match'),
    ])
    expect(wrong(line('a\nb', { match: 'a' }))).toMatchObject([
      expect.stringContaining('RB0903 steps.0.line.match'),
    ])
    expect(wrong(line('a', { validate: { argv: ['true'] } }))).toMatchObject([
      expect.stringContaining('RB0903 steps.0.line.validate'),
    ])
  })

  it('come once on a pretended host', async () => {
    const setup = createSetup(topologyOf([step(line('a', { path: '/etc/a', create: true }))]))
    expect((await setup.apply()).how).toEqual({ 'step.line@m1:try-it': 'changed' })
    expect((await setup.apply()).how).toEqual({ 'step.line@m1:try-it': 'already' })
    expect(setup.simulation.hosts['m1']?.files['/etc/a']?.content).toBe('a\n')
  })
})
