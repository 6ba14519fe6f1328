/** Moves each role of a converted playbook into a step file, with its defaults, facts and templates. */
import { basename, posix } from 'node:path'
import { mapValues } from '../../../plan/collections.ts'
import { PLACEHOLDER_TAG } from '../../../plan/placeholder.ts'
import type { Json } from '../../../plan/step.ts'
import type { CustomStep } from '../../../playbook/generated/schema.gen.ts'
import { FILE_NAME_SEPARATOR } from '../../../steps/entries.ts'
import { hasExpression } from '../../../steps/language/variables.ts'
import { listAllSteps, omitUndefined } from '../task.ts'
import { areEqual, type Converted, getTemplateSource, mapSteps } from './converted.ts'
import {
  divideRoles,
  listNeeded,
  listOwnTexts,
  listSharedVariables,
  nameResultsAfterRoles,
} from './roleParts.ts'
import { getName, renameReferences } from '../references.ts'
import type { RoleKnowledge } from '../variables.ts'

const ROLES_FOLDER = 'roles'

/** The contents of one generated file: either a playbook, or a reusable file of steps that was made from an Ansible role. */
export interface StepsDocument extends Omit<Converted, 'templates'> {
  /** Maps each step name in this file to the name that the step had before the playbook was split into files. */
  readonly formerNames: ReadonlyMap<string, string>
}

/**
 * Collects the role files and templates of all converted playbooks. Identical files are stored once.
 * If two different files have the same name, the second file gets a number.
 */
export class SharedFiles {
  readonly templates = new Map<string, string>()
  /** The generated role files, keyed by path. Several playbooks may share a file. `source` tells which of them added it first. */
  readonly stepFiles = new Map<string, StepsDocument & { readonly source: number }>()
  source = 0

  addTemplate(wanted: string, text: string): string {
    const path = findFreePath(wanted, '.liquid', one => (this.templates.get(one) ?? text) === text)
    this.templates.set(path, text)
    return path
  }

  /**
   * Adds a role's file and returns its path. An equivalent existing file is reused.
   * Files count as equivalent even if one has extra defaults, because two uses of a role may need different defaults.
   */
  addStepFile(role: string, file: StepsDocument): string {
    const fits = (other: StepsDocument | undefined): boolean =>
      other === undefined ||
      (areEqual([
        [other.steps, other.facts],
        [file.steps, file.facts],
      ]) &&
        Object.entries(file.vars).every(([name, value]) =>
          areEqual([other.vars[name] ?? value, value ?? other.vars[name]]),
        ))
    const path = findFreePath(`${ROLES_FOLDER}/${role}.steps.yml`, '.steps.yml', one =>
      fits(this.stepFiles.get(one)),
    )
    const known = this.stepFiles.get(path) ?? { ...file, source: this.source }
    const vars = mapValues(
      { ...known.vars, ...file.vars },
      (value, name) => value ?? known.vars[name] ?? null,
    )
    this.stepFiles.set(path, { ...known, vars })
    return path
  }
}

function findFreePath(wanted: string, ending: string, isFree: (path: string) => boolean): string {
  for (let i = 1; ; i++) {
    const path = i === 1 ? wanted : `${wanted.slice(0, -ending.length)}-${i}${ending}`
    if (isFree(path)) return path
  }
}

/**
 * Moves the steps of each Ansible role into a file in `files`, and returns what remains of the playbook.
 * @param inventories the contents of the inventories. Playbook variables that they refer to are kept in the playbook.
 */
