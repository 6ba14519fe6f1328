/** Decides which Ansible roles of a converted playbook get their own files, and which variables move into those files. */
import type { CustomStep } from '../../../playbook/generated/schema.gen.ts'
import { listAllSteps, STEP_LISTS } from '../task.ts'
import { type Converted, getTemplateSource, mapStepLists } from './converted.ts'
import { getName, listReferences, mapTexts } from '../references.ts'
import type { VariableOrigin } from '../variables.ts'

export interface RoleParts {
  readonly steps: readonly CustomStep[]
  /** Maps the name of each group of steps that gets its own file to the Ansible role that the group came from. */
  readonly roleOfGroup: ReadonlyMap<string, string>
}

/**
 * Determines which steps of each Ansible role can move into a separate file. There are two limits:
 * - A handler that is triggered from outside the role must stay in the playbook. It splits the role into two files.
 * - A role that is included in a loop gets no file, because its steps read the loop's item.
 */
export function divideRoles(steps: readonly CustomStep[], roles: ReadonlyMap<string, string>): RoleParts {
  const looped = listAllSteps(steps).filter(({ forEach }) => forEach !== undefined)
  const namesInLoops = new Set(listAllSteps(looped).map(({ name }) => name))
  const roleOfGroup = new Map<string, string>()
  const divide = (group: CustomStep): readonly CustomStep[] => {
    const { name = '' } = group
    const role = roles.get(name)
    if (role === undefined || namesInLoops.has(name)) return [group]
    const result: CustomStep[] = []
    let part: { steps: CustomStep[]; names: Set<string | undefined> } | undefined
    for (const step of group.steps ?? []) {
      const inner = listAllSteps([step])
      const isInside = (cause: string) =>
        part?.names.has(cause) === true || inner.some(one => one.name === cause)
      if (!inner.flatMap(({ onChange = [] }) => onChange).every(isInside)) {
        result.push(step)
        part = undefined
        continue
      }
      if (part === undefined) {
        part = { steps: [], names: new Set() }
        const partName = roleOfGroup.has(name)
          ? `${name}, from step ${(group.steps?.indexOf(step) ?? 0) + 1}`
          : name
        roleOfGroup.set(partName, role)
        result.push({ name: partName, steps: part.steps })
      }
      part.steps.push(step)
      for (const one of inner) part.names.add(one.name)
    }
    return result
  }
  return { steps: mapStepLists(steps, list => list.flatMap(divide)), roleOfGroup }
}

const RESULT_FOLDER = /\/var\/lib\/runbook\/results\/[^/]+\/(\w+)-\d+/g

/**
 * Renames the folders in which a role's steps save their output, so that they are named after the role and not the playbook.
 * The role's file can then be shared between playbooks.
 */
export function nameResultsAfterRoles(converted: Converted, roles: ReadonlyMap<string, string>): Converted {
  const [folders, counts] = [new Map<string, string>(), new Map<string, number>()]
  for (const group of listAllSteps(converted.steps)) {
    const role = roles.get(group.name ?? '')?.replaceAll(/\W/g, '-')
    for (const [folder, name] of role === undefined ? [] : JSON.stringify(group).matchAll(RESULT_FOLDER)) {
      if (folders.has(folder)) continue
      const stem = `/var/lib/runbook/results/role.${role}/${name}`
      counts.set(stem, (counts.get(stem) ?? 0) + 1)
      folders.set(folder, `${stem}-${counts.get(stem)}`)
    }
  }
  return mapTexts(converted, text => text.replaceAll(RESULT_FOLDER, folder => folders.get(folder) ?? folder))
}

/**
 * Lists the variables and facts that `values` depends on, directly or indirectly.
 * @param isFollowed return false to ignore the dependencies of a variable or fact
 */
export function listNeeded(
  values: unknown,
  { vars, facts }: Converted,
  isFollowed: (reference: string) => boolean = () => true,
): ReadonlySet<string> {
  const needed = new Set(listReferences(values))
  for (const reference of needed) {
    const definition = (reference.startsWith('vars.') ? vars : facts)[getName(reference)]
    if (isFollowed(reference)) for (const other of listReferences(definition)) needed.add(other)
  }
  return needed
}

/**
 * Collects the settings and templates of steps, so that they can be searched for variables.
 * @param isFile selects the groups to skip, because they move to separate files
 */
export function listOwnTexts(
  steps: readonly CustomStep[],
  templates: Converted['templates'],
  isFile: (step: CustomStep) => boolean = () => false,
): readonly unknown[] {
  return steps.flatMap(step => {
    if (isFile(step)) return []
    const { steps: _, rescue: __, always: ___, ...keys } = step
    const children = STEP_LISTS.flatMap(key => step[key] ?? [])
    return [keys, templates[getTemplateSource(step) ?? ''], ...listOwnTexts(children, templates, isFile)]
  })
}

/**
 * Lists the variables that must stay in the playbook, because moving them into role files would duplicate them.
 * Examples are play variables and variables that several roles read.
 * Built-in variables such as `ansible_os_family` may be duplicated, because nobody edits them.
 */
export function listSharedVariables(
  converted: Converted,
  { steps, roleOfGroup }: RoleParts,
  origins: ReadonlyMap<string, VariableOrigin>,
  inventories: unknown,
): ReadonlySet<string> {
  const { vars, facts, templates } = converted
  const isFile = ({ name = '' }: CustomStep): boolean => roleOfGroup.has(name)
  const files = Map.groupBy(listAllSteps(steps).filter(isFile), ({ name = '' }) => roleOfGroup.get(name))
  const neededByRole = [...files.values()].map(groups =>
    listNeeded(
      listOwnTexts(
        groups.flatMap(group => group.steps ?? []),
        templates,
        isFile,
      ),
      converted,
    ),
  )
  const isShared = (name: string): boolean =>
    vars[name] === null ||
    origins.get(name)?.kind === 'play' ||
    neededByRole.filter(needed => needed.has(`vars.${name}`)).length > 1
  const roots = Object.keys(vars).filter(name => isShared(name) && origins.get(name)?.kind !== 'builtin')
  const texts = [roots.map(name => `vars.${name}`), listOwnTexts(steps, templates, isFile), inventories]
  const listShared = (values: unknown) =>
    [...listNeeded(values, converted)].filter(one => one.startsWith('vars.'))
  const isInOneFile = ({ after }: Converted['facts'][string], name: string): boolean =>
    [...files.values()].flat().every(group => {
      const hasStep = listAllSteps([group]).some(step => step.name === after)
      return hasStep || !listReferences(group).includes(`facts.${name}`)
    })
  const passedFacts = Object.entries(facts).filter(([name, fact]) => fact.after && !isInOneFile(fact, name))
  const shared = listShared([texts, passedFacts])
  return new Set(shared.map(getName).filter(name => origins.get(name)?.kind !== 'builtin'))
}
