import { spawnSync } from 'node:child_process'
import { existsSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { dirname, join, resolve } from 'node:path'
import { decodeText } from '../../plan/encoding.ts'
import type { SavedPlan } from '../../plan/saved.ts'
import type { Digest } from '../../plan/step.ts'
import { movingSteps } from '../../views/overview.ts'
import { Quit } from '../terminal/exit.ts'
import type { Io } from '../terminal/io.ts'
import { reportOfSaved, savedText } from './planFile.ts'
import { sshKeygen } from './sshKeygen.ts'
import { parseForeign } from '../../playbook/yaml.ts'

/** Who has to agree before a plan may be applied by a machine. A file of the base branch, so that a change cannot approve itself. */
export interface ApprovalRules {
  /** Public SSH keys by name, as `ssh-keygen` writes them: 'ssh-ed25519 AAAA...'. */
  readonly people: { readonly [name: string]: string | readonly string[] }
  /** By the worst risk of the plan's steps; `changes` stands for any plan that changes something. */
  readonly approvals: { readonly [when in RuleName]?: Rule }
}
interface Rule {
  readonly count: number
  readonly of: readonly string[]
}
const ruleNames = ['changes', 'interrupts', 'irreversible'] as const
type RuleName = (typeof ruleNames)[number]

/** Signatures under one digest. */
interface Approvals {
  readonly format: 'runbook.approvals/1'
  readonly digest: Digest
  readonly approvals: readonly { readonly by: string; readonly signature: string }[]
}

/** What a signature is good for: it can be used for nothing else that SSH keys sign. */
const NAMESPACE = 'runbook-plan'

/** The name of the rules file beside the playbook. */
export const RULES_FILE = 'approvals.yml'

/** The bytes that are signed. */
export function signedText(digest: Digest): string {
  return `runbook plan ${digest}\n`
}

/** Signatures stand beside the plan, so that collecting them does not change it. */
export function approvalsPath(plan: string): string {
  return `${plan}.approvals.json`
}

/** Signs a plan's digest with a person's SSH key (or the agent's, for a public one) and puts it with the others. @throws Quit */
export function approvePlan(plan: string, saved: SavedPlan, by: string, key: string, io: Io): void {
  const signature = signPlan(saved.digest, key, io)
  const path = resolve(io.cwd, approvalsPath(plan))
  const before = existsSync(path) ? readApprovals(path, saved.digest) : []
  const approvals: Approvals = {
    format: 'runbook.approvals/1',
    digest: saved.digest,
    approvals: [...before.filter(one => one.by !== by), { by, signature }],
  }
  writeFileSync(path, `${JSON.stringify(approvals, null, 1)}\n`)
}

/** The signature under a plan alone, as the file of approvals has it. @throws Quit */
export function signPlan(digest: Digest, key: string, io: Pick<Io, 'cwd'>): string {
  return signText(signedText(digest), key, NAMESPACE, io)
}

/** A text signed by a person's SSH key, for one purpose only. @throws Quit when ssh-keygen does not sign it */
export function signText(text: string, key: string, namespace: string, io: Pick<Io, 'cwd'>): string {
  // The passphrase is asked for on the terminal, by ssh-keygen itself.
  const signed = sshKeygen(['-Y', 'sign', '-f', key, '-n', namespace], text, io.cwd)
  if (signed.ok) return signed.stdout
  const said = signed.stderr.trim()
  throw new Quit('unanswered', `not signed: ${said}`, 'name your SSH key with --key; nothing was written')
}

/** The rules of the base branch; undefined where it has none. @throws Quit when git or the file cannot be read */
export function rulesOf(base: string, playbook: string, io: Io): ApprovalRules | undefined {
  if (base.startsWith('-')) throw new Quit('usage', `'${base}' is no branch`)
  const folder = resolve(io.cwd, dirname(playbook))
  const git = (words: readonly string[]): string | undefined => {
    const shown = spawnSync('git', words, { cwd: folder })
    if (shown.error !== undefined) throw new Quit('usage', `git cannot be run: ${shown.error.message}`)
    const complaint = shown.stderr.toString().trim()
    // A checkout of another user, as in many containers. Git itself says what to do.
    if (/dubious ownership|not a git repository/.test(complaint))
      throw new Quit('usage', `git cannot read ${folder}: ${complaint}`)
    return shown.status === 0 ? decodeText(shown.stdout) : undefined
  }
  if (git(['rev-parse', '--verify', '--quiet', '--end-of-options', `${base}^{commit}`]) === undefined)
    throw new Quit('usage', `the base branch '${base}' is not in this checkout`, 'fetch it first')
  const text = git(['show', `${base}:./${RULES_FILE}`])
  if (text === undefined) return undefined
  const rules = parseForeign(text)
  if ('message' in rules) throw new Quit('invalid', `${base}:${RULES_FILE}:${rules.line}: ${rules.message}`)
  return checkRules(rules.root?.value ?? null, `${base}:${RULES_FILE}`)
}

/** @throws Quit unless as many as the rules ask for have signed this very plan */
export function requireSignatures(
  rules: ApprovalRules,
  plan: string | undefined,
  saved: SavedPlan,
  io: Io,
): void {
  const moving = movingSteps(reportOfSaved(saved))
  if (moving.length === 0) return
  const when: RuleName[] = [
    'changes',
    ...(moving.some(step => step.risk !== 'none') ? ['interrupts' as const] : []),
    ...(moving.some(step => step.risk === 'irreversible') ? ['irreversible' as const] : []),
  ]
  const path = plan === undefined ? undefined : resolve(io.cwd, approvalsPath(plan))
  const given = path !== undefined && existsSync(path) ? readApprovals(path, saved.digest) : []
  const good = new Set(
    given.filter(one => verify(rules, one.by, one.signature, saved.digest)).map(one => one.by),
  )
  const missing = when.flatMap(name => {
    const rule = rules.approvals[name]
    if (rule === undefined) return []
    // A person with two names is still one person.
    const people = new Map(
      rule.of.filter(person => good.has(person)).map(person => [keysOf(rules, person).join('\n'), person]),
    )
    return people.size >= rule.count
      ? []
      : [`  ${name}: ${people.size} of ${rule.count} (${rule.of.join(', ')})`]
  })
  if (missing.length === 0) return
  throw new Quit(
    'unanswered',
    `plan ${saved.digest.slice(0, 12)} is not approved\n${missing.join('\n')}`,
    `runbook approve ${plan ?? 'PLAN'}, by those who are missing; nothing was changed`,
  )
}

function verify(rules: ApprovalRules, by: string, signature: string, digest: Digest): boolean {
  const keys = keysOf(rules, by)
  if (keys.length === 0) return false
  const folder = mkdtempSync(join(tmpdir(), 'runbook-approval-'))
  try {
    const [allowed, signed] = [join(folder, 'allowed'), join(folder, 'signature')]
    writeFileSync(allowed, keys.map(key => `${by} namespaces="${NAMESPACE}" ${key}\n`).join(''))
    writeFileSync(signed, signature)
    const words = ['-Y', 'verify', '-f', allowed, '-I', by, '-n', NAMESPACE, '-s', signed]
    return sshKeygen(words, signedText(digest)).ok
  } finally {
    rmSync(folder, { recursive: true })
  }
}

function keysOf(rules: ApprovalRules, name: string): readonly string[] {
  const keys = Object.hasOwn(rules.people, name) ? rules.people[name] : undefined
  return keys === undefined ? [] : typeof keys === 'string' ? [keys] : keys
}

function readApprovals(path: string, digest: Digest): Approvals['approvals'] {
  let given: Partial<Approvals>
  try {
    given = JSON.parse(decodeText(readFileSync(path))) as Partial<Approvals>
  } catch (error) {
    throw new Quit('unanswered', `${path} cannot be read: ${(error as Error).message}`)
  }
  if (given.format !== 'runbook.approvals/1' || !Array.isArray(given.approvals))
    throw new Quit('unanswered', `${path} holds no approvals (format runbook.approvals/1)`)
  // Whoever signed another plan has not signed this one.
  if (given.digest !== digest) return []
  const all: readonly unknown[] = given.approvals
  return all.filter(
    (one): one is Approvals['approvals'][number] =>
      isObject(one) && typeof one['by'] === 'string' && typeof one['signature'] === 'string',
  )
}

/** Strict: a rule with a typing error must not be a rule that asks for nobody. */
function checkRules(given: unknown, where: string): ApprovalRules {
  const wrong = (what: string): Quit => new Quit('invalid', `${where}: ${what}`, 'docs/plans.md shows one')
  if (!isObject(given)) throw wrong('it is no list of people and approvals')
  const { people, approvals, ...others } = given
  const [unknown] = Object.keys(others)
  if (unknown !== undefined) throw wrong(`unknown key '${unknown}'`)
  if (!isObject(people) || !isObject(approvals)) throw wrong("it needs 'people' and 'approvals'")
  const key = /^(?:sk-)?(?:ssh|ecdsa)-[a-z0-9@.-]+ [A-Za-z0-9+/=]+(?: [^\r\n]*)?$/
  for (const [name, keys] of Object.entries(people)) {
    if (!/^[\w.@-]+$/.test(name)) throw wrong(`'${name}' is no name`)
    const all: readonly unknown[] = Array.isArray(keys) ? keys : [keys]
    if (!all.every(one => typeof one === 'string' && key.test(one)))
      throw wrong(`${name} has no public SSH key`)
  }
  for (const [name, rule] of Object.entries(approvals)) {
    if (!ruleNames.some(known => known === name)) throw wrong(`unknown rule '${name}'`)
    const of: unknown = isObject(rule) ? rule['of'] : undefined
    const count: unknown = isObject(rule) ? rule['count'] : undefined
    if (!Array.isArray(of) || !of.every(one => typeof one === 'string' && Object.hasOwn(people, one)))
      throw wrong(`'of' of ${name} must name people of this file`)
    if (!Number.isInteger(count) || (count as number) < 1 || (count as number) > new Set(of).size)
      throw wrong(`'count' of ${name} must be from 1 to ${of.length}`)
  }
  return given as unknown as ApprovalRules
}

function isObject(value: unknown): value is { readonly [key: string]: unknown } {
  return typeof value === 'object' && value !== null && !Array.isArray(value)
}

interface Asked {
  readonly file: string
  readonly plan?: string
  readonly approvalsFrom?: string
}

/**
 * Checks the approvals of a plan, where rules are to hold: always when a base branch is named (`--approvals-from`, or
 * RUNBOOK_APPROVALS_FROM), and in CI wherever there is a file of rules. The rules are the base branch's: a change cannot approve itself.
 * @throws Quit 'unanswered' when too few have signed, or nobody said which branch's rules hold
 */
export function requireApprovals(args: Asked, playbook: string, now: SavedPlan, io: Io): void {
  const base = args.approvalsFrom ?? (io.env['RUNBOOK_APPROVALS_FROM'] || undefined)
  if (base === undefined) {
    const isCi = (io.env['CI'] ?? '') !== '' && io.env['CI'] !== 'false'
    if (!isCi || !existsSync(join(dirname(resolve(io.cwd, playbook)), RULES_FILE))) return
    throw new Quit(
      'unanswered',
      `there are rules in ${RULES_FILE}, and nobody said of which branch they hold`,
      '--approvals-from origin/main, or RUNBOOK_APPROVALS_FROM; nothing was changed',
    )
  }
  const rules = rulesOf(base, playbook, io)
  if (rules === undefined)
    throw new Quit('unanswered', `${base} has no ${RULES_FILE} beside ${playbook}`, 'nothing was changed')
  const plan = savedText(resolve(io.cwd, args.file)) === undefined ? args.plan : args.file
  requireSignatures(rules, plan, now, io)
}
