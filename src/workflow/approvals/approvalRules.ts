import { dirname, resolve } from 'node:path'
import type { AccountName, ReviewingForge } from '../../adapters/forges/forge.ts'
import { CommandError } from '../../adapters/terminal/exit.ts'
import type { Io } from '../../adapters/terminal/io.ts'
import { isObject } from '../../plan/check.ts'
import { parseNonPlaybookYaml } from '../../playbook/yaml.ts'
import { readCommittedFile, resolveCommit } from './git.ts'

export const RULES_FILE = 'approvals.yml'

const forgeNames: readonly ReviewingForge[] = ['github', 'gitlab', 'bitbucket', 'azure', 'gitea']
const ruleNames = ['changes', 'interrupts', 'irreversible'] as const
export type RuleName = (typeof ruleNames)[number]

/** Public SSH keys in the form 'ssh-ed25519 AAAA...'. */
type Keys = string | readonly string[]
type Identities = { readonly ssh?: Keys } & { readonly [forge in ReviewingForge]?: AccountName }

/** The approvals that a plan needs before CI may apply it. Read from the base branch, so a pull request cannot weaken them. */
export interface ApprovalRules {
  readonly people: { readonly [name: string]: Keys | Identities }
  /** Required approvals by risk level. The `changes` rule applies to every plan that changes anything. */
  readonly approvals: {
    readonly [when in RuleName]?: { readonly count: number; readonly of: readonly string[] }
  }
  /**
   * True if people may approve their own change without a second approver.
   * By default, they may do so only if the rule lists no other approver.
   */
  readonly selfApproval?: boolean
}

/** Reads approvals.yml from the base branch. Returns undefined if the branch has no such file. */
export function readApprovalRules(
  base: string,
  playbook: string,
  io: Pick<Io, 'cwd'>,
): ApprovalRules | undefined {
  if (base.startsWith('-')) throw new CommandError('usage', `'${base}' is not a valid branch name`)
  const folder = resolve(io.cwd, dirname(playbook))
  if (resolveCommit(folder, base) === undefined)
    throw new CommandError(
      'usage',
      `the base branch '${base}' is not in this checkout`,
      'fetch the branch first, with `git fetch`',
    )
  const text = readCommittedFile(folder, base, RULES_FILE)
  return text === undefined ? undefined : parseApprovalRules(text, `${base}:${RULES_FILE}`)
}

/** Parses approvals.yml strictly, so that a typo cannot silently disable a rule. */
export function parseApprovalRules(text: string, fileName: string): ApprovalRules {
  const parsed = parseNonPlaybookYaml(text)
  if ('message' in parsed) throw new CommandError('invalid', `${fileName}:${parsed.line}: ${parsed.message}`)
  const content: unknown = parsed.root?.value
  const problem = explainInvalidApprovalFile(content)
  if (problem === undefined) return { people: {}, ...(content as Omit<ApprovalRules, 'people'>) }
  throw new CommandError(
    'invalid',
    `${fileName}: ${problem}`,
    'docs/approvals.md has an example of approvals.yml',
  )
}

export function listPublicKeys(rules: ApprovalRules, person: string): readonly string[] {
  return [getKeysAndAccountsOfPerson(rules, person).ssh ?? []].flat()
}

export function findPeopleByAccount(
  rules: ApprovalRules,
  forge: ReviewingForge,
  names: readonly AccountName[],
): readonly string[] {
  return Object.keys(rules.people).filter(person => {
    const account = getKeysAndAccountsOfPerson(rules, person)[forge]
    return account !== undefined && names.map(lowerCaseAccountName).includes(lowerCaseAccountName(account))
  })
}

export function hasAnyGitHostingAccount(rules: ApprovalRules): boolean {
  return Object.keys(rules.people).some(person =>
    forgeNames.some(forge => getKeysAndAccountsOfPerson(rules, person)[forge] !== undefined),
  )
}

