import schema from '../../schemas/playbook.schema.json' with { type: 'json' }
import type { Path } from './placed.ts'

/** The subset of JSON Schema that runbook's schemas use. */
export interface SchemaNode {
  readonly $ref?: string
  readonly title?: string
  readonly type?: string
  readonly description?: string
  readonly examples?: readonly unknown[]
  readonly default?: unknown
  readonly const?: unknown
  readonly enum?: readonly unknown[]
  readonly pattern?: string
  readonly minLength?: number
  readonly minimum?: number
  readonly maximum?: number
  readonly maxProperties?: number
  readonly properties?: { readonly [key: string]: SchemaNode }
  readonly required?: readonly string[]
  readonly additionalProperties?: boolean | SchemaNode
  readonly items?: SchemaNode
  readonly oneOf?: readonly SchemaNode[]
  readonly $defs?: { readonly [name: string]: SchemaNode }
}

export const playbookSchema = schema as unknown as Schema

/** A root schema, including the definitions that `$ref` points to. */
export type Schema = SchemaNode & { readonly $defs: { readonly [name: string]: SchemaNode } }

export function resolveSchemaRef(
  node: SchemaNode | undefined,
  rootSchema: Schema = playbookSchema,
): SchemaNode | undefined {
  const name = node?.$ref?.replace('#/$defs/', '')
  return name === undefined ? node : rootSchema.$defs[name]
}

/** Returns the JSON schema of the value at a key path. */
export function findSchemaAt(
  path: Path,
  data: unknown,
  rootSchema: Schema = playbookSchema,
): SchemaNode | undefined {
  let node: SchemaNode | undefined = rootSchema
  let value = data
  for (const step of path) {
    node = resolveSchemaRef(findChildSchema(node, step), rootSchema)
    value = getPropertyIfObject(value, step)
    node = selectSchemaVariantByKind(node, value)
  }
  return node
}

/** Returns the schema of a list item or map entry. The result may be an unresolved `$ref`. */
export function findChildSchema(node: SchemaNode | undefined, key: string | number): SchemaNode | undefined {
  if (typeof key === 'number') return node?.items
  const { properties, additionalProperties: others } = node ?? {}
  return properties?.[key] ?? (typeof others === 'object' ? others : undefined)
}

export function listAllowedKindValues(section: SchemaNode | undefined): readonly string[] {
  return (section?.oneOf ?? []).flatMap(variant =>
    listAllowedValues(resolveSchemaRef(variant)?.properties?.['kind']),
  )
}

function selectSchemaVariantByKind(node: SchemaNode | undefined, value: unknown): SchemaNode | undefined {
  if (node?.oneOf === undefined) return node
  const kind = getPropertyIfObject(value, 'kind')
  return (
    node.oneOf
      .map(option => resolveSchemaRef(option))
      .find(variant => listAllowedValues(variant?.properties?.['kind']).includes(String(kind))) ?? node
  )
}

function listAllowedValues(node: SchemaNode | undefined): readonly string[] {
  return (node?.enum ?? (node?.const === undefined ? [] : [node.const])).map(String)
}

function getPropertyIfObject(value: unknown, key: string | number): unknown {
  return typeof value === 'object' && value !== null
    ? (value as Record<string | number, unknown>)[key]
    : undefined
}
