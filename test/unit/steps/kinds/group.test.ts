import { mkdtempSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { beforeAll, describe, expect, it, onTestFinished } from 'vitest'
import type { Op } from '../../../../src/plan/step.ts'
import { groupFact } from '../../../../src/steps/kinds/group.ts'
import { loadStepTools } from '../../../../src/steps/language/interpreters.ts'
import { showValue } from '../../../../src/plan/show.ts'
import type { GroupSpec } from '../../../../src/playbook/steps.ts'
import { runReal, seeReal } from '../real.ts'
import { made, createSetup, step, topologyOf, wrong } from '../toy.ts'

const group = (more: Partial<GroupSpec> = {}): GroupSpec => ({
  kind: 'group',
  name: 'ops',
  state: 'present',
  system: false,
  ...more,
})

describe('a group', () => {
  beforeAll(loadStepTools)

  it('is refused when it is invalid', () => {
    expect(wrong(group({ name: 'a b' }))).toMatchObject([
      expect.stringContaining('RB0907 steps.0.group.name'),
    ])
    expect(wrong(group({ name: 'root', state: 'absent' }))).toMatchObject([
      expect.stringContaining('is protected and cannot be removed'),
    ])
    expect(wrong(group({ gid: 'x' }))).toMatchObject([expect.stringContaining('steps.0.group.gid')])
  })

  it('comes, gets another id and goes, each once', async () => {
    const setup = createSetup(topologyOf([step(group())]))
    expect((await setup.apply()).how).toEqual({ 'step.group@m1:try-it': 'changed' })
    expect((await setup.apply()).how).toEqual({ 'step.group@m1:try-it': 'already' })
    const changed = createSetup(topologyOf([step(group({ gid: 1700 }))]), setup.simulation)
    expect((await changed.apply()).how).toEqual({ 'step.group@m1:try-it': 'changed' })
    expect((await changed.apply()).how).toEqual({ 'step.group@m1:try-it': 'already' })
    const gone = createSetup(topologyOf([step(group({ state: 'absent' }))]), setup.simulation)
    expect((await gone.apply()).how).toEqual({ 'step.group@m1:try-it': 'changed' })
    expect((await gone.apply()).how).toEqual({ 'step.group@m1:try-it': 'already' })
  })

  it('is seen on a real system', () => {
    expect(seeReal(groupFact, { name: 'root' })).toEqual({ gid: 0 })
    expect(seeReal(groupFact, { name: 'no-such-group-here' })).toBeNull()
    expect(groupFact.parse({ code: 3, stdout: '', stderr: '' }, {})).toBeUndefined()
    expect(groupFact.parse({ code: 0, stdout: 'ops:x', stderr: '' }, {})).toBeUndefined()
  })

  /** Runs steps' commands in a real shell, with stand-ins for the group programs. Returns the calls of the stand-ins. */
  function runWithStandIns(existing: string, ops: readonly Op[]): string {
    const home = mkdtempSync(join(tmpdir(), 'runbook-group-'))
    onTestFinished(() => rmSync(home, { recursive: true }))
    const programs = {
      getent: `test -e "${home}/$2" || exit 2`,
      groupadd: `echo "groupadd $*"; : >"${home}/ops"`,
      groupmod: 'echo "groupmod $*"',
      groupdel: 'echo "groupdel $*"',
      ...(existing !== '' && { [existing]: '' }),
    }
    for (const [name, script] of Object.entries(programs))
      writeFileSync(join(home, name), `#!/bin/sh\n${script}\n`, { mode: 0o755 })
    const env = ['env', `HOME=${home}`, `PATH=${home}:${process.env['PATH'] ?? ''}`]
    return ops
      .flatMap(op => ('exec' in op ? [op.exec.argv.map(showValue)] : []))
      .map(argv =>
        runReal({ argv: [...env, ...argv.map(word => word.replaceAll('/var/lib/runbook', home))] }),
      )
      .map(({ stdout, stderr }) => stdout + stderr)
      .join('')
  }

  it('is made with the right words, and left alone where it is', () => {
    const { run } = made(group({ gid: 1700, system: true }))
    expect(runWithStandIns('', run)).toBe('groupadd --system --gid 1700 ops\n')
    expect(runWithStandIns('ops', run)).toBe('groupmod --gid 1700 ops\n')
  })

  it('is removed by a rollback only if the step created it', () => {
    const { run, undo } = made(group())
    const runThenUndo = [...run, ...(undo?.run ?? [])]
    expect(runWithStandIns('', runThenUndo)).toBe('groupadd ops\ngroupdel ops\n')
    expect(runWithStandIns('ops', runThenUndo)).toBe('')
  })
})