export function extractRoles(
  playbook: Converted,
  knowledge: RoleKnowledge,
  inventories: unknown,
  files: SharedFiles,
): StepsDocument {
  const { origins } = knowledge
  const converted = nameResultsAfterRoles(playbook, knowledge.roles)
  const parts = divideRoles(converted.steps, knowledge.roles)
  const shared = listSharedVariables(converted, parts, origins, inventories)
  const isFile = ({ name = '' }: CustomStep): boolean => parts.roleOfGroup.has(name)
  const allFiles = listAllSteps(parts.steps).filter(isFile)
  const nesting = allFiles.filter(group => listAllSteps(group.steps ?? []).some(isFile))
  const nestedNames = new Set(listAllSteps(nesting).map(({ name }) => name))
  /** The variables that role files inherit from the playbook. */
  const inherited = new Set<string>()
  /** Maps old step names to new step names, separately for each step that calls a role file. */
  const namesInFile = new Map<string, ReadonlyMap<string, string>>()

  /** Prepares steps for the file that they are written to: renames steps and variables, and makes paths relative to that file. */
  const localize = (
    steps: readonly CustomStep[],
    role: string | undefined,
    renamed: ReadonlyMap<string, string>,
  ) => {
    const ownNames = shortenNames(steps, role !== undefined)
    const names = new Map(ownNames)
    for (const [former, name] of ownNames)
      for (const [inner, innerName] of namesInFile.get(former) ?? [])
        names.set(inner, name + FILE_NAME_SEPARATOR + innerName)
    const rename = (name: string): string => names.get(name) ?? name
    const relocate = (path: string): string =>
      role === undefined ? path : posix.relative(ROLES_FOLDER, path)
    const moveTemplate = (path: string): string => {
      const folder = role === undefined ? 'templates' : `${ROLES_FOLDER}/${role}/templates`
      const name = basename(knowledge.templateNames.get(path) ?? path)
      return relocate(
        files.addTemplate(`${folder}/${name}`, renameReferences(converted.templates[path] ?? '', renamed)),
      )
    }
    const localSteps = mapSteps(renameReferences(steps, renamed), step => {
      const { name = '', onChange, uses, file, template } = step
      const source = getTemplateSource(step)
      return {
        ...step,
        name: rename(name),
        ...(onChange && { onChange: onChange.map(rename) }),
        ...(typeof uses === 'string' && { uses: relocate(uses) }),
        ...(typeof file === 'object' && file.source && { file: { ...file, source: relocate(file.source) } }),
        ...(typeof template === 'object' &&
          source && { template: { ...template, source: moveTemplate(source) } }),
      }
    })
    const selectFacts = (references: Iterable<string>): Converted['facts'] => {
      const facts = pickDefinitions(converted.facts, 'facts', references)
      return mapValues(renameReferences(facts, renamed), fact => ({
        ...fact,
        ...(fact.after !== undefined && { after: rename(fact.after) }),
      }))
    }
    const formerNames = new Map([...ownNames].map(([former, name]) => [name, former]))
    return { steps: localSteps, names, formerNames, selectFacts }
  }

  const extract = (group: CustomStep): CustomStep => {
    const { name = '' } = group
    const ansibleName = parts.roleOfGroup.get(name)
    if (ansibleName === undefined) return group
    const role = basename(ansibleName).replaceAll(/[^\w.-]/g, '-')
    const { steps, tags } = liftCommonTags(group.steps ?? [])
    const stepNames = new Set(
      listAllSteps(steps).flatMap(step => [step.name, ...(namesInFile.get(step.name ?? '')?.keys() ?? [])]),
    )
    const isLocal = (reference: string): boolean => {
      const key = getName(reference)
      if (reference.startsWith('vars.')) return !shared.has(key) && converted.vars[key] !== undefined
      const { after } = converted.facts[key] ?? {}
      return after === undefined || stepNames.has(after)
    }
    const needed = listNeeded(listOwnTexts(steps, converted.templates), converted, isLocal)
    const renamed = new Map<string, string>()
    const [vars, passed] = [new Map<string, Json>(), new Map<string, Json>()]
    const defaults = knowledge.overriddenDefaults.get(ansibleName) ?? {}
    for (const reference of needed) {
      const key = getName(reference)
      if (reference.startsWith('facts.')) {
        if (isLocal(reference)) continue
        const parameter = needed.has(`vars.${key}`) ? `${key}_result` : key
        renamed.set(reference, `vars.${parameter}`)
        vars.set(parameter, null)
        passed.set(parameter, `\${{ ${reference} }}`)
        continue
      }
      const value = converted.vars[key] ?? null
      const { base = key, kind } = origins.get(key) ?? {}
      // Try to rename a numbered variable such as `port_2` back to `port`.
      // That is unsafe in nested roles, because the inner role would inherit a different `port` from the outer role.
      const mayHaveBaseName =
        !nestedNames.has(name) && !vars.has(base) && (base === key || !needed.has(`vars.${base}`))
      const isPassed = kind === 'parameter' && isLocal(reference) && !hasExpression(value) && value !== null
      const isOwnDefault = kind === 'default' && isLocal(reference) && !shared.has(base)
      const parameter = mayHaveBaseName && (isPassed || isOwnDefault) ? base : key
      renamed.set(reference, `vars.${parameter}`)
      if (isPassed && mayHaveBaseName) passed.set(parameter, value)
      else if (!isLocal(reference)) inherited.add(reference)
      const hasOwnValue = isLocal(reference) && !passed.has(parameter)
      vars.set(
        parameter,
        hasOwnValue ? value : shared.has(key) && value !== null ? null : (defaults[parameter] ?? null),
      )
    }
    const { names, selectFacts, ...local } = localize(steps, role, renamed)
    namesInFile.set(name, names)
    const uses = files.addStepFile(role, {
      ...local,
      vars: renameReferences(Object.fromEntries(vars), renamed),
      facts: selectFacts([...needed].filter(isLocal)),
    })
    const values = passed.size > 0 ? (Object.fromEntries(passed) as CustomStep['with']) : undefined
    return { name, uses, inherit: true, ...omitUndefined({ with: values, tags }) }
  }

  const steps = mapSteps(parts.steps, extract)
  const texts = [listOwnTexts(steps, converted.templates), [...inherited], inventories]
  const needed = listNeeded(texts, converted)
  const { names: _, selectFacts, ...local } = localize(steps, undefined, new Map())
  return { ...local, vars: pickDefinitions(converted.vars, 'vars', needed), facts: selectFacts(needed) }
}

