import { isObject } from '../../plan/check.ts'
import type { Json } from '../../plan/step.ts'
import type { Path } from '../../playbook/placed.ts'
import type { ParseError } from '../leaves.ts'
import {
  emptyInventory,
  expandHostRanges,
  getOrCreateGroup,
  getOrCreateHost,
  type Inventory,
  type InventoryValues,
} from './inventory.ts'
import { asMap } from './variables.ts'
import { type ParsedYaml, parseAnsibleYaml } from './yamlValues.ts'

/** Parses an Ansible inventory in YAML form, or the JSON output of `ansible-inventory --list`. */
export function readYamlInventory(text: string): Inventory | ParseError {
  const yaml = parseAnsibleYaml(text)
  if ('message' in yaml) return yaml
  const inventory = emptyInventory()
  const error = isObject(yaml.value)
    ? readGroups(yaml.value, [], inventory, yaml)
    : 'the inventory defines no groups'
  return typeof error === 'string' ? { line: 1, message: error } : (error ?? inventory)
}

function readGroups(
  groups: Json,
  parentPath: Path,
  inventory: Inventory,
  yaml: ParsedYaml,
): ParseError | undefined {
  for (const [name, group] of listEntries(groups)) {
    const path = [...parentPath, name]
    if (name === '_meta' && parentPath.length === 0) {
      for (const [host, vars] of listEntries(asMap(group)['hostvars']))
        addVariables(getOrCreateHost(inventory, host), vars, [...path, 'hostvars', host], yaml)
      continue
    }
    const { hosts, children, vars } = getOrCreateGroup(inventory, name)
    const { hosts: memberHosts, children: childGroups, vars: values, ...others } = asMap(group)
    const unknownKey = Object.keys(others)[0] ?? (group === null || isObject(group) ? undefined : name)
    if (unknownKey !== undefined)
      return {
        line: yaml.lineOf(path),
        message: `group '${name}' may only contain hosts, children and vars, not '${unknownKey}'`,
      }
    addVariables(vars, values, [...path, 'vars'], yaml)
    for (const [pattern, settings] of listEntries(memberHosts))
      for (const host of expandHostRanges(pattern) ?? [pattern]) {
        hosts.add(host)
        addVariables(getOrCreateHost(inventory, host), settings, [...path, 'hosts', pattern], yaml)
      }
    for (const [child] of listEntries(childGroups)) children.add(child)
    const error = readGroups(childGroups ?? null, [...path, 'children'], inventory, yaml)
    if (error !== undefined) return error
  }
  return undefined
}

/** Returns the entries of a map. A list is treated as names with null values. */
function listEntries(value: Json | undefined): readonly (readonly [string, Json])[] {
  if (Array.isArray(value)) return value.map(name => [String(name), null])
  return isObject(value) ? Object.entries(value) : []
}

function addVariables(target: InventoryValues, values: Json | undefined, path: Path, yaml: ParsedYaml): void {
  for (const [name, value] of listEntries(values))
    target.set(name, { value, line: yaml.lineOf([...path, name]) })
}
