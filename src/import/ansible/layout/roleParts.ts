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
 * Determines which parts of each Ansible role can move into a file of their own.
 * A step in such a file cannot be triggered by a step outside the file. That happens when a role flushes a handler that was
 * notified elsewhere. Such a handler stays in the calling playbook, and splits the role into two files.
 * A role that is included in a loop gets no file, because its steps read the loop's item.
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
 * Steps save command output in folders that are named after the playbook. For the steps of a role, this names the folders after
 * the role instead, so that the role's file is identical for every playbook that uses it.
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
 * Lists the variables and facts that `values` refers to, directly or through the definitions of other variables and facts.
 * @param isFollowed selects the references whose definitions are searched too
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
 * Collects everything in which the steps can refer to a variable: their settings and the contents of their templates.
 * Skips the groups for which `isFile` returns true, since these move to files of their own.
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
 * Lists the variables that stay in the playbook instead of moving into a role's file, so that each has a single definition. These
 * are the play variables, and the variables that are read by several roles, by a handler or by the inventory.
 * Ansible's built-in variables, such as `ansible_os_family`, are repeated in each file instead, because nobody edits them.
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
