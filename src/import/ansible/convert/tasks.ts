import { canonicalJson } from '../../../plan/canonical.ts'
import type { OwnStep } from '../../../playbook/generated/schema.gen.ts'
import { StepError } from '../../../steps/errors.ts'
import { reportCopied, reportDropped } from '../../outcome.ts'
import { translateCondition } from '../cel.ts'
import { allOf, anyOf, negate, stringifyValue } from '../celValue.ts'
import { EACH_HOST_FOR_ITSELF } from '../delegation.ts'
import {
  type Candidates,
  findTaskFile,
  includeVariables,
  isFirstFound,
  listCandidates,
  inheritVarsAndCondition,
} from '../includes.ts'
import {
  hasNeverTag,
  type InheritedContext,
  inheritKeywords,
  type ModuleCall,
  parseModuleCall,
  withTaskVariables,
} from '../keywords.ts'
import { convertLoop, enterLoop, findLoopKey, appendLoopLabel } from '../loops.ts'
import { enterRole, convertRoleListToIncludeTasks } from '../roles.ts'
import type { VariableMap } from '../samples.ts'
import { forgetFactsOfLoop, setFactInLoop, setFacts } from '../setFact.ts'
import { childLocation, type SourceLocation, valueAt, loadYamlSourceFile } from '../source.ts'
import { refuseWhere } from '../task.ts'
import { UnsupportedError } from '../unsupported.ts'
import { asList, asMap } from '../variables.ts'
import {
  type Conversion,
  convertModuleCall,
  splitChangeTrigger,
  type LocatedTask,
  translatePlanTimeConditions,
} from './moduleCall.ts'
import { getTaskTitle, refuseTask } from './refusals.ts'

/** Stops cycles of files that include each other. */
const MAX_INCLUDE_DEPTH = 20

/** Converts the tasks of one Ansible playbook to runbook steps. */
export class TaskConverter {
  /** Roles that the current play has run, with their parameters. Ansible runs such a role only once. */
  readonly #doneRoles = new Set<string>()
  /** CEL condition for the hosts on which a `meta` task has ended the current play. */
  #hasEnded = 'false'
  readonly #conversion: Conversion
  #depth = 0

  constructor(conversion: Conversion) {
    this.#conversion = conversion
  }

  startPlay(): void {
    this.#doneRoles.clear()
    this.#hasEnded = 'false'
  }

  convertList(location: SourceLocation, inherited: InheritedContext): readonly OwnStep[] {
    const tasks = valueAt(location)
    if (tasks === undefined || tasks === null) return []
    if (!Array.isArray(tasks))
      return [this.#conversion.report.refuse('Tasks', 'this is not a list of tasks', location)]
    return tasks.flatMap((_, i) => this.convertTask(childLocation(location, i), inherited))
  }

  flushHandlers(): readonly OwnStep[] {
    return this.#conversion.handlers.flush((location, inherited) => this.convertTask(location, inherited))
  }

  convertTask(
    location: SourceLocation,
    inherited: InheritedContext,
    task = asMap(valueAt(location)),
  ): readonly OwnStep[] {
    const { report } = this.#conversion
    const { store } = inherited.scope.fields
    const title = getTaskTitle(task)
    if (hasNeverTag(task)) {
      report.add(location, title, reportDropped("its tag 'never' keeps it from running"))
      return []
    }
    const outerDifferences = store.differences
    const needed = new Map(store.undefined)
    store.differences = []
    let outerWhen = 'true'
    try {
      outerWhen = allOf([
        negate(this.#hasEnded),
        ...inherited.when.map(translate => translate(inherited.scope)),
      ])
      const steps = this.#convertByKind({ location, task, title, outerWhen }, inherited)
      for (const text of store.differences) report.addDifference(location, title, text)
      return steps
    } catch (error) {
      if (!(error instanceof UnsupportedError || error instanceof StepError)) throw error
      // The task is not converted, so the user need not supply the variables that only this task uses.
      for (const [name, use] of store.undefined)
        if (use === 'needed') store.undefined.set(name, needed.get(name) ?? 'optional')
      return refuseTask({ location, task, title, outerWhen }, error.message, inherited, this.#conversion)
    } finally {
      store.differences = outerDifferences
    }
  }

  #convertByKind(locatedTask: LocatedTask, inherited: InheritedContext): readonly OwnStep[] {
    const { task } = locatedTask
    if (task['block'] !== undefined) return this.#convertBlock(locatedTask, inherited)
    const call = parseModuleCall(task)
    if (/^(include|(include|import)_(tasks|role))$/.test(call.module))
      return this.#convertInclude(locatedTask, call, inherited)
    if (call.module === 'meta') return this.#convertMeta(locatedTask, call, inherited)
    if (call.module === 'set_fact' || call.module === 'include_vars')
      return this.#convertVariables(locatedTask, call, inherited)
    return convertModuleCall(locatedTask, call, inherited, this.#conversion)
  }

  #convertVariables(
    { location, task, title, outerWhen }: LocatedTask,
    call: ModuleCall,
    inherited: InheritedContext,
  ): readonly OwnStep[] {
    const hasLoop = findLoopKey(task) !== undefined && !isFirstFound(task)
    const isInLoop = inherited.scope.fields.loopVars.size > 0
    if (call.module === 'set_fact' ? hasLoop && isInLoop : hasLoop || isInLoop)
      throw new UnsupportedError(`'${call.module}' in a loop`)
    if (inherited.causes !== undefined) throw new UnsupportedError(`'${call.module}' in a handler`)
    const { scope, runsOnce } = inheritKeywords(task, {
      ...inherited,
      scope: withTaskVariables(task, inherited.scope),
    })
    if (runsOnce) scope.warn(EACH_HOST_FOR_ITSELF)
    const onHosts = allOf([inherited.onHosts, outerWhen])
    const when =
      call.module === 'set_fact' ? 'false' : allOf([onHosts, translateCondition(task['when'], scope)])
    if (call.module === 'set_fact')
      (hasLoop ? setFactInLoop : setFacts)(task, call.args, onHosts, scope.where(onHosts))
    const candidates =
      when === 'false' ? undefined : includeVariables(task, call.args, when, scope.where(when))
    this.#conversion.report.addTranslated(location, title, 'vars')
    return candidates === undefined ? [] : this.#requireCandidate(title, when, candidates)
  }

  /**
   * An include such as `setup-{{ os }}.yml` may have no file for some hosts. Returns a step that fails there, as Ansible does.
   */
  #requireCandidate(title: string, when: string, { files, isRequired }: Candidates): readonly OwnStep[] {
    const noFile = allOf([when, negate(anyOf(files.map(file => file.when)))])
    if (!isRequired || noFile === 'false') return []
    const name = this.#conversion.report.takeName(
      `${title.replaceAll(/\bitem\b/g, 'entry')} (file must exist)`,
    )
    return [{ name, ...refuseWhere(noFile, '"no file was imported for this host"') }]
  }

