import { type Finding, createFinding } from '../../findings/finding.ts'
import { getProperty, formatJsonValue } from '../../os/text.ts'
import { isObject } from '../../plan/check.ts'
import { isInFolder } from '../../plan/commandPaths.ts'
import type { FactName } from '../../plan/names.gen.ts'
import type { Check, Json } from '../../plan/step.ts'
import type { ExpandedEntry } from './expansion.ts'

interface PathGoal extends Pick<Check, 'host'> {
  readonly entry: ExpandedEntry
  readonly path: string
  readonly expected: Check['is']
  readonly treePermissions?: Json | undefined
}

const PATH_ATTRIBUTES = ['kind', 'mode', 'owner', 'group', 'target', 'sha256'] as const

const PATH_FACTS: ReadonlySet<string> = new Set<FactName>([
  'step.path',
  'step.file',
  'step.same',
  'step.link',
  'step.there',
  'step.unpacked',
  'step.git',
  'step.permissions',
])

/**
 * Reports steps that set different attributes on one path, or that remove what another step creates. These are only warnings,
 * because a temporary file may be created and removed on purpose.
 */
export function checkPathConflicts(expanded: readonly ExpandedEntry[]): readonly Finding[] {
  const goals = expanded.flatMap(listPathGoals)
  const attributeConflicts = findAttributeConflicts([...goals, ...listInheritedPermissions(goals)])
  return [...attributeConflicts, ...findRemovalConflicts(goals)].map(finding => ({
    ...finding,
    severity: 'warning',
  }))
}

function listPathGoals(entry: ExpandedEntry): readonly PathGoal[] {
  const runsOnEveryApply = entry.spec.onChange === undefined
  if (!runsOnEveryApply) return []
  return entry.steps.flatMap(({ goal }) =>
    goal.flatMap(({ fact, host, args, is: expected }): readonly PathGoal[] => {
      const path = getProperty(args, 'path')
      const treePermissions = getProperty(args, 'tree')
      if (!PATH_FACTS.has(fact) || typeof path !== 'string') return []
      const withoutFinalSlash = path.replace(/(?<=.)\/$/, '')
      return [{ entry, host, path: withoutFinalSlash, expected, treePermissions }]
    }),
  )
}

function listInheritedPermissions(goals: readonly PathGoal[]): readonly PathGoal[] {
  const recursiveGoals = goals.filter(goal => goal.treePermissions !== undefined)
  const recursiveGoalsByHost = Map.groupBy(recursiveGoals, goal => goal.host)
  return goals.flatMap(child =>
    (recursiveGoalsByHost.get(child.host) ?? []).flatMap(parent => inheritPermissions(child, parent) ?? []),
  )
}

function inheritPermissions({ host, path, expected }: PathGoal, parent: PathGoal): PathGoal | undefined {
  const { entry, treePermissions } = parent
  const kind = getProperty(expected, 'kind')
  if (kind === undefined || !isInFolder(path, parent.path) || !isObject(treePermissions)) return undefined
  const { mode: fileMode, directoryMode, ...ownership } = treePermissions
  const mode = kind === 'directory' ? directoryMode : fileMode
  return { entry, host, path, expected: { ...ownership, ...(mode !== undefined && { mode }) } }
}

function findAttributeConflicts(goals: readonly PathGoal[]): readonly Finding[] {
  const first = new Map<string, PathGoal>()
  const findings = new Map<ExpandedEntry, Finding>()
  for (const pathGoal of goals)
    for (const attribute of PATH_ATTRIBUTES) {
      const { entry, host, path, expected } = pathGoal
      const value = getProperty(expected, attribute)
      if (value === undefined) continue
      const key = `${host} ${attribute} ${path}`
      const before = first.get(key)
      const other = getProperty(before?.expected, attribute)
      if (before === undefined) first.set(key, pathGoal)
      else if (before.entry !== entry && other !== value && !findings.has(entry)) {
        const message = `this step sets the ${attribute} of ${path} to ${formatJsonValue(value)}, but '${before.entry.name}' sets it to ${formatJsonValue(other)}: each apply would change it twice`
        findings.set(entry, createFinding('RB0916', entry.path, message, 'set it in one step only'))
      }
    }
  return [...findings.values()]
}

function findRemovalConflicts(goals: readonly PathGoal[]): readonly Finding[] {
  const keyOf = (host: string, path: string): string => `${host} ${path}`
  const removalGoals = goals.filter(({ expected }) => expected === null)
  const removals = new Map(removalGoals.map(goal => [keyOf(goal.host, goal.path), goal]))
  const findings = new Map<ExpandedEntry, Finding>()
  if (removals.size === 0) return []
  for (const { entry, host, path, expected } of goals) {
    if (expected === null) continue
    for (let ancestor = path; ancestor !== ''; ancestor = ancestor.slice(0, ancestor.lastIndexOf('/'))) {
      const remover = removals.get(keyOf(host, ancestor))
      if (remover === undefined || findings.has(remover.entry)) continue
      const message = `this step removes ${ancestor}, but '${entry.name}' creates ${path}: each apply would do both`
      const help =
        'delete one of the two steps; to use a temporary path, create and remove it in a single command'
      findings.set(remover.entry, createFinding('RB0916', remover.entry.path, message, help))
    }
  }
  return [...findings.values()]
}
