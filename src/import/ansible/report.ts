import { PLACEHOLDER_TAG, PLACEHOLDER_ARGV } from '../../plan/placeholder.ts'
import type { CustomStep } from '../../playbook/generated/schema.gen.ts'
import {
  type ImportReportEntry,
  type Outcome,
  reportChanged,
  reportDropped,
  reportCopied,
  type Importance,
  reportWithWeight,
} from '../outcome.ts'
import type { Section } from './sections.ts'
import { hideUrlPasswords } from './secretValues.ts'
import { getRedactedSourceText, type SourceLocation, identifyLocation } from './source.ts'

export interface UnconvertedTask {
  readonly why: string
  readonly original: string
}

/** Assigns names to the imported steps, and records the result of converting each task. */
export class ImportReport {
  readonly entries: ImportReportEntry[] = []
  /** Stub steps for Ansible tasks that could not be converted. The user has to rewrite them by hand. */
  readonly placeholders = new Map<CustomStep, UnconvertedTask>()
  /** For each warning about behaviour that differs from Ansible, the names of the affected steps. */
  readonly differences = new Map<string, string[]>()
  /** Whether each task was translated, keyed by its source position. A task that is included twice counts once. */
  readonly tasks = new Map<string, boolean>()
  /** Number of roles and files that could not be read, so that the tasks inside them are missing from `tasks`. */
  unread = 0
  /** The built-in playbook sections, such as `swarm:`, that could replace imported tasks. Each maps to a host of such a task. */
  readonly sections = new Map<Section, string | undefined>()
  /** True if a stub step would block `runbook apply` on at least one host, regardless of the host's operating system. */
  isUnfinished = false
  /** Maps each step name to the position of the Ansible task that the step came from. */
  readonly origins = new Map<string, SourceLocation>()
  /** Maps the name of each group of steps to the Ansible role that the group came from. */
  readonly roles = new Map<string, string>()
  readonly #reportedDifferences = new Set<string>()
  readonly #takenNames = new Set<string>()

  add({ source, path }: SourceLocation, at: string, outcome: Outcome): void {
    const { file } = source
    this.entries.push({ line: source.lineOf(path), at, ...outcome, ...(file !== undefined && { file }) })
  }

  addTranslated(location: SourceLocation, title: string, playbookKey: string): void {
    this.add(location, title, reportCopied(playbookKey))
    this.count(location, true)
  }

  addUnneeded(
    location: SourceLocation,
    title: string,
    why = "the task's condition is never true on a Linux host",
  ): void {
    this.add(location, title, reportChanged(`no step is needed: ${why}`))
  }

  count(location: SourceLocation, isTranslated: boolean): void {
    const place = identifyLocation(location)
    this.tasks.set(place, isTranslated && (this.tasks.get(place) ?? true))
  }

  addDifference(location: SourceLocation, name: string, text: string, weight: Importance = 'detail'): void {
    if (this.#reportedDifferences.has(`${name}\n${text}`)) return
    this.#reportedDifferences.add(`${name}\n${text}`)
    if (weight !== 'none' && weight !== 'rare') this.differences.getOrInsert(text, []).push(name)
    this.add(location, name, reportWithWeight(weight, text))
  }

  /** Returns a unique step name, appending a number if necessary. */
  takeName(wanted: string): string {
    const name = /[\p{L}\p{N}]/u.test(wanted) ? hideUrlPasswords(wanted) : 'Step'
    for (let i = 1; ; i++) {
      const candidate = i === 1 ? name : `${name} (${i})`
      const key = candidate
        .toLowerCase()
        .replaceAll(/[^\p{L}\p{N}]+/gu, ' ')
        .trim()
      if (this.#takenNames.has(key)) continue
      this.#takenNames.add(key)
      return candidate
    }
  }

  /**
   * Creates a placeholder step for an Ansible task that cannot be converted.
   * The step has the tag `always`, so that selecting other tags does not skip it.
   */
  refuse(title: string, why: string, location: SourceLocation, when = 'true'): CustomStep {
    const name = this.takeName(title)
    const tags = [PLACEHOLDER_TAG, 'always']
    const step = { name, tags, ...(when !== 'true' && { when }), command: { argv: [...PLACEHOLDER_ARGV] } }
    if (when === 'true') this.isUnfinished = true
    this.placeholders.set(step, { why, original: getRedactedSourceText(location) })
    this.add(location, name, reportDropped(why))
    this.count(location, false)
    return step
  }
}
