import type { Json } from '../../plan/step.ts'
import type { CustomStep } from '../../playbook/generated/schema.gen.ts'
import { stringifyValue } from './celValue.ts'
import { findTaskFile, inheritVarsAndCondition } from './includes.ts'
import { type InheritedContext, inheritKeywords, parseModuleCall } from './keywords.ts'
import type { ImportReport } from './report.ts'
import type { Scope } from './scope.ts'
import {
  childLocation,
  type SourceLocation,
  valueAt,
  loadYamlSourceFile,
  identifyLocation,
} from './source.ts'
import { convertString } from './strings.ts'
import { UnsupportedError, fallBackIfUnsupported } from './unsupported.ts'
import { asList, asMap } from './variables.ts'

interface Handler {
  readonly location: SourceLocation
  readonly inherited: InheritedContext
}

export interface Notification {
  readonly topic: string
  readonly step: string
  readonly location: SourceLocation
}

const MAX_IMPORT_DEPTH = 10

/** The handlers of an Ansible play, and the notifications that they have received since they last ran. */
export class Handlers {
  pending: Notification[] = []
  /** True if a handler of this play may run before the current task. */
  mayHaveRun = false
  /** Stub steps that stand in for Ansible handler files that could not be read. */
  #refused: CustomStep[] = []
  readonly #all: Handler[] = []
  readonly #report: ImportReport

  constructor(report: ImportReport) {
    this.#report = report
  }

  /** Registers a list of Ansible handlers, including those nested in blocks and imported files. */
  register(location: SourceLocation, inherited: InheritedContext, depth = 0): void {
    for (const [i, value] of asList(valueAt(location)).entries()) {
      const here = childLocation(location, i)
      const task = asMap(value)
      const imported = Object.keys(task).find(key =>
        /^(ansible\.builtin\.)?(import_tasks|include)$/.test(key),
      )
      try {
        if (task['block'] === undefined && imported === undefined) {
          if (!this.#all.some(other => identifyLocation(other.location) === identifyLocation(here)))
            this.#all.push({ location: here, inherited })
          continue
        }
        const inner = inheritVarsAndCondition(task, inheritKeywords(task, inherited), false)
        if (imported === undefined) this.register(childLocation(here, 'block'), inner, depth)
        else {
          const { _raw_params: raw, file = raw } = parseModuleCall(task).args
          const path = findTaskFile(stringifyValue(file), here, inherited.scope, 'handlers')
          if (depth > MAX_IMPORT_DEPTH) throw new UnsupportedError(`'${path}' includes itself`)
          this.register(loadYamlSourceFile(path, inherited.scope.fields.files), inner, depth + 1)
        }
      } catch (error) {
        if (!(error instanceof UnsupportedError)) throw error
        this.#refused.push(this.#report.refuse('Handlers', error.message, here))
      }
    }
  }

  /** Converts the handlers that were notified since the last flush, in definition order. Handlers of roles come first. */
  flush(
    convert: (location: SourceLocation, inherited: InheritedContext) => readonly CustomStep[],
  ): readonly CustomStep[] {
    const isOfRole = ({ inherited }: Handler): number => Number(inherited.scope.fields.role !== undefined)
    const handlers = this.#all.toSorted((a, b) => isOfRole(b) - isOfRole(a))
    const names = handlers.map(listHandlerNames)
    const handled = new Set<Notification>()
    const steps = handlers.flatMap(({ location, inherited }, i) => {
      const topics = asList(asMap(valueAt(location))['listen']).map(stringifyValue)
      // If several Ansible handlers have the same name, only the last one runs.
      const notifications = this.pending.filter(
        ({ topic }) =>
          topics.includes(topic) || names.findLastIndex(handlerNames => handlerNames.includes(topic)) === i,
      )
      for (const notification of notifications) handled.add(notification)
      if (notifications.length === 0) return []
      const causes = [...new Set(notifications.map(({ step }) => step))]
      // Handlers need no tags, because `--tags` automatically selects the handlers of the selected steps.
      return convert(location, { ...inherited, tags: [], causes })
    })
    const unhandled = this.pending.filter(notification => !handled.has(notification))
    for (const { topic, step, location } of unhandled) {
      const text = `no later handler is named '${topic}', so the notification triggers nothing`
      this.#report.addDifference(location, step, text, 'differs')
    }
    const refused = this.#refused
    this.mayHaveRun ||= steps.length > 0
    this.pending = []
    this.#refused = []
    return [...refused, ...steps]
  }
}

function listHandlerNames({ location, inherited: { scope } }: Handler): readonly string[] {
  const { name: nameTemplate } = asMap(valueAt(location))
  // Like Ansible, skip a handler whose name cannot be evaluated.
  const names = fallBackIfUnsupported([], () => resolveHandlerNames(asList(nameTemplate), scope))
  const { role } = scope.fields
  return role === undefined ? names : names.flatMap(name => [name, `${role} : ${name}`])
}

/** Returns the handler names in an Ansible `notify` list, expanding any variables with their inventory values. */
export function resolveHandlerNames(names: readonly Json[], scope: Scope): readonly string[] {
  return names.flatMap(name => {
    const text = stringifyValue(name)
    if (!text.includes('{{')) return [text]
    const possibleNames = scope.listTextsOf(convertString(text, scope))
    const dependsOnItem = scope.fields.loopVars.size > 0 && possibleNames.length > 1
    if (possibleNames.length === 0 || dependsOnItem)
      throw new UnsupportedError(`the handler name '${text}' cannot be resolved at import time`)
    return possibleNames
  })
}
