import { existsSync, mkdtempDisposableSync, readFileSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { dirname, join, resolve } from 'node:path'
import { CommandError } from '../../adapters/terminal/exit.ts'
import { isCi } from '../../adapters/terminal/interactive.ts'
import type { Io } from '../../adapters/terminal/io.ts'
import { isObject } from '../../plan/check.ts'
import { decodeText } from '../../plan/encoding.ts'
import { reachesRisk } from '../../plan/risk.ts'
import type { SavedPlan } from '../../plan/saved.ts'
import type { Digest } from '../../plan/step.ts'
import { listPendingSteps } from '../../views/overview.ts'
import { listBasesOfPlaybook } from '../observe/environments.ts'
import { getPlanReport, readFileTextIfSavedPlan } from '../plans/planFile.ts'
import {
  type ApprovalRules,
  isSamePerson,
  listPublicKeys,
  readApprovalRules,
  type RuleName,
  RULES_FILE,
} from './approvalRules.ts'
import { runSshKeygen } from './sshKeygen.ts'

interface Approvals {
  readonly format: 'runbook.approvals/1'
  readonly digest: Digest
  readonly approvals: readonly { readonly by: string; readonly signature: string }[]
}

/** SSH signature namespace, which prevents the reuse of a plan signature for another purpose. */
const SIGNATURE_NAMESPACE = 'runbook-plan'

function textToSign(digest: Digest): string {
  return `runbook plan ${digest}\n`
}

/** Signatures are stored in a separate file, so that adding a signature does not change the plan. */
export function approvalsPath(plan: string): string {
  return `${plan}.approvals.json`
}

/** Signs a plan with an SSH key and stores the signature beside the plan. Given a public key, uses the SSH agent. */
export function approvePlan(planFile: string, saved: SavedPlan, signer: string, key: string, io: Io): void {
  const signature = signPlan(saved.digest, key, io)
  const path = resolve(io.cwd, approvalsPath(planFile))
  const existing = readApprovals(path, saved.digest)
  const approvals: Approvals = {
    format: 'runbook.approvals/1',
    digest: saved.digest,
    approvals: [...existing.filter(approval => approval.by !== signer), { by: signer, signature }],
  }
  writeFileSync(path, `${JSON.stringify(approvals, null, 1)}\n`)
}

export function signPlan(digest: Digest, key: string, io: Pick<Io, 'cwd'>): string {
  return signText(textToSign(digest), key, SIGNATURE_NAMESPACE, io)
}

export function signText(text: string, key: string, namespace: string, io: Pick<Io, 'cwd'>): string {
  // If the key has a passphrase, ssh-keygen asks for it on the terminal.
  const signed = runSshKeygen(['-Y', 'sign', '-f', key, '-n', namespace], text, io.cwd)
  if (signed.ok) return signed.stdout
  const reason = signed.stderr.trim()
  throw new CommandError(
    'unanswered',
    `not signed: ${reason}`,
    'pass your SSH key with --key; nothing was written',
  )
}

export interface ApprovalContext {
  /** People whose review in a pull request approves the plan. */
  readonly reviewers?: readonly string[]
  /** The names in approvals.yml that belong to the person who requested the change. One person may have several entries. */
  readonly requesters?: readonly string[]
}

/** Returns the people who approved a plan, and one message for each approval rule that is not met yet. */
export function countApprovals(
  rules: ApprovalRules,
  planFile: string | undefined,
  saved: SavedPlan,
  io: Pick<Io, 'cwd'>,
  { reviewers = [], requesters = [] }: ApprovalContext = {},
): { readonly approvers: readonly string[]; readonly unmet: readonly string[] } {
  const report = getPlanReport(saved)
  const changingSteps = listPendingSteps(report)
  if (changingSteps.length === 0) return { approvers: [], unmet: [] }
  const risks = (['interrupts', 'irreversible'] as const).filter(risk =>
    changingSteps.some(step => reachesRisk(step, risk, report.describer)),
  )
  const applicableRules: RuleName[] = ['changes', ...risks]
  const signatures =
    planFile === undefined ? [] : readApprovals(resolve(io.cwd, approvalsPath(planFile)), saved.digest)
  const signers = signatures
    .filter(approval => verifySignature(rules, approval.by, approval.signature, saved.digest))
    .map(approval => approval.by)
  const approvers = [...new Set([...signers, ...reviewers])].sort()
  const isRequester = (person: string): boolean => requesters.some(name => isSamePerson(rules, name, person))
  const unmet = applicableRules.flatMap(name => {
    const rule = rules.approvals[name]
    if (rule === undefined) return []
    const people = approvers
      .filter(person => rule.of.includes(person))
      .filter((person, i, all) => !all.slice(0, i).some(other => isSamePerson(rules, other, person)))
    const tally = `  ${name}: ${people.length} of ${rule.count} (${rule.of.join(', ')})`
    if (people.length < rule.count) return tally
    // By default, the requester's own approval is enough if the rule lists nobody else. Such a rule could never be met otherwise.
    const allowsSelfApproval = rules.selfApproval ?? rule.of.every(isRequester)
    if (allowsSelfApproval || !people.every(isRequester)) return []
    return `${tally}, but ${people.join(', ')} asked for this change: somebody else must approve too, unless ${RULES_FILE} has selfApproval: true`
  })
  return { approvers, unmet }
}

export function describeUnapprovedPlan({ digest }: SavedPlan, lines: readonly string[]): string {
  return [`plan ${digest.slice(0, 12)} is not approved`, ...lines].join('\n')
}

function verifySignature(rules: ApprovalRules, signer: string, signature: string, digest: Digest): boolean {
  const keys = listPublicKeys(rules, signer)
  if (keys.length === 0) return false
  using folder = mkdtempDisposableSync(join(tmpdir(), 'runbook-approval-'))
  const [signersFile, signatureFile] = [join(folder.path, 'allowed'), join(folder.path, 'signature')]
  const allowedSigners = keys.map(key => `${signer} namespaces="${SIGNATURE_NAMESPACE}" ${key}\n`)
  writeFileSync(signersFile, allowedSigners.join(''))
  writeFileSync(signatureFile, signature)
  const signerArgs = ['-f', signersFile, '-I', signer, '-n', SIGNATURE_NAMESPACE]
  return runSshKeygen(['-Y', 'verify', ...signerArgs, '-s', signatureFile], textToSign(digest)).ok
}

function readApprovals(path: string, digest: Digest): Approvals['approvals'] {
  if (!existsSync(path)) return []
  let content: Partial<Approvals>
  try {
    content = JSON.parse(decodeText(readFileSync(path), 'it')) as Partial<Approvals>
  } catch (error) {
    throw new CommandError('unanswered', `${path} cannot be read: ${(error as Error).message}`)
  }
  if (content.format !== 'runbook.approvals/1' || !Array.isArray(content.approvals))
    throw new CommandError('unanswered', `${path} is not an approvals file (format runbook.approvals/1)`)
  // Signatures for a different plan do not count.
  if (content.digest !== digest) return []
  const entries: readonly unknown[] = content.approvals
  return entries.filter(
    (approval): approval is Approvals['approvals'][number] =>
      isObject(approval) && typeof approval['by'] === 'string' && typeof approval['signature'] === 'string',
  )
}

export interface ApprovalArgs {
  readonly file: string
  readonly plan?: string
  readonly approvalsFrom?: string
  /** If this plan finishes an earlier run: the branches whose approval rules applied to that run. */
  readonly approvalBranches?: readonly string[] | undefined
}

type BranchFlags = Pick<ApprovalArgs, 'approvalsFrom' | 'approvalBranches'>

/**
 * Lists the git branches whose approval rules a plan must meet. If the plan finishes an earlier run, the branches of that run
 * still apply, and `--approvals-from` can only add a branch.
 */
export function listApprovalBranches(args: BranchFlags, { env }: Pick<Io, 'env'>): readonly string[] {
  const named = args.approvalsFrom ?? env['RUNBOOK_APPROVALS_FROM']
  return [...new Set([...(args.approvalBranches ?? []), ...(named ? [named] : [])])]
}

/** The error for a plan that lacks required approvals. */
export class Unapproved extends CommandError {
  constructor(saved: SavedPlan, lines: readonly string[], help: string) {
    super('unanswered', describeUnapprovedPlan(saved, lines), help)
  }
}

export interface RequiredApprovals {
  readonly rules: ApprovalRules
  readonly branch: string
  readonly planFile: string | undefined
}

/**
 * Reads the approval rules (approvals.yml) from the git branch given by `--approvals-from`. Returns undefined if no branch
 * is given.
 * @throws CommandError if that branch has no approvals.yml
 * @throws CommandError if a CI job gives no branch although the playbook has an approvals.yml beside it
 */
export function findRequiredApprovals(
  args: ApprovalArgs,
  playbook: string,
  io: Io,
): RequiredApprovals | undefined {
  const [branch] = listApprovalBranches(args, io)
  if (branch === undefined) {
    if (!isCi(io.env) || !hasRulesBeside(resolve(io.cwd, playbook))) return undefined
    throw new CommandError(
      'unanswered',
      `${RULES_FILE} has approval rules, but no branch was named to read them from`,
      'pass --approvals-from origin/main, or set RUNBOOK_APPROVALS_FROM; nothing was changed',
    )
  }
  const rules = readApprovalRules(branch, playbook, io)
  if (rules === undefined)
    throw new CommandError(
      'unanswered',
      `${branch} has no ${RULES_FILE} beside ${playbook}`,
      'nothing was changed',
    )
  const planFile = readFileTextIfSavedPlan(resolve(io.cwd, args.file)) === undefined ? args.plan : args.file
  return { rules, branch, planFile }
}

/**
 * True if the playbook needs approvals, because it or one of its base playbooks has an approvals.yml in the same folder.
 * Base playbooks count so that moving a playbook into a subfolder does not turn off approvals.
 * Their rules are never used, though, since a pull request could then pick its rules by changing `extends`.
 */
function hasRulesBeside(playbook: string): boolean {
  return [playbook, ...listBasesOfPlaybook(playbook)].some(file =>
    existsSync(join(dirname(file), RULES_FILE)),
  )
}

/**
 * Returns all approval rules that a plan must meet, one set per git branch.
 * There can be several branches, because a plan that finishes an earlier run inherits that run's rules.
 */
export function listRequiredApprovals(
  args: ApprovalArgs,
  playbook: string,
  io: Io,
): readonly RequiredApprovals[] {
  const branches = listApprovalBranches(args, io)
  const argsByBranch =
    branches.length > 1 ? branches.map(branch => ({ ...args, approvalBranches: [branch] })) : [args]
  return argsByBranch.map(one => findRequiredApprovals(one, playbook, io)).filter(one => one !== undefined)
}

export function requireApprovals(args: ApprovalArgs, playbook: string, currentPlan: SavedPlan, io: Io): void {
  for (const required of listRequiredApprovals(args, playbook, io))
    requireSignatures(required, currentPlan, io)
}

export function requireSignatures({ rules, planFile }: RequiredApprovals, saved: SavedPlan, io: Io): void {
  const { unmet } = countApprovals(rules, planFile, saved, io)
  if (unmet.length === 0) return
  throw new Unapproved(
    saved,
    unmet,
    `runbook approve ${planFile ?? 'PLAN'}, run by each missing approver; nothing was changed`,
  )
}