  #convertMeta(
    { location, task, title, outerWhen }: LocatedTask,
    { args }: ModuleCall,
    { scope }: InheritedContext,
  ): readonly OwnStep[] {
    const action = stringifyValue(args['_raw_params'])
    if (/^(noop|reset_connection|refresh_inventory|clear_host_errors)$/.test(action)) {
      this.#conversion.report.addUnneeded(location, title, 'it changes no host')
      return []
    }
    if (/^end_(host|play)$/.test(action) && scope.fields.loopVars.size === 0) {
      const when = allOf([outerWhen, translateCondition(task['when'], scope)])
      if (action === 'end_play' && when !== 'true')
        scope.warn(
          'each host asks for itself whether the play ends, and in Ansible the first host decides for all',
        )
      this.#hasEnded = anyOf([this.#hasEnded, when])
      this.#conversion.report.addTranslated(location, title, 'when')
      return []
    }
    if (action !== 'flush_handlers') throw new UnsupportedError(`'meta: ${action}'`)
    if (outerWhen !== 'true' || task['when'] !== undefined)
      scope.warn('handlers run at this place also where the condition of the task does not hold')
    return this.flushHandlers()
  }

  /** Flattens a block: each task inside inherits the block's keywords. */
  #convertBlock({ location, task, title }: LocatedTask, outer: InheritedContext): readonly OwnStep[] {
    const inherited = this.#enter(task, outer, false)
    const steps = this.convertList(childLocation(location, 'block'), inherited)
    if (task['rescue'] !== undefined) {
      inherited.scope.warn("a failure stops the run here, so 'rescue' is left out")
      this.#conversion.report.add(childLocation(location, 'rescue'), title, reportDropped("'rescue'"))
      this.#conversion.report.count(childLocation(location, 'rescue'), false)
    }
    if (task['always'] !== undefined)
      inherited.scope.warn("a failure stops the run here before the tasks under 'always'")
    return [...steps, ...this.convertList(childLocation(location, 'always'), inherited)]
  }

  #enter(task: VariableMap, outer: InheritedContext, isDynamic: boolean): InheritedContext {
    const { causes, rest } = splitChangeTrigger(task['when'], this.#conversion)
    if (causes === undefined) return inheritVarsAndCondition(task, inheritKeywords(task, outer), isDynamic)
    if (outer.causes !== undefined) throw new UnsupportedError('tasks that follow two changes')
    const remainingTask = { ...task, when: causes.length === 0 ? false : rest }
    return { ...inheritVarsAndCondition(remainingTask, inheritKeywords(task, outer), isDynamic), causes }
  }

  #convertInclude(
    locatedTask: LocatedTask,
    { module, args }: ModuleCall,
    outer: InheritedContext,
  ): readonly OwnStep[] {
    const { location, task, title, outerWhen } = locatedTask
    const { report } = this.#conversion
    const taskScope = withTaskVariables(task, outer.scope)
    const buildGuard = (): string =>
      allOf([outerWhen, translatePlanTimeConditions(asList(task['when']), taskScope)])
    const loop = isFirstFound(task) ? undefined : convertLoop(task, taskScope, buildGuard)
    const { apply, ...includeArgs } = args
    const entered = this.#enter(
      { ...task, ...asMap(apply) },
      loop === undefined ? outer : enterLoop(outer, loop, outerWhen),
      !module.startsWith('import'),
    )
    const params = {
      ...entered.scope.fields.params,
      ...(module.startsWith('include') && asMap(task['vars'])),
    }
    const inherited = { ...entered, scope: entered.scope.with({ params }) }
    if (buildGuard() === 'false') {
      report.addUnneeded(location, title)
      return []
    }
    const { assigned } = taskScope.fields.store
    const before = new Map(assigned)
    const steps = module.endsWith('role')
      ? this.#convertRole(location, includeArgs, inherited)
      : this.#convertFiles(locatedTask, includeArgs, inherited)
    if (loop !== undefined) forgetFactsOfLoop(assigned, before)
    if (loop === undefined || steps.length === 0) return steps
    return [{ name: appendLoopLabel(report.takeName(title), loop), forEach: loop.forEach, steps } as OwnStep]
  }

  #convertFiles(
    { location, task, title }: LocatedTask,
    args: VariableMap,
    inherited: InheritedContext,
  ): readonly OwnStep[] {
    const { _raw_params: raw, file = raw, ...others } = args
    const [unsupported] = Object.keys(others)
    if (unsupported !== undefined || /\s\w+=/.test(stringifyValue(file).replaceAll(/\{\{.*?\}\}/g, '')))
      throw new UnsupportedError('an include with more than a file')
    const outerWhen = allOf(inherited.when.map(translate => translate(inherited.scope)))
    const scope = inherited.scope.where(outerWhen)
    const { files, isRequired } = listCandidates(task, file, scope, name =>
      findTaskFile(name, location, scope),
    )
    const steps = files.flatMap(({ path, when }, i) => {
      // Ansible's `first_found` loads only the first file that matches. So add to each file's condition that no earlier one
      // matched.
      const condition = allOf([
        ...(isFirstFound(task) ? files.slice(0, i).map(earlier => negate(earlier.when)) : []),
        when,
      ])
      return condition === 'false'
        ? []
        : this.#convertFile(path, { ...inherited, when: [...inherited.when, () => condition] })
    })
    return [...this.#requireCandidate(title, outerWhen, { files, isRequired }), ...steps]
  }

  #convertFile(path: string, inherited: InheritedContext): readonly OwnStep[] {
    const root = loadYamlSourceFile(path, inherited.scope.fields.files)
    return this.#descend(path, () => this.convertList(root, inherited))
  }

  #descend(name: string, convert: () => readonly OwnStep[]): readonly OwnStep[] {
    if (this.#depth > MAX_INCLUDE_DEPTH) throw new UnsupportedError(`'${name}' includes itself`)
    this.#depth += 1
    try {
      return convert()
    } finally {
      this.#depth -= 1
    }
  }

  /** Converts a role to a group of steps, after the roles that it depends on. */
  #convertRole(location: SourceLocation, args: VariableMap, outer: InheritedContext): readonly OwnStep[] {
    const { name, tasks_from: from = 'main', once, rolespec_validate, ...others } = args
    const defaults: VariableMap = { public: false, allow_duplicates: true }
    const unsupported = Object.keys(others).find(key => others[key] !== defaults[key])
    if (typeof name !== 'string' || unsupported !== undefined)
      throw new UnsupportedError(`a role with '${unsupported ?? 'no name'}'`)
    const { inherited, tasks, meta } = enterRole(name, stringifyValue(from), outer, this.#conversion.handlers)
    const key = canonicalJson([name, once ?? null])
    const allowsDuplicates = asMap(meta && valueAt(meta))['allow_duplicates'] === true
    if (once !== undefined && this.#doneRoles.has(key) && !allowsDuplicates) return []
    this.#doneRoles.add(key)
    const dependencies = this.#descend(name, () =>
      convertRoleListToIncludeTasks(meta && childLocation(meta, 'dependencies')).flatMap(call =>
        this.convertTask(call.location, inherited, call.task),
      ),
    )
    const steps = tasks === undefined ? [] : this.#convertFile(tasks, inherited)
    if (steps.length === 0) return dependencies
    this.#conversion.report.add(location, name, reportCopied(`steps.${name}`))
    return [...dependencies, { name: this.#conversion.report.takeName(name), steps: [...steps] }]
  }
}
