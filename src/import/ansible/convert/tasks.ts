import { canonicalJson } from '../../../plan/canonical.ts'
import type { CustomStep } from '../../../playbook/generated/schema.gen.ts'
import { StepError } from '../../../steps/errors.ts'
import { reportCopied, reportDropped } from '../../outcome.ts'
import { parseKeyValuePairs } from '../args.ts'
import { translateCondition } from '../cel.ts'
import { allOf, anyOf, negate, stringifyValue } from '../celValue.ts'
import {
  findTaskFile,
  isFirstFound,
  listCandidates,
  inheritVarsAndCondition,
  enterFile,
  MAX_INCLUDE_DEPTH,
} from '../includes.ts'
import {
  type InheritedContext,
  inheritKeywords,
  type ModuleCall,
  parseModuleCall,
  withTaskVariables,
  addTags,
  isKeyword,
} from '../keywords.ts'
import { convertLoop, inheritIntoLoop, findLoopKey, appendLoopLabel } from '../loops.ts'
import {
  enterRole,
  withIncludeParameters,
  listImportedRoles,
  listRolesImportedBy,
  convertRoleListToIncludeTasks,
  type RoleWithVars,
  withRoleChain,
  withRoleAndDependencyVars,
} from '../roles.ts'
import type { VariableMap } from '../samples.ts'
import { markFactsSetInLoopAsUnusable } from '../setFact.ts'
import { childLocation, type SourceLocation, valueAt, loadYamlSourceFile } from '../source.ts'
import { listAllSteps } from '../task.ts'
import { FailsByOutputError, UnsupportedError } from '../unsupported.ts'
import { asList, asMap } from '../variables.ts'
import { convertBlock } from './blocks.ts'
import {
  type Conversion,
  convertModuleCall,
  splitChangeTrigger,
  type LocatedTask,
  translatePlanTimeConditions,
} from './moduleCall.ts'
import { getTaskTitle, refuseTask, noteSurroundings } from './refusals.ts'
import { convertSetFactOrIncludeVars, buildMissingFileGuardSteps } from './variableTasks.ts'

const INCLUDE = /^(include|(include|import)_(tasks|role))$/

/**
 * Matches tests such as `result is failed` and `result.failed`.
 * We cannot split a task with such a `failed_when` into two steps, because the first step would never count as failed.
 */
