import { spawnSync } from 'node:child_process'
import { existsSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { dirname, join, resolve } from 'node:path'
import { decodeText } from '../../plan/encoding.ts'
import type { SavedPlan } from '../../plan/saved.ts'
import type { Digest } from '../../plan/step.ts'
import { listPendingSteps } from '../../views/overview.ts'
import { Quit } from '../terminal/exit.ts'
import type { Io } from '../terminal/io.ts'
import { getPlanReport, readIfSavedPlan } from './planFile.ts'
import { runSshKeygen } from './sshKeygen.ts'
import { parseForeignYaml } from '../../playbook/yaml.ts'

/** The approvals that a plan needs before CI may apply it. Read from the base branch to prevent self-approval. */
export interface ApprovalRules {
  /** Public SSH keys by person, in the form 'ssh-ed25519 AAAA...'. */
  readonly people: { readonly [name: string]: string | readonly string[] }
  /** Required approvals by risk level. The `changes` rule applies to every plan that changes anything. */
  readonly approvals: { readonly [when in RuleName]?: ApprovalRule }
}
interface ApprovalRule {
  readonly count: number
  readonly of: readonly string[]
}
const ruleNames = ['changes', 'interrupts', 'irreversible'] as const
type RuleName = (typeof ruleNames)[number]

/** The signatures collected for one plan digest. */
interface Approvals {
  readonly format: 'runbook.approvals/1'
  readonly digest: Digest
  readonly approvals: readonly { readonly by: string; readonly signature: string }[]
}

/** SSH signature namespace, which prevents the reuse of a plan signature for another purpose. */
const SIGNATURE_NAMESPACE = 'runbook-plan'

export const RULES_FILE = 'approvals.yml'

export function textToSign(digest: Digest): string {
  return `runbook plan ${digest}\n`
}

/** Signatures are stored in a separate file, so that adding a signature does not change the plan. */
export function approvalsPath(plan: string): string {
  return `${plan}.approvals.json`
}

/** Signs a plan with an SSH key (or the agent, given a public key) and stores the signature. @throws Quit */
export function approvePlan(plan: string, saved: SavedPlan, signer: string, key: string, io: Io): void {
  const signature = signPlan(saved.digest, key, io)
  const path = resolve(io.cwd, approvalsPath(plan))
  const before = existsSync(path) ? readApprovals(path, saved.digest) : []
  const approvals: Approvals = {
    format: 'runbook.approvals/1',
    digest: saved.digest,
    approvals: [...before.filter(approval => approval.by !== signer), { by: signer, signature }],
  }
  writeFileSync(path, `${JSON.stringify(approvals, null, 1)}\n`)
}

/** Returns the signature of a plan without storing it. @throws Quit */
export function signPlan(digest: Digest, key: string, io: Pick<Io, 'cwd'>): string {
  return signText(textToSign(digest), key, SIGNATURE_NAMESPACE, io)
}

/** Signs a text with an SSH key in the given namespace. @throws Quit if ssh-keygen fails */
export function signText(text: string, key: string, namespace: string, io: Pick<Io, 'cwd'>): string {
  // ssh-keygen prompts for the passphrase on the terminal.
  const signed = runSshKeygen(['-Y', 'sign', '-f', key, '-n', namespace], text, io.cwd)
  if (signed.ok) return signed.stdout
  const reason = signed.stderr.trim()
  throw new Quit('unanswered', `not signed: ${reason}`, 'pass your SSH key with --key; nothing was written')
}

/** Reads the approval rules from the base branch; undefined if it has none. @throws Quit on a read error */
export function readApprovalRules(base: string, playbook: string, io: Io): ApprovalRules | undefined {
  if (base.startsWith('-')) throw new Quit('usage', `'${base}' is no branch`)
  const folder = resolve(io.cwd, dirname(playbook))
  const git = (argv: readonly string[]): string | undefined => {
    const result = spawnSync('git', argv, { cwd: folder })
    if (result.error !== undefined) throw new Quit('usage', `git cannot be run: ${result.error.message}`)
    const complaint = result.stderr.toString().trim()
    // In containers the checkout often belongs to another user. Git's message explains the fix.
    if (/dubious ownership|not a git repository/.test(complaint))
      throw new Quit('usage', `git cannot read ${folder}: ${complaint}`)
    return result.status === 0 ? decodeText(result.stdout) : undefined
  }
  if (git(['rev-parse', '--verify', '--quiet', '--end-of-options', `${base}^{commit}`]) === undefined)
    throw new Quit(
      'usage',
      `the base branch '${base}' is not in this checkout`,
      'fetch the branch first, with `git fetch`',
    )
  const text = git(['show', `${base}:./${RULES_FILE}`])
  if (text === undefined) return undefined
  const rules = parseForeignYaml(text)
  if ('message' in rules) throw new Quit('invalid', `${base}:${RULES_FILE}:${rules.line}: ${rules.message}`)
  return validateApprovalRules(rules.root?.value ?? null, `${base}:${RULES_FILE}`)
}

/** @throws Quit if fewer people have signed this plan than the rules require */
export function requireSignatures(
  rules: ApprovalRules,
  plan: string | undefined,
  saved: SavedPlan,
  io: Io,
): void {
  const changingSteps = listPendingSteps(getPlanReport(saved))
  if (changingSteps.length === 0) return
  const when: RuleName[] = [
    'changes',
    ...(changingSteps.some(step => step.risk !== 'none') ? ['interrupts' as const] : []),
    ...(changingSteps.some(step => step.risk === 'irreversible') ? ['irreversible' as const] : []),
  ]
  const path = plan === undefined ? undefined : resolve(io.cwd, approvalsPath(plan))
  const given = path !== undefined && existsSync(path) ? readApprovals(path, saved.digest) : []
  const validSigners = new Set(
    given
      .filter(approval => verifySignature(rules, approval.by, approval.signature, saved.digest))
      .map(approval => approval.by),
  )
  const missing = when.flatMap(name => {
    const rule = rules.approvals[name]
    if (rule === undefined) return []
    // Count people by their keys, so that one person with two names counts once.
    const people = new Map(
      rule.of
        .filter(person => validSigners.has(person))
        .map(person => [publicKeysOf(rules, person).join('\n'), person]),
    )
    return people.size >= rule.count
      ? []
      : [`  ${name}: ${people.size} of ${rule.count} (${rule.of.join(', ')})`]
  })
  if (missing.length === 0) return
  throw new Quit(
    'unanswered',
    `plan ${saved.digest.slice(0, 12)} is not approved\n${missing.join('\n')}`,
    `runbook approve ${plan ?? 'PLAN'}, run by each missing approver; nothing was changed`,
  )
}

function verifySignature(rules: ApprovalRules, signer: string, signature: string, digest: Digest): boolean {
  const keys = publicKeysOf(rules, signer)
  if (keys.length === 0) return false
  const folder = mkdtempSync(join(tmpdir(), 'runbook-approval-'))
  try {
    const [allowed, signed] = [join(folder, 'allowed'), join(folder, 'signature')]
    writeFileSync(allowed, keys.map(key => `${signer} namespaces="${SIGNATURE_NAMESPACE}" ${key}\n`).join(''))
    writeFileSync(signed, signature)
    const argv = ['-Y', 'verify', '-f', allowed, '-I', signer, '-n', SIGNATURE_NAMESPACE, '-s', signed]
    return runSshKeygen(argv, textToSign(digest)).ok
  } finally {
    rmSync(folder, { recursive: true })
  }
}

function publicKeysOf(rules: ApprovalRules, name: string): readonly string[] {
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
    throw new Quit('unanswered', `${path} is not an approvals file (format runbook.approvals/1)`)
  // Signatures for a different plan do not count.
  if (given.digest !== digest) return []
  const all: readonly unknown[] = given.approvals
  return all.filter(
    (approval): approval is Approvals['approvals'][number] =>
      isObject(approval) && typeof approval['by'] === 'string' && typeof approval['signature'] === 'string',
  )
}

/** Validates strictly, so that a typo cannot silently disable a rule. */
function validateApprovalRules(given: unknown, where: string): ApprovalRules {
  const invalid = (what: string): Quit =>
    new Quit('invalid', `${where}: ${what}`, 'docs/plans.md has an example of approvals.yml')
  if (!isObject(given)) throw invalid("expected a mapping with the keys 'people' and 'approvals'")
  const { people, approvals, ...others } = given
  const [unknown] = Object.keys(others)
  if (unknown !== undefined) throw invalid(`unknown key '${unknown}'`)
  if (!isObject(people) || !isObject(approvals)) throw invalid("it needs 'people' and 'approvals'")
  const key = /^(?:sk-)?(?:ssh|ecdsa)-[a-z0-9@.-]+ [A-Za-z0-9+/=]+(?: [^\r\n]*)?$/
  for (const [name, keys] of Object.entries(people)) {
    if (!/^[\w.@-]+$/.test(name)) throw invalid(`'${name}' is not a valid name for a person`)
    const all: readonly unknown[] = Array.isArray(keys) ? keys : [keys]
    if (!all.every(entry => typeof entry === 'string' && key.test(entry)))
      throw invalid(`${name} has no public SSH key`)
  }
  for (const [name, rule] of Object.entries(approvals)) {
    if (!ruleNames.some(known => known === name)) throw invalid(`unknown rule '${name}'`)
    const of: unknown = isObject(rule) ? rule['of'] : undefined
    const count: unknown = isObject(rule) ? rule['count'] : undefined
    if (
      !Array.isArray(of) ||
      !of.every(person => typeof person === 'string' && Object.hasOwn(people, person))
    )
      throw invalid(`'of' of ${name} must name people of this file`)
    if (!Number.isInteger(count) || (count as number) < 1 || (count as number) > new Set(of).size)
      throw invalid(`'count' of ${name} must be from 1 to ${of.length}`)
  }
  return given as unknown as ApprovalRules
}

function isObject(value: unknown): value is { readonly [key: string]: unknown } {
  return typeof value === 'object' && value !== null && !Array.isArray(value)
}

interface ApprovalArgs {
  readonly file: string
  readonly plan?: string
  readonly approvalsFrom?: string
}

/**
 * Checks a plan's approvals if a base branch is given, or in CI if a rules file exists.
 * @throws Quit 'unanswered' if signatures are missing or no base branch was given
 */
export function requireApprovals(args: ApprovalArgs, playbook: string, currentPlan: SavedPlan, io: Io): void {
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
  const rules = readApprovalRules(base, playbook, io)
  if (rules === undefined)
    throw new Quit('unanswered', `${base} has no ${RULES_FILE} beside ${playbook}`, 'nothing was changed')
  const plan = readIfSavedPlan(resolve(io.cwd, args.file)) === undefined ? args.plan : args.file
  requireSignatures(rules, plan, currentPlan, io)
}
