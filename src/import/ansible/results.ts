import { getOwn } from '../../plan/collections.ts'
import type { Json } from '../../plan/step.ts'
import { createFieldOnlyValue, createFilledMap, requireLiteralKey } from './builtins.ts'
import {
  allOf,
  type CelValue,
  createCall,
  createCelTernary,
  createCondition,
  createLiteral,
  fromPlaybookValue,
  negate,
  createRefusal,
  getDefinedCondition,
} from './celValue.ts'
import { rejectValuesOfEachHost } from './delegation.ts'
import { type Reading, SAVED_ON_HOST } from './facts.ts'
import type { Scope } from './scope.ts'
import { shellScript, omitUndefined } from './task.ts'
import { UnsupportedError } from './unsupported.ts'

export interface ResultContext extends Pick<Reading, 'after' | 'remark' | 'host' | 'addStep'> {
  readonly name: string
  readonly scope: Scope
  /** CEL translation of the task's `when`, including the conditions that the task inherits. */
  readonly when: string
  /**
   * Where Ansible continues if this read-only task fails: with the next task, or in a `rescue` section.
   * Absent if a failure ends the play.
   */
  readonly afterFailure?: 'next task' | 'rescue'
}

type Members = { readonly [name: string]: (() => CelValue) | undefined }

/** Builds the object that a task saves with `register`. On hosts that skip the task, most fields are undefined. */
export function createTaskResult(
  { name, when: runCondition }: Pick<ResultContext, 'name' | 'when'>,
  fieldTranslators: Members,
): CelValue {
  const cache = new Map<string, CelValue>()
  return createFilledMap(key => {
    const fieldName = requireLiteralKey(key)
    if (fieldName === 'skipped') return createCondition(negate(runCondition))
    const translateField = getOwn(fieldTranslators, fieldName)
    if (translateField === undefined)
      throw new UnsupportedError(
        `'${name}.${fieldName}' is the result of an earlier task: query the value with a command under 'facts'`,
      )
    const value = cache.getOrInsertComputed(fieldName, translateField)
    if (runCondition === 'true') return value
    if (fieldName === 'failed') return createCondition(allOf([runCondition, value.cel]))
    return { ...value, definedIf: allOf([runCondition, getDefinedCondition(value)]) }
  })
}

/** The result of a task that is skipped on all hosts. */
export const SKIPPED_RESULT = createFilledMap(key => {
  const name = requireLiteralKey(key)
  if (/^(skipped|changed|failed)$/.test(name)) return createLiteral(name === 'skipped')
  return { cel: `refuse("a skipped task has no '${name}'")`, definedIf: 'false' }
})

/** Defines a playbook fact and returns its CEL reference. A command that varies by operating system becomes several facts. */
export function defineFact(
  context: ResultContext,
  argv: readonly string[],
  format: Reading['format'],
  suffix = '',
): string {
  const { name, scope, when, afterFailure: _, ...reading } = context
  if (reading.host !== undefined) rejectValuesOfEachHost(argv, scope)
  const mayBeSkipped = when !== 'true'
  const define = (words: readonly string[]): string =>
    scope.fields.store.facts.define(`${name}${suffix}`, { ...reading, argv: words, format, mayBeSkipped })
  const { cel } = fromPlaybookValue(argv)
  if (scope.onAllHosts().isKnownFromInventory(cel)) return define(argv)
  const commands = scope.listValues(cel)
  if (commands.length === 0 || commands.length > 8)
    throw new UnsupportedError('the read-only command depends on values that are known only on the host')
  const varying = fromPlaybookValue(argv.filter(word => word.includes('${{')))
  const pick = (command: Json): Json =>
    (command as readonly Json[]).filter((_, i) => argv[i]?.includes('${{'))
  const choice = commands.reduce<CelValue>(
    (rest, command) => {
      const fact = { cel: define((command as readonly Json[]).flat().map(String)) }
      return createCelTernary(`${varying.cel} == ${createLiteral(pick(command)).cel}`, fact, rest)
    },
    createRefusal(`'${name}' was not imported for this system`),
  )
  return `(${choice.cel})`
}