const ASKS_FOR_FAILURE = /(\bis (not )?|[.|] ?|\[\\?['"])(failed|failure|succeeded|success|successful)\b/

export class TaskConverter {
  /** Roles that the current play has run, with their parameters. Ansible runs such a role only once. */
  readonly #doneRoles = new Set<string>()
  /** CEL condition that is true on the hosts for which `meta: end_host` or `meta: end_play` has ended the current play. */
  #hasEnded = 'false'
  /** Roles that were discovered in the middle of a play, for example in a dynamic include. Later tasks see their variables. */
  #laterRoles: readonly RoleWithVars[] = []
  readonly #conversion: Conversion
  #depth = 0

  constructor(conversion: Conversion) {
    this.#conversion = conversion
  }

  startPlay(): void {
    this.#doneRoles.clear()
    this.#hasEnded = 'false'
    this.#laterRoles = []
  }

  convertList(location: SourceLocation, inherited: InheritedContext): readonly CustomStep[] {
    const tasks = valueAt(location)
    if (tasks === undefined || tasks === null) return []
    if (!Array.isArray(tasks))
      return [this.#conversion.report.refuse('Tasks', 'this is not a list of tasks', location)]
    return tasks.flatMap((_, i) => this.convertTask(childLocation(location, i), inherited))
  }

  flushHandlers(): readonly CustomStep[] {
    return this.#conversion.handlers.flush((location, inherited) => this.convertTask(location, inherited))
  }

  convertTask(
    location: SourceLocation,
    outer: InheritedContext,
    task = asMap(valueAt(location)),
  ): readonly CustomStep[] {
    const withLater = this.#laterRoles.reduce(
      (scope, role) => withRoleAndDependencyVars(role, scope),
      outer.scope,
    )
    const inherited = this.#laterRoles.length === 0 ? outer : { ...outer, scope: withRoleChain(withLater) }
    const { report } = this.#conversion
    const { store } = inherited.scope.fields
    const title = getTaskTitle(task)
    const outerDifferences = store.differences
    const needed = new Map(store.unsetVariables)
    store.differences = []
    let outerWhen = 'true'
    try {
      const taskScope = withTaskVariables(task, inherited.scope)
      outerWhen = allOf([negate(this.#hasEnded), ...inherited.when.map(translate => translate(taskScope))])
      const steps = this.#convertByKind({ location, task, title, outerWhen }, inherited)
      for (const { text, weight } of store.differences) report.addDifference(location, title, text, weight)
      return steps
    } catch (error) {
      if (!(error instanceof UnsupportedError || error instanceof StepError)) throw error
      // This task will not be converted, so stop asking the user for the variables that it needed.
      for (const [name, use] of store.unsetVariables)
        if (use === 'needed') store.unsetVariables.set(name, needed.get(name) ?? 'optional')
      return this.#refuse({ location, task, title, outerWhen }, error.message, inherited)
    } finally {
      store.differences = outerDifferences
    }
  }

  /** Generates a stub step for a task that cannot be converted. For a block or an include, each task inside gets its own stub. */
  #refuse(locatedTask: LocatedTask, why: string, inherited: InheritedContext): readonly CustomStep[] {
    const { location, task, outerWhen } = locatedTask
    const key = Object.keys(task).find(name => INCLUDE.test(name.replace(/^ansible\.\w+\./, '')))
    if (key === undefined && task['block'] === undefined)
      return refuseTask(locatedTask, why, inherited, this.#conversion)
    const bare = Object.fromEntries(
      Object.entries(task).filter(
        ([name]) => name === key || /^(name|block|rescue|always|vars|with_first_found)$/.test(name),
      ),
    )
    if (inherited.refusal === undefined || Object.keys(bare).length < Object.keys(task).length) {
      const when = allOf([outerWhen, translatePlanTimeConditions(asList(task['when']), inherited.scope)])
      const refusal = inherited.refusal ?? why
      return this.convertTask(location, { ...inherited, refusal, when: [() => when] }, bare)
    }
    const steps = refuseTask(locatedTask, why, inherited, this.#conversion)
    this.#conversion.report.unread += steps.length
    return steps
  }

  #convertByKind(locatedTask: LocatedTask, inherited: InheritedContext): readonly CustomStep[] {
    const { location, task, title } = locatedTask
    if (task['block'] !== undefined)
      return convertBlock(
        locatedTask,
        this.#enter(task, inherited, false),
        this.#conversion,
        (list, context) => this.convertList(list, context),
      )
    const call = parseModuleCall(task)
    const scope = withTaskVariables(task, inherited.scope)
    const tags = call.module.startsWith('import') ? [] : addTags(inherited.tags, task, scope)
    if (tags.includes('never') && !inherited.isAlways && !addTags([], task, scope).includes('always')) {
      this.#conversion.report.add(
        location,
        title,
        reportDropped("the task has the tag 'never', so it does not run"),
      )
      return []
    }
    const { pairs, rest } = parseKeyValuePairs(stringifyValue(task['include']))
    // The legacy `include` accepts variables after the file name, as in `include: a.yml port=80`.
    // Treat them as task variables, because Ansible lets `set_fact` override them.
    if (rest !== '' && Object.keys(pairs).length > 0 && !Object.keys(pairs).some(isKeyword)) {
      const withPairs = { ...inherited, scope: withTaskVariables({ vars: pairs }, inherited.scope) }
      return this.#convertInclude(locatedTask, { ...call, args: { _raw_params: rest } }, withPairs)
    }
    if (INCLUDE.test(call.module)) return this.#convertInclude(locatedTask, call, inherited)
    if (call.module === 'meta') return this.#convertMeta(locatedTask, call, inherited)
    if (call.module === 'set_fact' || call.module === 'include_vars')
      return convertSetFactOrIncludeVars(locatedTask, call, inherited, this.#conversion.report)
    noteSurroundings(locatedTask, scope, this.#conversion.report)
    const convert = (one: VariableMap, name: string): readonly CustomStep[] =>
      convertModuleCall(
        { ...locatedTask, task: one, title: name },
        parseModuleCall(one),
        inherited,
        this.#conversion,
      )
    try {
      return convert(task, title)
    } catch (error) {
      if (!(error instanceof FailsByOutputError) || !task['register']) throw error
      if (findLoopKey(task) || inherited.causes || ASKS_FOR_FAILURE.test(JSON.stringify(task['failed_when'])))
        throw error
      // `failed_when` tests more than the exit code, which a single step cannot express. So generate two steps: the first runs
      // the task and never fails, and the second fails if the `failed_when` condition holds.
      const { when, failed_when: failure, vars = {} } = task
      const steps = convert({ ...task, failed_when: false }, title)
      const failureConditions = [...asList(when), ...asList(failure)]
      const check = { command: 'false', args: { chdir: '/' }, when: failureConditions, vars }
      return [...steps, ...convert(check, `${title} (has failed)`)]
    }
  }

  #convertMeta(
    { location, task, title, outerWhen }: LocatedTask,
    { args }: ModuleCall,
    { scope }: InheritedContext,
  ): readonly CustomStep[] {
    const action = stringifyValue(args['_raw_params'])
    if (/^(noop|reset_connection|refresh_inventory|clear_host_errors)$/.test(action)) {
      this.#conversion.report.addUnneeded(location, title, 'the task changes nothing on any host')
      return []
    }
    if (/^end_(host|play)$/.test(action) && scope.fields.loopVars.size === 0) {
      const when = allOf([outerWhen, translateCondition(task['when'], scope)])
      if (action === 'end_play' && when !== 'true')
        scope.warnOutcomeMayDiffer(
          "each host evaluates the 'end_play' condition itself; in Ansible the first host decides for all",
        )
      this.#hasEnded = anyOf([this.#hasEnded, when])
      this.#conversion.report.addTranslated(location, title, 'when')
      return []
    }
    if (action !== 'flush_handlers') throw new UnsupportedError(`'meta: ${action}'`)
    if (outerWhen !== 'true' || task['when'] !== undefined)
      scope.warnOutcomeMayDiffer("handlers are flushed here even if the task's condition is false")
    return this.flushHandlers()
  }

  #enter(task: VariableMap, outer: InheritedContext, isDynamic: boolean): InheritedContext {
    const { causes, rest } = splitChangeTrigger(task['when'], this.#conversion)
    if (causes === undefined) return inheritVarsAndCondition(task, inheritKeywords(task, outer), isDynamic)
    if (outer.causes !== undefined)
      throw new UnsupportedError("nested 'is changed' conditions are not supported")
    const remainingTask = { ...task, when: causes.length === 0 ? false : rest }
    return { ...inheritVarsAndCondition(remainingTask, inheritKeywords(task, outer), isDynamic), causes }
  }

  #convertInclude(
    locatedTask: LocatedTask,
    { module, args }: ModuleCall,
    outer: InheritedContext,
  ): readonly CustomStep[] {
    const { location, task, title, outerWhen } = locatedTask
    const { report } = this.#conversion
    const taskScope = withTaskVariables(task, outer.scope)
    const buildGuard = (): string =>
      allOf([outerWhen, translatePlanTimeConditions(asList(task['when']), taskScope)])
    const loop = isFirstFound(task) ? undefined : convertLoop(task, taskScope, buildGuard)
    const { apply, ...includeArgs } = args
    const isDynamic = !module.startsWith('import')
    const isNewStyleInclude = module.startsWith('include_')
    // On `include_tasks` and `include_role`, these keywords apply to the include itself. The included tasks do not inherit them.
    const { ignore_errors, no_log, timeout, ...passedOn } = task
    const keywords = isNewStyleInclude ? passedOn : task
    const inLoop = loop === undefined ? outer : inheritIntoLoop(outer, loop, outerWhen)
    const around = this.#enter(keywords, inLoop, isDynamic)
    const { isAlways = false } = isNewStyleInclude ? outer : around
    const entered = this.#enter(asMap(apply), { ...around, isAlways }, false)
    const inherited = { ...entered, scope: withIncludeParameters({ module, args }, task, entered.scope) }
    if (isDynamic && outer.batches !== undefined && !outer.runsOnce && task['run_once'] === undefined) {
      // A `run_once` task must run on a host that enters this include, so remove the other hosts from the `serial` batches.
      const included = taskScope.assuming(buildGuard()).fields.situations.map(({ host }) => host.view.name)
      const batches = outer.batches.map(batch => batch.filter(host => included.includes(host)))
      inherited.batches = batches.filter(batch => batch.length > 0)
    }
    if (buildGuard() === 'false') {
      report.addUnneeded(location, title)
      return []
    }
    const { store } = taskScope.fields
    const before = new Map(store.setByTasks)
    const steps = module.endsWith('role')
      ? this.#convertRole(location, includeArgs, inherited)
      : this.#convertFiles(locatedTask, includeArgs, inherited)
    if (loop !== undefined) markFactsSetInLoopAsUnusable(store.setByTasks, before)
    if (isNewStyleInclude && listAllSteps(steps).some(({ tags = [] }) => tags.length > outer.tags.length))
      taskScope.warnOutcomeMayDiffer(
        'a tag of either the include or the task selects the step; Ansible requires both',
      )
    if (loop === undefined || steps.length === 0) return steps
    return [
      { name: appendLoopLabel(report.takeName(title), loop), forEach: loop.forEach, steps } as CustomStep,
    ]
  }

  #convertFiles(
    { location, task, title }: LocatedTask,
    args: VariableMap,
    inherited: InheritedContext,
  ): readonly CustomStep[] {
    const { _raw_params: raw, file = raw, ...others } = args
    const [unsupported] = Object.keys(others)
    if (unsupported !== undefined || /\s\w+=/.test(stringifyValue(file).replaceAll(/\{\{.*?\}\}/g, '')))
      throw new UnsupportedError('an include with arguments other than the file is not supported')
    const outerWhen = allOf(inherited.when.map(translate => translate(inherited.scope)))
    const scope = inherited.scope.assuming(outerWhen)
    const candidates = listCandidates(task, file, scope, name => findTaskFile(name, location, scope))
    const { files } = candidates
    const steps = files.flatMap(({ path, when }, i) => {
      // Ansible's `first_found` loads only the first file that matches. So add to each file's condition that no earlier one
      // matched.
      const preferredFiles = isFirstFound(task) ? files.slice(0, i) : []
      const condition = allOf([...preferredFiles.map(earlier => negate(earlier.when)), when])
      if (condition === 'false') return []
      return this.#convertFile(path, { ...inherited, when: [...inherited.when, () => condition] })
    })
    return [...buildMissingFileGuardSteps(title, outerWhen, candidates, this.#conversion.report), ...steps]
  }

  #convertFile(path: string, inherited: InheritedContext): readonly CustomStep[] {
    const root = loadYamlSourceFile(path, inherited.scope.fields.files)
    this.#addLaterRoles(listImportedRoles(root, inherited.scope), inherited)
    return this.#descend(path, () =>
      this.convertList(root, { ...inherited, scope: enterFile(path, inherited.scope) }),
    )
  }

  #addLaterRoles(roles: readonly RoleWithVars[], { scope, when }: InheritedContext): void {
    const known = [...(scope.fields.play?.roles ?? []), ...this.#laterRoles.map(({ name }) => name)]
    const added = roles.filter(({ name }) => !known.includes(name))
    if (added.length === 0) return
    // Ansible loads the imported roles for all hosts, even if just one host runs the include.
    const condition = allOf(when.map(translate => translate(scope)))
    const isIncluded = scope.evaluatePerHost(condition).map(({ value }) => value)
    if (isIncluded.every(value => value === false)) return
    if (!isIncluded.includes(true))
      scope.warnOutcomeMayDiffer(
        'later tasks see the variables of the roles imported here, even if all hosts skip this task',
      )
    this.#laterRoles = [...this.#laterRoles, ...added]
  }

  #descend(name: string, convert: () => readonly CustomStep[]): readonly CustomStep[] {
    if (this.#depth > MAX_INCLUDE_DEPTH) throw new UnsupportedError(`'${name}' includes itself`)
    this.#depth += 1
    try {
      return convert()
    } finally {
      this.#depth -= 1
    }
  }

  /** Converts a role to a group of steps, after the roles that it depends on. */
  #convertRole(location: SourceLocation, args: VariableMap, outer: InheritedContext): readonly CustomStep[] {
    const { name, tasks_from: from = 'main', entry, rolespec_validate, ...others } = args
    const defaults: VariableMap = { public: false, allow_duplicates: true }
    const unsupported = Object.keys(others).find(key => others[key] !== defaults[key])
    if (typeof name !== 'string' || unsupported !== undefined)
      throw new UnsupportedError(`a role with '${unsupported ?? 'no name'}' is not supported`)
    const { inherited, tasks, meta } = enterRole(
      { name, vars: asMap(asMap(entry)['vars']) },
      stringifyValue(from),
      outer,
      this.#conversion.handlers,
    )
    // Ansible runs an entry of `roles` once in a play, unless its parameters, conditions or tags differ.
    const key = canonicalJson([name, entry ?? null])
    const allowsDuplicates = asMap(meta && valueAt(meta))['allow_duplicates'] === true
    if (entry !== undefined && this.#doneRoles.has(key) && !allowsDuplicates) return []
    this.#doneRoles.add(key)
    this.#addLaterRoles(listRolesImportedBy({ name }, inherited.scope, 0, stringifyValue(from)), inherited)
    const outranking = (entry === undefined ? outer.keywords : outer.outranking) ?? []
    const dependencies = this.#descend(name, () =>
      convertRoleListToIncludeTasks(meta && childLocation(meta, 'dependencies')).flatMap(call => {
        const ownKeywords = Object.entries(call.task).filter(([key]) => !outranking.includes(key))
        return this.convertTask(call.location, { ...inherited, outranking }, Object.fromEntries(ownKeywords))
      }),
    )
    const steps = tasks === undefined ? [] : this.#convertFile(tasks, inherited)
    if (steps.length === 0) return dependencies
    this.#conversion.report.add(location, name, reportCopied(`steps.${name}`))
    const group = this.#conversion.report.takeName(name)
    this.#conversion.report.roles.set(
      group,
      from === 'main'
        ? name
        : `${name}.${stringifyValue(from)
            .replace(/\.ya?ml$/, '')
            .replaceAll('/', '-')}`,
    )
    return [...dependencies, { name: group, steps: [...steps] }]
  }
}
