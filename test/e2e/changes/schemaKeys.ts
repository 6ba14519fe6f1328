import { resolveSchemaRef, playbookSchema, type SchemaNode } from '../../../src/playbook/schemaAt.ts'

/** Every key that has a value, with what the schema says of it and of the sections that it stands in. */
function* keysOf(node: SchemaNode | undefined, way = '', told = ''): Generator<readonly [string, string]> {
  const own = resolveSchemaRef(node)
  // What is in a group has the keys of every step.
  if (/^steps\[\]\.(steps|rescue|always)$/.test(way)) {
    yield [way, told]
    return
  }
  const text = [told, node?.description, own?.description].join(' ')
  for (const variant of own?.oneOf ?? []) {
    const kind = resolveSchemaRef(variant)?.properties?.['kind']
    yield* keysOf(variant, `${way}(${(kind?.enum ?? [kind?.const]).join('|')})`, text)
  }
  for (const [key, child] of Object.entries(own?.properties ?? {}))
    yield* keysOf(child, way === '' ? key : `${way}.${key}`, text)
  const each = typeof own?.additionalProperties === 'object' ? own.additionalProperties : undefined
  if (each) yield* keysOf(each, `${way}.*`, text)
  const isList = resolveSchemaRef(own?.items)?.properties !== undefined
  if (isList) yield* keysOf(own?.items, `${way}[]`, text)
  if (!own?.oneOf && !own?.properties && !each && !isList) yield [way, text]
}

export const schemaKeys = new Map(keysOf(playbookSchema))