const PRINT_EXIT_CODE = '"$@" >/dev/null 2>&1; echo $?'

/** The conversion of a read-only Ansible task that can fail, such as `slurp` on a missing file. */
export interface FallibleRead {
  readonly failed: () => CelValue
  /** CEL condition that is true if the task's output is available to later tasks. */
  readonly outputCondition: string
  /**
   * Defines a playbook fact for the task's output. If the play ignores failures, the value is undefined on hosts where the task
   * fails.
   */
  readonly defineOutputFact: (argv: readonly string[], format: Reading['format'], suffix?: string) => CelValue
}

/**
 * Defines a playbook fact that tells whether a read-only Ansible task would fail.
 * @param testCommand a command that fails in the same cases as the task
 */
export function defineExitCodeFact(context: ResultContext, testCommand: readonly string[]): FallibleRead {
  const { name, scope, afterFailure } = context
  const exitCode = defineFact(context, shellScript(PRINT_EXIT_CODE, ...testCommand), 'json', '_rc')
  const failedCondition = `${exitCode} != 0`
  const playIgnoresFailure = afterFailure === 'next task'
  const outputCondition = playIgnoresFailure ? negate(failedCondition) : 'true'
  if (afterFailure === 'rescue')
    scope.warnOutcomeMayDiffer(
      "this read-only task was converted to a fact, so its failure does not trigger 'rescue'",
    )
  const defineOutputFact: FallibleRead['defineOutputFact'] = (argv, format, suffix) => {
    if (!playIgnoresFailure) return { cel: defineFact(context, argv, format, suffix) }
    // A failing fact command would stop the planning, even if no step needs the fact. So print `{}` on failure.
    const neverFailingArgv = shellScript('"$@" || echo {}', ...argv)
    const output = { cel: defineFact(context, neverFailingArgv, format, suffix) }
    const errorIfUsed = createRefusal(`the task that registers '${name}' failed, so it has no result`)
    return { ...createCelTernary(outputCondition, output, errorIfUsed), definedIf: outputCondition }
  }
  return { failed: () => createCondition(failedCondition), outputCondition, defineOutputFact }
}

/** Shell script that prints a file's metadata as Ansible's `stat` module does. Arguments: the path, and `-L` to follow a link. */
export const STAT_SCRIPT = `if ! found=$(stat $2 -c '%F|%04a|%s|%u|%g|%U|%G' -- "$1" 2>/dev/null); then echo '{"exists": false}'; exit; fi
test -x "$1" && runs=true || runs=false
echo "$found" | awk -F '|' -v runs=$runs 'function is(kind) { return $1 ~ kind ? "true" : "false" } {
  printf "{\\"exists\\": true, \\"isdir\\": %s, \\"isreg\\": %s, \\"islnk\\": %s, \\"executable\\": %s, ", is("^directory"), is("^regular"), is("^symbolic"), runs
  if ($6 != "UNKNOWN") printf "\\"pw_name\\": \\"%s\\", ", $6
  if ($7 != "UNKNOWN") printf "\\"gr_name\\": \\"%s\\", ", $7
  printf "\\"mode\\": \\"%s\\", \\"size\\": %s, \\"uid\\": %s, \\"gid\\": %s}\\n", $2, $3, $4, $5 }'`

const STAT_KINDS = new Map([
  ...['isdir', 'isreg', 'islnk', 'executable'].map(name => [name, 'truth'] as const),
  ...['size', 'uid', 'gid'].map(name => [name, 'number'] as const),
  ...['mode', 'pw_name', 'gr_name'].map(name => [name, 'text'] as const),
])

export function definePathExistsFact(context: ResultContext, path: string, followsLinks: boolean): string {
  const script = `if [ -e "$1" ]${followsLinks ? '' : ' || [ -L "$1" ]'}; then echo true; else echo false; fi`
  return defineFact(context, shellScript(script, path), 'json', '_exists')
}

