import { mkdtempSync, readdirSync, readFileSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { afterAll, describe, expect, it } from 'vitest'
import { createProcessIo } from '../../../src/cli/processIo.ts'
import { rehearsePlaybookOrDrill } from '../../../src/cli/commands/rehearse.ts'
import { rehearseDrillFaults } from '../../../src/drills/rehearseFailures.ts'
import { loadValidDrill } from '../../../src/drills/load.ts'
import type { Phase } from '../../../src/plan/drill.ts'
import { readSavedPlan } from '../../../src/plan/saved.ts'
import { findPackageRoot } from '../../../src/adapters/terminal/package.ts'

const folder = mkdtempSync(join(tmpdir(), 'runbook-rehearse-'))
afterAll(() => rmSync(folder, { recursive: true }))

let [out, err] = ['', '']
const io = {
  ...createProcessIo(false, true),
  cwd: join(findPackageRoot(), 'playbooks'),
  out: (text: string): void => void (out += text),
  err: (text: string): void => void (err += text),
  page: (text: string): void => void (out += text),
}
const few = { faults: 6, pairs: 3, seed: 2 }

describe('rehearse', () => {
  it('plays a playbook with failures and pairs of them, the same for the same seed, for a pull request too', async () => {
    const saved = join(folder, 'plan.json')
    out = ''
    expect(await rehearsePlaybookOrDrill({ ...few, file: 'minimal.yml', format: 'md', out: saved }, io)).toBe(
      0,
    )
    expect(out).toMatch(/6 of \d+ failures injected \(seed 2\), 3 double failures, 0 stuck/)
    const text = readFileSync(saved, 'utf8')
    expect(readSavedPlan(text).rehearsed).toMatchObject({ injected: 6, pairs: 3, seed: 2 })
    await rehearsePlaybookOrDrill({ ...few, file: 'minimal.yml', format: 'md', out: saved }, io)
    expect(readFileSync(saved, 'utf8')).toBe(text)
  })

  it.each(
    readdirSync(join(findPackageRoot(), 'playbooks/everyday')).filter(
      name => name.endsWith('.yml') && name !== 'who.yml' && !name.endsWith('.steps.yml'),
    ),
  )('finds nothing stuck in the shipped everyday playbook %s', async name => {
    out = ''
    const here = { ...io, cwd: join(io.cwd, 'everyday'), env: { ...io.env, VRRP: 'lab-pass' } }
    expect(await rehearsePlaybookOrDrill({ ...few, file: name, format: 'text' }, here)).toBe(0)
    expect(out.replaceAll(/\s+/g, ' ')).toMatch(/failures injected \(seed 2\), 3 double failures, 0 stuck/)
  })

  it.each(readdirSync(join(findPackageRoot(), 'playbooks/library/examples')))(
    'rehearses the library example %s',
    async name => {
      const here = {
        ...io,
        cwd: join(io.cwd, 'library/examples'),
        env: { ...io.env, SHOP_PASSWORD: 'lab-pass', DB_PASSWORD: 'lab-db-pass' },
      }
      expect(await rehearsePlaybookOrDrill({ ...few, file: name, format: 'text' }, here)).toBe(0)
    },
  )

  it('plays a drill with failures: it is resumed, and no fault stays on', async () => {
    out = ''
    expect(await rehearsePlaybookOrDrill({ ...few, file: 'drills/storage-loss.yml', format: 'md' }, io)).toBe(
      0,
    )
    expect(out).toMatch(
      /every objective met[^]*## With failures\n\n.*6 of \d+ failures.*3 double failures, 0 stuck/,
    )
    expect(err).toContain('next: runbook drill plan drills/storage-loss.yml')
  })

  it('tells when a fault would stay on', async () => {
    const of = await loadValidDrill('drills/storage-loss.yml', io, 'rehearse')
    // Nobody notices in time, and the timers on the hosts are set to a year.
    const phases = of.drill.phases.flatMap((phase): readonly Phase[] =>
      phase.kind === 'fault'
        ? [{ ...phase, faults: phase.faults.map(one => ({ ...one, undoAfterSeconds: 31_536_000 })) }]
        : phase.kind === 'detect'
          ? [{ ...phase, timeoutSeconds: 0 }]
          : [],
    )
    const late = { ...of, drill: { ...of.drill, phases } }
    const { rehearsed } = await rehearseDrillFaults(late, { most: 1, seed: 1 }, io)
    expect(rehearsed.stuck.join('\n')).toMatch(/still active after a normal run: d1: /)
  })

  it('takes no flag of plans with a drill, and names a playbook where there is no file', async () => {
    const drill = { ...few, file: 'drills/storage-loss.yml', format: 'text' as const }
    await expect(rehearsePlaybookOrDrill({ ...drill, after: 'minimal.yml' }, io)).rejects.toMatchObject({
      exit: 'usage',
    })
    err = ''
    await expect(rehearsePlaybookOrDrill({ ...drill, file: 'nothing.yml' }, io)).rejects.toMatchObject({
      exit: 'invalid',
    })
    expect(err).toContain('there is no file')
    err = ''
    await expect(loadValidDrill('nothing.yml', io)).rejects.toMatchObject({ exit: 'invalid' })
    expect(err).toContain('`runbook new drill` writes a first drill')
  })
})
