import { exits } from '../../adapters/terminal/exit.ts'
import type { Io } from '../../adapters/terminal/io.ts'
import { readShippedFile } from '../../adapters/terminal/package.ts'
import { isObject } from '../../plan/check.ts'
import { mapValues } from '../../plan/collections.ts'

export function schema({ what }: { readonly what: string }, io: Io): number {
  io.out(what === 'partial' ? formatPartialSchema(readSchema('playbook')) : readSchema(what))
  return exits.ok
}

/**
 * Returns a self-contained JSON schema. The inventory schema refers to the playbook schema, so we embed the playbook schema in
 * it.
 */
export function readSchema(name: string): string {
  const text = readShippedFile(`schemas/${name}.schema.json`).toString()
  if (name !== 'inventory') return text
  const playbook: unknown = JSON.parse(readSchema('playbook'))
  return `${JSON.stringify({ ...(JSON.parse(text) as object), $defs: { playbook } }, undefined, 2)}\n`
}

/**
 * Derives the JSON schema for a partial playbook, which extends another playbook or is extended by one. No key is required,
 * because the other file may supply it. Values may be `null`, which removes an inherited key.
 */
function formatPartialSchema(playbookSchema: string): string {
  const loosen = (key: string, value: unknown): unknown => {
    if (key === 'required' ? Array.isArray(value) : key === 'dependentRequired') return undefined
    if (key === '$id') return 'partial.schema.json'
    if (!isObject(value)) return value
    const { oneOf, discriminator: _, ...others } = value
    const { properties, additionalProperties } = others
    return {
      ...others,
      ...(oneOf !== undefined && { anyOf: oneOf }),
      ...(isObject(properties) && { properties: mapValues(properties, allowNull) }),
      ...(isObject(additionalProperties) && { additionalProperties: allowNull(additionalProperties) }),
    }
  }
  return `${JSON.stringify(JSON.parse(playbookSchema, loosen), undefined, 2)}\n`
}

const allowNull = (node: unknown): object => ({ anyOf: [node, { type: 'null' }] })