export function convertStatTask(context: ResultContext, path: string, followsLinks: boolean): CelValue {
  const exists = createCondition(definePathExistsFact(context, path, followsLinks))
  const argv = ['env', 'LC_ALL=C', ...shellScript(STAT_SCRIPT, path, followsLinks ? '-L' : '')]
  const stat = defineFact(context, argv, 'json')
  const translateStatField = (key: CelValue): CelValue => {
    const name = requireLiteralKey(key)
    const kind = STAT_KINDS.get(name)
    if (name === 'exists') return { ...exists, ...(context.when !== 'true' && { definedIf: context.when }) }
    if (name === 'path') return { ...fromPlaybookValue(path), definedIf: exists.cel }
    if (kind === undefined)
      throw new UnsupportedError(`the field '${name}' of a 'stat' result is not supported`)
    return {
      cel: `${stat}.${name}`,
      kind,
      definedIf: name.endsWith('_name') ? `has(${stat}.${name})` : `${stat}.exists`,
    }
  }
  return createTaskResult(context, {
    stat: () => createFieldOnlyValue(translateStatField),
    failed: () => createLiteral(false),
  })
}

export function convertSlurpTask(context: ResultContext, path: string): CelValue {
  const printAsBase64 = ['base64', '-w', '0', '--', path]
  const { failed, defineOutputFact } = defineExitCodeFact(context, printAsBase64)
  const content = defineOutputFact(printAsBase64, 'text')
  const ansibleWouldStopAtOnce = context.afterFailure === undefined
  if (ansibleWouldStopAtOnce)
    context.scope.warn('a missing file stops the run only if a later step uses its content')
  return createTaskResult(context, { failed, content: () => ({ ...content, kind: 'text' }) })
}

/** Defines facts for the stdout, stderr and exit code of a read-only Ansible command, in place of its `register` result. */
export function defineCommandFacts(
  context: ResultContext,
  argv: readonly string[],
  mayFail: boolean,
): CelValue {
  const stdout = defineFact(context, mayFail ? shellScript('"$@" || :', ...argv) : argv, 'text', '_stdout')
  const stderr = defineFact(context, shellScript('"$@" 2>&1 >/dev/null || :', ...argv), 'text', '_stderr')
  const exitCode = defineFact(context, shellScript(PRINT_EXIT_CODE, ...argv), 'json', '_rc')
  return createCommandResult(context, stdout, stderr, exitCode)
}

/**
 * Builds the `register` value of a command that cannot run during planning, because it may change the host.
 * The step saves its output and exit code to files, and playbook facts read these files.
 * @param wrap rewrites the step to save the files in the given folder. Called only if a later step uses the result.
 */
export function defineSavedResultFacts(
  context: ResultContext,
  step: string,
  wrap: (folder: string) => void,
): CelValue {
  const { name, scope, remark } = context
  const { facts } = scope.fields.store
  const folder = facts.takeFolder(name)
  const keep = (): void => {
    wrap(folder)
    remark(SAVED_ON_HOST)
  }
  const [stdout = '', stderr = '', exitCode = ''] = ['stdout', 'stderr', 'rc'].map(file =>
    facts.define(`${name}_${file}`, {
      argv: ['cat', `${folder}/${file}`],
      format: file === 'rc' ? 'json' : 'text',
      after: step,
      remark,
      keep,
      ...omitUndefined({ host: context.host }),
      mayBeSkipped: context.when !== 'true',
    }),
  )
  return createCommandResult(context, stdout, stderr, exitCode)
}

function createCommandResult(
  context: ResultContext,
  stdout: string,
  stderr: string,
  exitCode: string,
): CelValue {
  return createTaskResult(context, {
    stdout: () => ({ cel: stdout, kind: 'text' }),
    stderr: () => ({ cel: stderr, kind: 'text' }),
    stdout_lines: () => createCall('lines', [stdout], 'list'),
    stderr_lines: () => createCall('lines', [stderr], 'list'),
    rc: () => ({ cel: exitCode, kind: 'number' }),
    failed: () => createCondition(`${exitCode} != 0`),
  })
}
