import { type LocatedNode, mapMembers, withItems } from './placed.ts'
import { findChildSchema, playbookSchema, resolveSchemaRef, type SchemaNode } from './schemaAt.ts'

/**
 * Some maps can be abbreviated to a single value: `m1: 192.0.2.11` is short for `m1: { address: 192.0.2.11 }`. For each schema
 * definition that allows this, gives the key that the value belongs to.
 */
export const IMPLIED_KEY_BY_SCHEMA: { readonly [definition: string]: string } = {
  host: 'address',
  replica: 'host',
  frontend: 'name',
  dtrFrontend: 'name',
  packageAction: 'names',
  serviceAction: 'name',
  userAction: 'name',
  groupAction: 'name',
  commandAction: 'shell',
  commandLine: 'shell',
  look: 'shell',
  validateCommand: 'shell',
  pauseAction: 'message',
  manualAction: 'prompt',
  showAction: 'message',
  assertAction: 'that',
  'step.register': 'name',
  serviceClient: 'read',
}

/** Lists that may be abbreviated to a single item, as in `hosts: web`. Each entry is 'SCHEMA_DEFINITION.KEY'. */
export const LISTS_ALLOWING_BARE_ITEM = [
  ...['host.roles', 'step.hosts', 'step.onChange', 'packageAction.names'],
  ...['ownService.hosts', 'ownService.unit', 'ownService.packages'],
]

/** Matches a value that is one whole `${{ … }}` expression. An action with such a value gets its settings at plan time. */
export const WHOLE_EXPRESSION = /^\$\{\{[^]*\}\}$/

/**
 * Matches Ansible's `name=nginx state=present` syntax. It must not be taken for our shorthand, because as a package it would mean
 * version 'nginx' of a package called 'name'.
 */
const ANSIBLE_ARGUMENTS = /(?:^|\s)(?:name|pkg|state)=/

/**
 * Expands all shorthand syntax, such as `package: nginx`, so that later code needs to handle only the long form. Source positions
 * are preserved.
 */
export function expandShortForms(
  written: LocatedNode,
  schema: SchemaNode = playbookSchema,
  place = '',
): LocatedNode {
  const name = schema.$ref?.replace('#/$defs/', '') ?? place
  const resolvedSchema = resolveSchemaRef(schema)
  const { items, oneOf } = resolvedSchema ?? {}
  if (oneOf !== undefined) return oneOf.reduce((node, variant) => expandShortForms(node, variant), written)
  const node = wrapShorthandInListOrMap(written, name)
  if (node.items !== undefined && items !== undefined) {
    const expanded = node.items.map(item => expandShortForms(item, items))
    return withItems(node, expanded)
  }
  if (node.members === undefined) return node
  return mapMembers(node, (member, key) => {
    const memberSchema = findChildSchema(resolvedSchema, key)
    return memberSchema ? expandShortForms(member, memberSchema, `${name}.${key}`) : member
  })
}

function wrapShorthandInListOrMap(node: LocatedNode, schemaName: string): LocatedNode {
  const { value, range } = node
  if (takesList(schemaName))
    return typeof value === 'string' ? { range, value: [value], items: [node] } : node
  const mainKey = IMPLIED_KEY_BY_SCHEMA[schemaName]
  if (mainKey === undefined || !isValueForMainKey(value, schemaName, mainKey)) return node
  return { range, value: { [mainKey]: value }, members: new Map([[mainKey, { key: range, node }]]) }
}

function isValueForMainKey(yamlValue: unknown, schemaName: string, mainKey: string): boolean {
  if (Array.isArray(yamlValue)) return takesList(`${schemaName}.${mainKey}`)
  if (typeof yamlValue !== 'string') return false
  const isComputedAction =
    /(?<!^show|^assert|^manual)Action$/.test(schemaName) && WHOLE_EXPRESSION.test(yamlValue)
  const isAnsibleKeyValueSyntax = ['name', 'names'].includes(mainKey) && ANSIBLE_ARGUMENTS.test(yamlValue)
  return !isComputedAction && !isAnsibleKeyValueSyntax
}

const takesList = (schemaKey: string): boolean => LISTS_ALLOWING_BARE_ITEM.includes(schemaKey)
