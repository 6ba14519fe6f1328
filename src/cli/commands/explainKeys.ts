import drillSchema from '../../../schemas/drill.schema.json' with { type: 'json' }
import { formatInlineYaml } from '../../playbook/inlineYaml.ts'
import { playbookSchema, resolveSchemaRef, type Schema, type SchemaNode } from '../../playbook/schemaAt.ts'
import { firstSentence } from '../../playbook/shape.ts'
import { IMPLIED_KEY_BY_SCHEMA } from '../../playbook/shortForms.ts'
import { describeSchemaType } from '../../playbook/typeWords.ts'
import { wrapText } from '../../views/layout.ts'

const SCHEMAS = { playbook: playbookSchema, drill: drillSchema as unknown as Schema }

/** A YAML key that is allowed in a playbook or drill file, as described by the JSON schema. */
interface Key {
  readonly name: string
  readonly node: SchemaNode
  readonly isRequired: boolean
  /** Set if this key is valid only next to a certain `kind:`. For example, `storage.url` requires `kind: nfs`. */
  readonly kind?: string
}

/** Renders the docs of a key such as 'ucp.managers', 'hosts.m1.site', 'file' (of a step) or 'drill.phases[0].fault'. */
export function renderKeyDocs(topic: string, width: number): readonly string[] {
  const words = topic.replaceAll(/\[\d*\]/g, '').split('.')
  // The user may abbreviate the key's path, such as 'file' for 'playbook.steps.file'. Try each possible prefix.
  for (const [file = '', ...path] of [
    words,
    ['playbook', ...words],
    ['playbook', 'steps', ...words],
    ['drill', ...words],
  ]) {
    if (file !== 'playbook' && file !== 'drill') continue
    const schema = SCHEMAS[file]
    const root: Key = { name: file, node: schema, isRequired: false }
    const keys = path.reduce((found, word) => found.flatMap(key => findKeysBelow(key, word, schema)), [root])
    const title = path.length === 0 ? `A ${file}` : `${path.join('.')}: a key of a ${file}`
    if (keys.length > 0) return keys.map(key => renderKey(title, key, schema, width))
  }
  return []
}

/** Lists the paths of the keys of playbooks and drills, down to the third level. */
export function listKeyPaths(): readonly string[] {
  const listBelow = (node: SchemaNode, schema: Schema, prefix: string, depth: number): readonly string[] =>
    listKeys(node, schema).flatMap(({ name, node: child }) => [
      prefix + name,
      ...(depth > 1 && prefix + name !== 'steps.steps'
        ? listBelow(child, schema, `${prefix}${name}.`, depth - 1)
        : []),
    ])
  const { playbook, drill } = SCHEMAS
  return [...new Set([...listBelow(playbook, playbook, '', 3), ...listBelow(drill, drill, 'drill.', 3)])]
}

function findKeysBelow({ node }: Key, word: string, schema: Schema): readonly Key[] {
  const keys = listKeys(node, schema).filter(({ name }) => name === word)
  const { additionalProperties: entry } = node
  // In a map with user-chosen keys, such as the host names under `hosts`, any word is a valid key.
  if (keys.length > 0 || typeof entry !== 'object') return keys
  return [{ name: word, node: resolveNode(entry, schema), isRequired: false }]
}

/** Lists the keys that a schema node allows, in any of its `oneOf` variants. For a collection, lists the keys of its entries. */
function listKeys(node: SchemaNode, schema: Schema): readonly Key[] {
  const entry = node.items ?? node.additionalProperties
  if (node.properties === undefined && typeof entry === 'object')
    return listKeys(resolveNode(entry, schema), schema)
  const directKeys = Object.entries(node.properties ?? {}).map(([name, child]) => ({
    name,
    node: resolveNode(child, schema),
    isRequired: node.required?.includes(name) === true,
  }))
  const ofVariants = (node.oneOf ?? []).flatMap(option => {
    const variant = resolveNode(option, schema)
    const kind = listValues(variant.properties?.['kind'] ?? {}).join(' or ')
    return listKeys(variant, schema).map(key => ({ ...key, ...(kind !== '' && { kind }) }))
  })
  return [...directKeys, ...ofVariants]
}

function resolveNode(node: SchemaNode, schema: Schema): SchemaNode {
  return { ...resolveSchemaRef(node, schema), ...node }
}

function listValues(node: SchemaNode): readonly string[] {
  return (node.enum ?? (node.const === undefined ? [] : [node.const])).map(formatInlineYaml)
}

/** Describes a key's type for the user. Many actions accept a string only if it is an expression that returns a map. */
function describeType(name: string, node: SchemaNode, schema: Schema): string {
  const type = [node.type ?? 'object'].flat().join()
  const action = `${name}Action`
  const isAction = node.properties !== undefined && node.properties === schema.$defs[action]?.properties
  if (isAction && type === 'object,string' && IMPLIED_KEY_BY_SCHEMA[action] === undefined)
    return 'a map, or one ${{ … }} that gives a map'
  return describeSchemaType(type)
}

function renderKey(
  title: string,
  { name, node, isRequired, kind }: Key,
  schema: Schema,
  width: number,
): string {
  const wrap = (text: string, indent = ''): string => wrapText(text, width, indent).join('\n')
  const values = listValues(node)
  const kinds = listKeys(node, schema).flatMap(key => (key.name === 'kind' ? listValues(key.node) : []))
  const value = [
    values.length > 0 ? values.join(', ') : describeType(name, node, schema),
    ...(kinds.length === 0 ? [] : [`its kind is one of ${kinds.join(', ')}`]),
    ...(isRequired ? ['required'] : []),
    ...(node.default === undefined ? [] : [`by default ${formatInlineYaml(node.default)}`]),
  ]
  const examples =
    node === schema
      ? []
      : (node.examples ?? []).map(example => wrap(`  ${name}: ${formatInlineYaml(example)}`, '    '))
  const keys = listKeys(node, schema).filter(key => key.name !== 'kind' || key.kind === undefined)
  const indent = Math.max(0, ...keys.map(key => key.name.length)) + 2
  const rows = keys.flatMap((key, i) => [
    ...(key.kind === keys[i - 1]?.kind ? [] : [`  with kind: ${key.kind ?? ''}`]),
    wrap(
      `  ${key.isRequired ? '*' : ' '} ${key.name.padEnd(indent)}${firstSentence(key.node.description ?? '')}`,
      ' '.repeat(indent + 4),
    ),
  ])
  return `${[
    `${title}${kind === undefined ? '' : `, with kind: ${kind}`}`,
    ...(node.description === undefined ? [] : [wrap(node.description)]),
    wrap(`Value: ${value.join('; ')}.`),
    ...(examples.length === 0 ? [] : [['Examples', ...examples].join('\n')]),
    ...(rows.length === 0 ? [] : [['Keys (* required)', ...rows].join('\n')]),
  ].join('\n\n')}\n`
}
