import { getProperty } from '../../os/text.ts'
import { isFact } from '../../plan/fact.ts'
import type { FactName } from '../../plan/names.gen.ts'
import type { HostName, Step } from '../../plan/step.ts'
import type { CreatedPath } from '../../steps/kinds/createdPaths.ts'
import type { ExpandedEntry } from './expansion.ts'

/** The names of the host queries used by steps that create a whole folder tree: archive extraction and git checkout. */
const TREE_FACTS: ReadonlySet<string> = new Set<FactName>(['step.unpacked', 'step.git'])
const ABSOLUTE_PATH = /(?<![\w.])\/[^\s'"`;|&<>()]+/g

export function listPathsCreatedOnHost(
  host: HostName,
  expanded: readonly ExpandedEntry[],
): readonly CreatedPath[] | undefined {
  const pathsByStep = expanded.flatMap(entry =>
    entry.steps.filter(step => step.host === host).map(step => listPathsOfStep(step, entry)),
  )
  return pathsByStep.includes(undefined) ? undefined : pathsByStep.flatMap(paths => paths ?? [])
}

function listPathsOfStep(step: Step, { spec }: ExpandedEntry): readonly CreatedPath[] | undefined {
  const stepName = spec.name
  if (step.goal.some(({ fact }) => isFact(fact, 'step.decided'))) {
    const [action] = spec.actions
    if (action === undefined) return undefined
    if (!('path' in action)) return []
    if (action.path.includes('${{')) return undefined
    return [{ path: action.path, stepName, hasUnknownFiles: action.kind === 'git' || 'extract' in action }]
  }
  const fromGoal = step.goal.flatMap(({ fact, args, is }): readonly CreatedPath[] => {
    const path = getProperty(is, 'home') ?? getProperty(args, 'path')
    return typeof path === 'string' ? [{ path, stepName, hasUnknownFiles: TREE_FACTS.has(fact) }] : []
  })
  const fromOps = step.run
    .flatMap(findPathsInOp)
    .map((path): CreatedPath => ({ path, stepName, hasUnknownFiles: false }))
  return [...fromGoal, ...fromOps]
}

/** Returns every absolute path that an operation mentions, because a command may create any of them. */
function findPathsInOp(op: Step['run'][number]): readonly string[] {
  if ('write' in op) return [op.replaces ?? op.write]
  if (!('exec' in op)) return []
  return op.exec.argv.flatMap(arg => (typeof arg === 'string' ? (arg.match(ABSOLUTE_PATH) ?? []) : []))
}
