/**
 * Lets one generated playbook serve several inventories.
 * The playbook is first converted once per inventory. If the results differ only in variable values and host lists, these
 * differences move into the inventory files.
 */
import type { Json } from '../../../plan/step.ts'
import type { CustomStep } from '../../../playbook/generated/schema.gen.ts'
import type { VariableMap } from '../samples.ts'
import { listAllSteps } from '../task.ts'
import { areEqual, type Converted, mapSteps } from './converted.ts'
import { getName, listReferences, renameReferences } from '../references.ts'

export interface ConvertedForInventory extends Converted {
  /** The variables that the inventory sets for all of its hosts, or for some. */
  readonly inventoryNames: ReadonlySet<string>
}

/** Variables that the import adds to the generated inventories. Maps each name to a list with one value per inventory. */
export type InventoryAdditions = Map<string, readonly (Json | undefined)[]>

/**
 * Adds a variable to the generated inventories and returns its name, which gets a number if `wanted` is taken.
 * If another playbook has already added the variable with the same values, that variable is reused.
 */
function addVariable(
  additions: InventoryAdditions,
  wanted: string,
  values: readonly (Json | undefined)[],
): string {
  for (let i = 1; ; i++) {
    const name = i === 1 ? wanted : `${wanted}_${i}`
    // Share a variable between playbooks only if it refers to nothing else, because names can differ in meaning between playbooks.
    const isShared = areEqual([additions.get(name), values]) && listReferences(values).length === 0
    if (additions.has(name) && !isShared) continue
    additions.set(name, values)
    return name
  }
}

const listDefinitions = (conversions: readonly Converted[], name: string): readonly Json[] =>
  conversions.map(({ vars }) => vars[name]).filter(value => value !== undefined)

/**
 * Moves the variables that differ between inventories from the playbook into the inventory files.
 * Two kinds stay in the playbook: variables that refer to facts, and defaults for inventory variables.
 */
export function moveDifferingVariables(
  conversions: readonly ConvertedForInventory[],
  additions: InventoryAdditions,
): readonly Converted[] {
  const renamed = new Map<string, string>()
  for (const name of new Set(conversions.flatMap(({ vars }) => Object.keys(vars)))) {
    const definitions = listDefinitions(conversions, name)
    const readsFacts = listReferences(definitions).some(reference => reference.startsWith('facts.'))
    const mayMove =
      !readsFacts && !definitions.includes(null) && !conversions.some(one => one.inventoryNames.has(name))
    if (areEqual(definitions) || !mayMove) continue
    const values = conversions.map(({ vars }) => vars[name])
    renamed.set(`vars.${name}`, `vars.${addVariable(additions, `inventory_${name}`, values)}`)
  }
  for (const name of renamed.values().map(getName))
    additions.set(name, renameReferences(additions.get(name) ?? [], renamed))
  return conversions.map(({ steps, vars, facts, templates }) => {
    const remaining = Object.entries(vars).filter(([name]) => !renamed.has(`vars.${name}`))
    return renameReferences({ steps, vars: Object.fromEntries(remaining), facts, templates }, renamed)
  })
}

/**
 * Merges the per-inventory conversions of a playbook into a single playbook. If they cannot be merged, returns a description of
 * the first difference, such as "the step 'Install nginx'".
 * @param allHosts the host names of each inventory
 */
export function unifyConversions(
  conversions: readonly Converted[],
  additions: InventoryAdditions,
  allHosts: readonly (readonly string[])[],
): Converted | { readonly difference: string } {
  const [first] = conversions
  const difference = findDifference(conversions)
  if (difference !== undefined || first === undefined) return { difference: difference ?? '' }
  const hostsByStep = conversions.map(
    ({ steps }) => new Map(listAllSteps(steps).map(step => [step.name, step.hosts])),
  )
  const steps = mapSteps(first.steps, step => {
    const lists = hostsByStep.map(hosts => hosts.get(step.name))
    if (areEqual(lists)) return step
    const values = lists.map(
      (list, i) => list ?? findHostsOfGroup(conversions[i]?.steps ?? [], step) ?? allHosts[i],
    )
    const words = (step.name ?? '').toLowerCase().match(/[a-z0-9]+/g) ?? []
    const name = addVariable(additions, ['hosts', 'of', ...words.slice(0, 4)].join('_'), values)
    return { ...step, hosts: [`\${{ vars.${name} }}`] }
  })
  return { ...first, steps, vars: Object.assign({}, ...conversions.map(({ vars }) => vars)) as VariableMap }
}

/** Returns the `hosts` list that a step inherits from the innermost enclosing group with such a list. */
function findHostsOfGroup(steps: readonly CustomStep[], { name }: CustomStep): CustomStep['hosts'] {
  const isAround = (group: CustomStep): boolean => listAllSteps([group]).some(step => step.name === name)
  return listAllSteps(steps).findLast(group => group.hosts && isAround(group))?.hosts
}

function findDifference(conversions: readonly Converted[]): string | undefined {
  const describe = ({ steps, rescue, always, hosts, ...keys }: CustomStep) => ({
    ...keys,
    sizes: [steps, rescue, always].map(list => list?.length ?? 0),
  })
  const listParts = ({ steps, facts, templates }: Converted): readonly (readonly [string, unknown])[] => [
    ...listAllSteps(steps).map(step => [`the step '${step.name}'`, describe(step)] as const),
    ...Object.entries(templates).map(([path, text]) => [`the template ${path}`, text] as const),
    ...Object.entries(facts).map(([name, fact]) => [`the fact '${name}'`, fact] as const),
  ]
  const parts = conversions.map(listParts)
  const [longest = []] = parts.toSorted((a, b) => b.length - a.length)
  const names = conversions.flatMap(({ vars }) => Object.keys(vars))
  const variable = names.find(name => !areEqual(listDefinitions(conversions, name)))
  const part = longest.find((_, i) => !areEqual(parts.map(list => list[i])))?.[0]
  return part ?? (variable && `the variable '${variable}'`)
}

export function selectAdditions(additions: InventoryAdditions, inventoryIndex: number): VariableMap {
  const entries = [...additions].map(([name, values]) => [name, values[inventoryIndex]] as const)
  return Object.fromEntries(entries.filter(([, value]) => value !== undefined)) as VariableMap
}
