import { execFileSync } from 'node:child_process'
import { cpSync, mkdirSync, mkdtempSync, readFileSync, rmSync, symlinkSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { beforeAll, describe, expect, it } from 'vitest'
import type { Io } from '../../../../src/adapters/terminal/io.ts'
import { digest } from '../../../../src/plan/canonical.ts'
import { serializeSavedPlan, createSavedPlan } from '../../../../src/plan/saved.ts'
import { loadStepTools } from '../../../../src/steps/language/interpreters.ts'
import { parseApprovalRules, readApprovalRules } from '../../../../src/workflow/approvals/approvalRules.ts'
import {
  approvalsPath,
  approvePlan,
  countApprovals,
  findRequiredApprovals,
  requireApprovals,
} from '../../../../src/workflow/approvals/approvals.ts'
import { loadSavedPlan } from '../../../../src/workflow/plans/planFile.ts'
import { captureIo } from '../../../e2e/cli/captureIo.ts'
import { converting } from '../../steps/converting.ts'
import { bare, plan } from '../../views/sample.ts'
import { createTempFolder } from '../../../support/tempFolder.ts'

/** Real keys, real signatures, a real repository. The sample's plan has an irreversible step. */

const folder = createTempFolder()
const io = (): Io =>
  captureIo(folder, {
    out: () => undefined,
    err: () => undefined,
    env: { CI: 'true' },
  }).io
const git = (...words: string[]): void => {
  const named = ['-c', 'user.name=x', '-c', 'user.email=x@example.com', '-c', 'commit.gpgsign=false']
  execFileSync('git', [...named, ...words], { cwd: folder, stdio: 'pipe' })
}
const key = (name: string): string => readFileSync(join(folder, `${name}.pub`), 'utf8').trim()
const sign = (by: string, file = by, of = 'plan.json'): void =>
  approvePlan(of, loadSavedPlan(of, io()), by, join(folder, file), io())
const check = (of = 'plan.json', base = 'main'): void =>
  requireApprovals({ file: of, approvalsFrom: base }, 'site.yml', loadSavedPlan(of, io()), io())

function save(name: string, steps = plan.steps, facts = bare): void {
  const made = { ...plan, steps, from: { ...plan.from, facts: digest(Object.fromEntries(facts)) } }
  const what = {
    tool: '1',
    playbook: 'site.yml',
    level: 'live' as const,
    findings: [],
    places: {},
    present: {},
  }
  writeFileSync(join(folder, name), serializeSavedPlan(createSavedPlan({ ...what, plan: made, facts })))
}

beforeAll(() => {
  for (const name of ['ann', 'bob', 'eve'])
    execFileSync('ssh-keygen', ['-q', '-t', 'ed25519', '-N', '', '-C', '', '-f', join(folder, name)])
  save('plan.json')
  save('other.json', plan.steps.slice(0, 2))
  const rules = {
    people: { ann: key('ann'), bob: key('bob'), bobby: key('bob') },
    approvals: { irreversible: { count: 2, of: ['ann', 'bob', 'bobby'] } },
  }
  // JSON is YAML too.
  writeFileSync(join(folder, 'approvals.yml'), JSON.stringify(rules))
  git('init', '-q', '-b', 'main')
  git('add', 'approvals.yml')
  git('commit', '-q', '-m', 'rules')
  git('branch', 'first')
})

it.each([
  ['is not there', undefined, /cannot run here[^]*ENOENT/],
  [
    'runs for no user id without an account',
    'echo "No user exists for uid 12345" >&2; exit 255',
    /No user exists/,
  ],
])('a ssh-keygen that %s is not taken for a bad signature', (_, script, output) => {
  sign('ann')
  const [bin, path] = [mkdtempSync(join(tmpdir(), 'runbook-bin-')), process.env['PATH']]
  const real = execFileSync('sh', ['-c', 'command -v git'], { encoding: 'utf8' }).trim()
  symlinkSync(real, join(bin, 'git'))
  if (script !== undefined) writeFileSync(join(bin, 'ssh-keygen'), `#!/bin/sh\n${script}\n`, { mode: 0o755 })
  process.env['PATH'] = bin
  try {
    expect(() => check()).toThrow(output)
  } finally {
    process.env['PATH'] = path
    rmSync(bin, { recursive: true })
    rmSync(join(folder, approvalsPath('plan.json')))
  }
})

describe('approvals', () => {
  it('are missing at first: exit 19', () => {
    expect(() => check()).toThrow(/is not approved\n {2}irreversible: 0 of 2/)
  })

  it('by one are not by two, nor is one person with two names', () => {
    sign('bob')
    sign('bobby', 'bob')
    expect(() => check()).toThrow(/irreversible: 1 of 2/)
  })

  it("in somebody else's name count nothing", () => {
    sign('ann', 'eve')
    expect(() => check()).toThrow(/irreversible: 1 of 2/)
  })

  it('in full let the plan through, and no other plan', () => {
    sign('ann')
    expect(() => check()).not.toThrow()
    cpSync(join(folder, approvalsPath('plan.json')), join(folder, approvalsPath('other.json')))
    expect(() => check('other.json')).toThrow(/0 of 2/)
    const stolen = readFileSync(join(folder, approvalsPath('plan.json')), 'utf8')
    writeFileSync(
      join(folder, approvalsPath('other.json')),
      stolen.replace(loadSavedPlan('plan.json', io()).digest, loadSavedPlan('other.json', io()).digest),
    )
    expect(() => check('other.json')).toThrow(/0 of 2/)
  })

  it('are wanted for what cannot be undone also where it runs only because of an earlier step', async () => {
    await loadStepTools()
    const { plan: made, facts } = converting()
    save('converts.json', made.steps, facts)
    sign('bob', 'bob', 'converts.json')
    expect(() => check('converts.json')).toThrow(/irreversible: 1 of 2/)
  })

  it.each([
    ['none', []],
    ['interrupts', ['interrupts']],
    ['irreversible', ['interrupts', 'irreversible']],
  ] as const)('for the risk %s are wanted by its own rule and by those of lesser risks', (risk, names) => {
    const rule = { count: 1, of: ['ann'] }
    const approvals = { changes: rule, interrupts: rule, irreversible: rule }
    save(
      'risk.json',
      plan.steps.map(step => ({ ...step, risk })),
    )
    const saved = loadSavedPlan('risk.json', io())
    const { unmet } = countApprovals({ people: { ann: key('ann') }, approvals }, undefined, saved, io())
    expect(unmet.map(line => line.trim().split(':')[0])).toEqual(['changes', ...names])
  })

  it('are wanted by the rule `interrupts` for a step that only its kind calls interrupting', () => {
    const approvals = { interrupts: { count: 1, of: ['ann'] } }
    save(
      'sans.json',
      plan.steps.map(step => ({ ...step, kind: 'ucp.sans', risk: 'none' })),
    )
    const saved = loadSavedPlan('sans.json', io())
    const { unmet } = countApprovals({ people: { ann: key('ann') }, approvals }, undefined, saved, io())
    expect(unmet.join()).toContain('interrupts: 0 of 1')
  })

  it('are judged by the rules of the base branch, whatever the change says', () => {
    const before = readFileSync(join(folder, 'approvals.yml'), 'utf8')
    writeFileSync(join(folder, 'approvals.yml'), JSON.stringify({ people: {}, approvals: {} }))
    expect(() => check('other.json')).toThrow(/0 of 2/)
    writeFileSync(join(folder, 'approvals.yml'), before)
  })

  it('in CI need a branch whose rules hold, wherever there are rules', () => {
    expect(() =>
      requireApprovals({ file: 'plan.json' }, 'site.yml', loadSavedPlan('plan.json', io()), io()),
    ).toThrow(/no branch was named/)
    expect(() => check('plan.json', 'nosuch')).toThrow(/is not in this checkout/)
    expect(() => check('plan.json', '--help')).toThrow(/is not a valid branch name/)
  })

  it.each([
    ['a rule with a typing error', { people: {}, approvals: { irreversable: { count: 1, of: [] } } }],
    ['a count of none', { people: {}, approvals: { irreversible: { count: 0, of: [] } } }],
    ['people nobody knows', { people: {}, approvals: { irreversible: { count: 1, of: ['x'] } } }],
    ['a key that is none', { people: { x: 'hello' }, approvals: {} }],
    ['another key', { people: {}, approvals: {}, more: 1 }],
  ])('%s is no rule', (_, rules) => {
    writeFileSync(join(folder, 'approvals.yml'), JSON.stringify(rules))
    git('commit', '-q', '-a', '-m', 'wrong rules')
    expect(() => check()).toThrow(/main:approvals.yml: /)
  })
})

const people = {
  ann: { ssh: ['ssh-ed25519 AAAA desk', 'ssh-ed25519 BBBB'], github: 'Ann' },
  sameKey: 'ssh-ed25519 AAAA laptop',
  sameAccount: { github: 'ann' },
  namesake: { gitlab: 'ann' },
}

it.each([
  [2, ['ann', 'sameKey'], [], false],
  [2, ['ann', 'sameAccount'], [], false],
  [2, ['ann', 'stranger'], [], false],
  [2, ['ann', 'namesake'], ['ann'], true],
  [1, ['ann', 'stranger'], ['ann'], false],
  [1, ['sameKey'], ['ann', 'sameAccount'], false],
])('a rule for %i is met by %j at the request of %j: %s', (count, reviewers, requesters, isMet) => {
  const rules = { people, approvals: { changes: { count, of: Object.keys(people) } } }
  const saved = loadSavedPlan('plan.json', io())
  const { unmet } = countApprovals(rules, undefined, saved, io(), { reviewers, requesters })
  expect(unmet).toHaveLength(isMet ? 0 : 1)
})

it.each([
  [{ approvals: { change: { count: 1, of: ['ann'] } } }, 'unknown rule'],
  [{ approvals: { changes: { of: ['ann'] } } }, "'count' must be"],
  [{ approvals: { changes: { count: 2, of: ['ann', 'ann'] } } }, "'count' must be"],
  [{ approvals: { changes: { count: 1, of: ['ann', 'stranger'] } } }, "'of' must list"],
  [
    { approvals: { changes: { count: 1, of: ['ann'], interrupts: { count: 2 } } } },
    "unknown key 'interrupts' in rule 'changes'",
  ],
  [{ approvals: { changes: { count: 1, of: ['ann'], selfApproval: false } } }, "unknown key 'selfApproval'"],
  [{ approvals: {}, selfApproval: 'no' }, 'true or false'],
])('refuses the only mistake in %j', (rules, problem) => {
  expect(() => parseApprovalRules(JSON.stringify({ people, ...rules }), 'approvals.yml')).toThrow(problem)
})

describe('the file of approvals', () => {
  const path = join(folder, approvalsPath('own.json'))
  const readSigners = () =>
    (JSON.parse(readFileSync(path, 'utf8')) as { approvals: { by: string }[] }).approvals.map(({ by }) => by)
  const write = (approvals: unknown, more = {}) => {
    const { digest: signed } = loadSavedPlan('own.json', io())
    writeFileSync(path, JSON.stringify({ format: 'runbook.approvals/1', digest: signed, approvals, ...more }))
  }
  beforeAll(() => save('own.json'))

  it("keeps a person's last signature, and drops what is none or is for another plan", () => {
    write([
      null,
      { by: 'eve' },
      { signature: '' },
      { by: 'ann', signature: '' },
      { by: 'bob', signature: '' },
    ])
    sign('ann', 'ann', 'own.json')
    expect(readSigners()).toEqual(['bob', 'ann'])
    write([{ by: 'bob', signature: '' }], { digest: 'other' })
    sign('ann', 'ann', 'own.json')
    expect(() => sign('bob', 'missing', 'own.json')).toThrow(/^not signed: .*\S$/s)
    expect(readSigners()).toEqual(['ann'])
  })

  it.each([
    ['cannot be read', () => writeFileSync(path, '{')],
    ['is not an approvals file', () => write({})],
    ['is not an approvals file', () => write([], { format: 'other' })],
  ])('stops the run if it %s', (message, spoil) => {
    spoil()
    expect(() => check('own.json', 'first')).toThrow(
      expect.objectContaining({ exit: 'unanswered', message: expect.stringContaining(message) as string }),
    )
  })

  it('is asked for with the command that writes it', () => {
    write([])
    const help = 'runbook approve own.json, run by each missing approver; nothing was changed'
    expect(() => check('own.json', 'first')).toThrow(expect.objectContaining({ exit: 'unanswered', help }))
  })

  it('is not needed for reviews, and counts nobody without a key', () => {
    const saved = loadSavedPlan('own.json', io())
    const rules = readApprovalRules('first', 'site.yml', io()) ?? expect.unreachable()
    write([{ by: 'eve', signature: '' }])
    expect(countApprovals(rules, 'own.json', saved, io())).toEqual({
      approvers: [],
      unmet: ['  irreversible: 0 of 2 (ann, bob, bobby)'],
    })
    const people = { reviewers: ['bob', 'ann'], requesters: ['ann', 'bob'] }
    expect(countApprovals({ ...rules, selfApproval: false }, undefined, saved, io(), people)).toEqual({
      approvers: ['ann', 'bob'],
      unmet: [expect.stringContaining('but ann, bob asked for this change')],
    })
    save('empty.json', [])
    const empty = loadSavedPlan('empty.json', io())
    expect(countApprovals(rules, undefined, empty, io(), people)).toEqual({ approvers: [], unmet: [] })
  })
})

it('rules apply from the branch that the environment names, which must have them', () => {
  const args = { file: 'site.yml', plan: 'plan.json' }
  const named = { ...io(), env: { RUNBOOK_APPROVALS_FROM: 'first' } }
  expect(findRequiredApprovals(args, 'site.yml', named)).toMatchObject({
    branch: 'first',
    planFile: 'plan.json',
  })
  mkdirSync(join(folder, 'bare'))
  expect(() => findRequiredApprovals(args, 'bare/site.yml', named)).toThrow('first has no approvals.yml')
  const saved = loadSavedPlan('plan.json', io())
  expect(() => requireApprovals(args, 'site.yml', saved, { ...io(), env: {} })).not.toThrow()
})
