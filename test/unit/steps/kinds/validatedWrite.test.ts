import { existsSync, mkdtempSync, readFileSync, rmSync, statSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { afterAll, beforeAll, describe, expect, it } from 'vitest'
import type { Exit } from '../../../../src/plan/exit.ts'
import { loadStepTools } from '../../../../src/steps/language/interpreters.ts'
import { showValue } from '../../../../src/plan/show.ts'
import type { FileSpec } from '../../../../src/playbook/steps.ts'
import { runReal } from '../real.ts'
import { made, createSetup, step, topologyOf, wrong } from '../toy.ts'

describe('a file that is tested before it counts', () => {
  let folder = ''
  beforeAll(async () => {
    await loadStepTools()
    folder = mkdtempSync(join(tmpdir(), 'tested-'))
  })
  afterAll(() => rmSync(folder, { recursive: true }))

  const file = (content: string, more: Partial<FileSpec> = {}): FileSpec => ({
    kind: 'file',
    path: `${folder}/it's`,
    state: 'file',
    content,
    validate: { argv: ['grep', '-q', 'good', '${{ file }}'] },
    ...more,
  })

  /** Does what the step does, as hosts do it. */
  const run = (spec: FileSpec): Exit | undefined => {
    let last: Exit | undefined
    for (const op of made(spec).run) {
      if ('write' in op) writeFileSync(op.write, showValue(op.content), { mode: Number.parseInt(op.mode, 8) })
      if ('exec' in op && (last?.code ?? 0) === 0) last = runReal(op.exec)
    }
    return last
  }

  it('takes the place of the old one only when nothing is wrong with it', () => {
    const path = `${folder}/it's`
    const part = `${folder}/.runbook-new-it's`
    writeFileSync(path, 'old\n')
    expect(run(file('bad\n'))).toMatchObject({
      code: 1,
      stderr: 'the file was not changed: grep rejected the new content\n',
    })
    expect([readFileSync(path, 'utf8'), existsSync(part)]).toEqual(['old\n', false])
    expect(run(file('good\n', { mode: '0640' }))).toMatchObject({ code: 0, stderr: '' })
    expect([readFileSync(path, 'utf8'), existsSync(part)]).toEqual(['good\n', false])
    expect(statSync(path).mode & 0o777).toBe(0o640)
    // In a line for the shell the path is one word too.
    expect(run(file('good 2\n', { validate: { shell: 'grep -q 2 ${{ file }}' } }))).toMatchObject({ code: 0 })
  })

  it('is one whose text can be tested', () => {
    expect(wrong(file('', { state: 'absent', content: undefined } as never))).toMatchObject([
      expect.stringContaining('RB0903 steps.0.file.validate'),
    ])
  })

  it('comes once on a pretended host', async () => {
    const setup = createSetup(topologyOf([step(file('good', { path: '/etc/a' }))]))
    expect((await setup.apply()).how).toEqual({ 'step.file@m1:try-it': 'changed' })
    expect((await setup.apply()).how).toEqual({ 'step.file@m1:try-it': 'already' })
  })
})
