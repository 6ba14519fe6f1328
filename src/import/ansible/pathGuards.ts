import type { CustomStep } from '../../playbook/generated/schema.gen.ts'
import { allOf, negate, usesLoopItem } from './celValue.ts'
import type { ImportReport } from './report.ts'
import { definePathExistsFact } from './results.ts'
import type { Scope } from './scope.ts'
import { listAllSteps } from './task.ts'
import { fallBackIfUnsupported } from './unsupported.ts'

/** The `creates` or `removes` argument of a converted Ansible command. */
interface PathGuard {
  readonly key: 'creates' | 'removes'
  readonly path: string
  readonly commandVisiblyChangesPath: boolean
}

/** Placeholder for the path in a command line, so that its blanks do not split it. */
const PATH_AS_ONE_WORD = '\0'
const REMOVING_PROGRAM = /^(\S*\/)?(mv|rm|rmdir|unlink)$/

/**
 * Rewrites `creates` and `removes` as `when` conditions, because runbook treats these keys more strictly than Ansible.
 * Ansible just skips the command. runbook also fails the step if the command does not create or remove the path.
 *
 * The key is kept in two cases:
 * - The command clearly creates or removes the path, and no later step writes it. The plan can then predict the step.
 * - A condition is impossible, as in a loop. The user then gets a warning.
 */
export function convertPathGuards(steps: readonly CustomStep[], scope: Scope, report: ImportReport): void {
  const allSteps = listAllSteps(steps)
  const leafSteps = allSteps.filter(step => step.steps === undefined)
  const stepsInLoops = new Set(listAllSteps(allSteps.filter(step => step.forEach !== undefined)))
  for (const [i, step] of leafSteps.entries()) {
    const guard = findCreatesOrRemovesGuard(step)
    const location = report.origins.get(step.name ?? '')
    if (guard === undefined || location === undefined || typeof step.command !== 'object') continue
    const { key, path, commandVisiblyChangesPath } = guard
    const paths = scope.listTextsOf(path)
    const isSamePath = (other: string | undefined): boolean =>
      other !== undefined && (other === path || scope.listTextsOf(other).some(text => paths.includes(text)))
    const isWrittenLater = leafSteps.slice(i + 1).some(later => isSamePath(findWrittenPath(later)))
    if (commandVisiblyChangesPath && !isWrittenLater && (!stepsInLoops.has(step) || usesLoopItem(path)))
      continue
    const remark = (text: string): void => report.addDifference(location, step.name ?? '', text)
    const context = { name: 'path', scope, when: 'true', after: leafSteps[i - 1]?.name, remark }
    const existsCondition = stepsInLoops.has(step)
      ? undefined
      : fallBackIfUnsupported(undefined, () => definePathExistsFact(context, path, true))
    if (existsCondition === undefined) {
      const verb = key === 'creates' ? 'create' : 'remove'
      remark(
        `the step fails if its command does not ${verb} the path under '${key}': if the path is only meant to skip the command, test a fact in 'when' instead`,
      )
      continue
    }
    const { creates, unless, ...command } = step.command
    const when = allOf([step.when ?? 'true', key === 'creates' ? negate(existsCondition) : existsCondition])
    Object.assign(step, { when, command })
  }
}

function findCreatesOrRemovesGuard({ command }: CustomStep): PathGuard | undefined {
  if (typeof command !== 'object') return undefined
  const { shell = '', argv = ['sh', '-c', shell], creates, unless } = command
  if (creates !== undefined) {
    const mentionsPath = listCommandsNamingPath(argv, creates).length > 0
    return { key: 'creates', path: creates, commandVisiblyChangesPath: mentionsPath }
  }
  const removes = findPathTestedForAbsence(unless?.argv?.join('\n') ?? '')
  if (removes === undefined) return undefined
  const wordsBesidePath = listCommandsNamingPath(argv, removes).flat()
  const removesPath = wordsBesidePath.some(word => REMOVING_PROGRAM.test(word))
  return { key: 'removes', path: removes, commandVisiblyChangesPath: removesPath }
}

function listCommandsNamingPath(argv: readonly unknown[], path: string): readonly (readonly string[])[] {
  const workingFolder = findFolderOfEnvChdirPrefix(argv)
  const isRelativeFormOfPath = (word: string) =>
    workingFolder !== undefined && `${workingFolder}/${word}` === path
  const line = argv.map(String).join(' ').replaceAll(path, PATH_AS_ONE_WORD)
  return splitIntoCommands(line).filter(
    words => words.includes(PATH_AS_ONE_WORD) || words.some(isRelativeFormOfPath),
  )
}

function findFolderOfEnvChdirPrefix([, envOption]: readonly unknown[]): string | undefined {
  return /^--chdir=(.*)/.exec(String(envOption))?.[1]
}

/**
 * Extracts PATH from the check `test ! -e PATH`. The import generates that exact check for Ansible's `removes` and nothing else.
 */
function findPathTestedForAbsence(oneWordPerLine: string): string | undefined {
  return /^test\n!\n-e\n(.*)$/.exec(oneWordPerLine)?.[1]
}

function splitIntoCommands(line: string): readonly (readonly string[])[] {
  return line.split(/[;&|\n]/).map(command => command.split(/[\s"'=<>]+/))
}

function findWrittenPath(step: CustomStep): string | undefined {
  const { file, template, permissions } = step
  if (typeof template === 'object') return template.path
  if (typeof file === 'object') return (file.content ?? file.source) === undefined ? undefined : file.path
  if (typeof permissions === 'object') return permissions.create === true ? permissions.path : undefined
  return findCreatesOrRemovesGuard(step)?.path
}