/** True if two entries in approvals.yml are the same person, because they share an SSH key or an account. */
export function isSamePerson(rules: ApprovalRules, a: string, b: string): boolean {
  if (a === b) return true
  const identitiesOfB = listIdentities(rules, b)
  return listIdentities(rules, a).some(identity => identitiesOfB.includes(identity))
}

function listIdentities(rules: ApprovalRules, person: string): readonly string[] {
  const withoutComment = (key: string): string => key.split(' ', 2).join(' ')
  const identities = listPublicKeys(rules, person).map(withoutComment)
  for (const forge of forgeNames) {
    const account = getKeysAndAccountsOfPerson(rules, person)[forge]
    if (account !== undefined) identities.push(`${forge} ${lowerCaseAccountName(account)}`)
  }
  return identities
}

/** Lower-cases account names. Numeric ids stay numbers, so that an account named '42' is not mistaken for id 42. */
const lowerCaseAccountName = (name: AccountName): AccountName =>
  typeof name === 'string' ? name.toLowerCase() : name

function getKeysAndAccountsOfPerson({ people }: ApprovalRules, person: string): Identities {
  return toIdentities(Object.hasOwn(people, person) ? people[person] : {})
}

function toIdentities(entry: unknown): { readonly [kind: string]: unknown } {
  return isObject(entry) ? entry : { ssh: entry }
}

function explainInvalidApprovalFile(content: unknown): string | undefined {
  if (!isObject(content)) return "expected a mapping with the keys 'people' and 'approvals'"
  const { people = {}, approvals, selfApproval = false, ...others } = content
  const [unknownKey] = Object.keys(others)
  if (unknownKey !== undefined) return `unknown key '${unknownKey}'`
  if (!isObject(approvals)) return "the key 'approvals' is required, and must be a mapping"
  if (!isObject(people)) return "'people' must be a mapping"
  if (typeof selfApproval !== 'boolean') return "'selfApproval' must be true or false"
  return [
    ...Object.entries(people).map(([name, entry]) => explainInvalidApprover(name, entry)),
    ...Object.entries(approvals).map(([name, rule]) => explainInvalidApprovalRule(name, rule, people)),
  ].find(problem => problem !== undefined)
}

const PUBLIC_KEY = /^(?:sk-)?(?:ssh|ecdsa)-[a-z0-9@.-]+ [A-Za-z0-9+/=]+(?: [^\r\n]*)?$/

function explainInvalidApprover(name: string, entry: unknown): string | undefined {
  if (!/^[\w.@-]+$/.test(name)) return `'${name}' is not a valid name for a person`
  const { ssh = [], ...accounts } = toIdentities(entry)
  if (![ssh].flat().every(key => typeof key === 'string' && PUBLIC_KEY.test(key)))
    return `${name} has no public SSH key`
  for (const [forge, account] of Object.entries(accounts)) {
    if (!forgeNames.some(known => known === forge))
      return `unknown key '${forge}' of ${name}; expected ssh, ${forgeNames.join(', ')}`
    if (!Number.isInteger(account) && (typeof account !== 'string' || !/^[^@\s]\S*$/.test(account)))
      return `'${forge}' of ${name} must be the name or id of one account, without a leading @ (quote an id in braces)`
  }
  return undefined
}

function explainInvalidApprovalRule(name: string, rule: unknown, people: object): string | undefined {
  if (!ruleNames.some(known => known === name)) return `unknown rule '${name}'`
  const { of: approvers, count, ...others } = isObject(rule) ? rule : { of: undefined, count: undefined }
  const [unknownKey] = Object.keys(others)
  if (unknownKey !== undefined)
    return `unknown key '${unknownKey}' in rule '${name}'; expected only 'count' and 'of': check the indentation`
  const isListedPerson = (person: unknown) => typeof person === 'string' && Object.hasOwn(people, person)
  if (!Array.isArray(approvers) || !approvers.every(isListedPerson))
    return `in rule '${name}', 'of' must list names from 'people'`
  if (!Number.isInteger(count) || (count as number) < 1 || (count as number) > new Set(approvers).size)
    return `in rule '${name}', 'count' must be from 1 to ${approvers.length}`
  return undefined
}