function pickDefinitions<T>(
  all: { readonly [name: string]: T },
  section: string,
  references: Iterable<string>,
) {
  const wanted = new Set(references)
  return Object.fromEntries(Object.entries(all).filter(([name]) => wanted.has(`${section}.${name}`)))
}

/**
 * Renumbers the step names of a role file. Suffixes such as "(2)" were added to make names unique across the whole playbook, but
 * a name has to be unique only within its own file. Returns a map from old to new names.
 */
function shortenNames(steps: readonly CustomStep[], isStepFile: boolean): ReadonlyMap<string, string> {
  const taken = new Set<string>()
  const toKey = (name: string): string =>
    name
      .toLowerCase()
      .replaceAll(/[^\p{L}\p{N}]+/gu, ' ')
      .trim()
  const shorten = ({ name = '' }: CustomStep): readonly [string, string] => {
    if (!isStepFile) return [name, name]
    const [, stem = name, label = ''] = /^(.*?)(?: \(\d+\))?( \$\{\{.*)?$/s.exec(name) ?? []
    for (let i = 1; ; i++) {
      const candidate = i === 1 ? stem : `${stem} (${i})`
      if (taken.has(toKey(candidate))) continue
      taken.add(toKey(candidate))
      return [name, candidate + label]
    }
  }
  return new Map(listAllSteps(steps).map(shorten))
}

/**
 * Removes the tags that all steps of a role share, and returns them. The caller sets them once, on the step that calls the role.
 */
function liftCommonTags(steps: readonly CustomStep[]): { steps: readonly CustomStep[]; tags?: string[] } {
  const listTags = ({ tags = [] }: CustomStep): readonly string[] => [tags].flat()
  const leaves = listAllSteps(steps).filter(step => step.steps === undefined)
  const isPlaceholder = (step: CustomStep): boolean => listTags(step).includes(PLACEHOLDER_TAG)
  const [first, ...others] = leaves.filter(step => !isPlaceholder(step))
  const common = listTags(first ?? {}).filter(tag => others.every(step => listTags(step).includes(tag)))
  if (common.length === 0) return { steps }
  const withoutCommon = (step: CustomStep): CustomStep => {
    const { tags: _, ...rest } = step
    const own = listTags(step).filter(tag => isPlaceholder(step) || !common.includes(tag))
    return own.length === 0 ? rest : { ...step, tags: own }
  }
  return { steps: mapSteps(steps, withoutCommon), tags: common }
}
