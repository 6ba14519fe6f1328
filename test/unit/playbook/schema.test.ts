import { build } from 'esbuild'
import { readFileSync } from 'node:fs'
import { fileURLToPath } from 'node:url'
import { describe, expect, it } from 'vitest'
import { generate } from '../../../scripts/schemas.ts'
import { resolveSchemaRef, playbookSchema, type SchemaNode } from '../../../src/playbook/schemaAt.ts'
import validate from '../../../src/playbook/generated/validate.gen.js'

/** Every schema below a node with the way to it, variants and items included. */
function* within(node: SchemaNode, way = ''): Generator<readonly [string, SchemaNode]> {
  yield [way, node]
  for (const [key, child] of Object.entries(node.properties ?? {})) yield* within(child, `${way}/${key}`)
  if (typeof node.additionalProperties === 'object') yield* within(node.additionalProperties, `${way}/*`)
  if (node.items !== undefined) yield* within(node.items, `${way}/[]`)
  for (const [name, child] of Object.entries(node.$defs ?? {})) yield* within(child, `#${name}`)
}
const all = [...within(playbookSchema)]

describe('the schema of playbooks', () => {
  it('is what types and validator were made from: run `npm run generate` when this fails', async () => {
    for (const [path, text] of Object.entries(await generate())) {
      expect(
        readFileSync(new URL(`../../../${path}`, import.meta.url), 'utf8') === text,
        `${path} is stale`,
      ).toBe(true)
    }
  })

  it('adds to the list of errors and never copies it, which takes time by the square of what is wrong', () => {
    const made = readFileSync(
      new URL('../../../src/playbook/generated/validate.gen.js', import.meta.url),
      'utf8',
    )
    expect(made).not.toContain('.concat(')
    const steps = Array.from({ length: 3000 }, () => ({ naem: 1 }))
    expect(validate({ runbook: 1, name: 'x', hosts: { a: { address: '198.51.100.1' } }, steps })).toBe(false)
    expect(validate.errors?.filter(one => one.keyword === 'additionalProperties')).toHaveLength(3000)
  })

  it('says of every property what it is, with an example that it accepts', () => {
    expect(all.length).toBeGreaterThan(100)
    for (const [way, node] of all) {
      const { description, examples } = resolveSchemaRef(node) ?? {}
      expect(description, way).toMatch(/\S.*[.)]$/s)
      expect(examples?.length, way).toBeGreaterThan(0)
    }
  })

  it('keeps the house style that the type generator and the editors understand', () => {
    const text = JSON.stringify(playbookSchema)
    for (const word of ['unevaluatedProperties', 'allOf', 'anyOf', 'prefixItems'])
      expect(text).not.toContain(`"${word}"`)
    for (const [name, node] of Object.entries(playbookSchema.$defs)) {
      expect(node.title, name).toMatch(/^[A-Z]\w+$/)
      // What is open says of each entry what it is.
      expect(node.oneOf !== undefined || node.additionalProperties !== undefined, name).toBe(true)
    }
    expect(new Set(Object.values(playbookSchema.$defs).map(({ title }) => title)).size).toBe(
      Object.keys(playbookSchema.$defs).length,
    )
  })

  it('lets one expression give all keys of an action, but for files beside the playbook', () => {
    const actions = Object.entries(playbookSchema.$defs['step']?.properties ?? {}).filter(
      ([, one]) => one.$ref,
    )
    const whole = actions.filter(([, one]) => [resolveSchemaRef(one)?.type].flat().includes('string'))
    expect(actions.filter(one => !whole.includes(one)).map(([name]) => name)).toEqual([
      'template',
      'packageSource',
    ])
  })

  it('has examples that are valid where they stand', () => {
    const hosts = { m1: { address: 'a' } }
    const skeleton = { runbook: 1, name: 'a', hosts, docker: { version: '19.03' }, bundle: 'bundle' }
    for (const [section, node] of Object.entries(playbookSchema.properties ?? {})) {
      for (const example of resolveSchemaRef(node)?.examples ?? []) {
        expect(
          validate({ ...skeleton, [section]: example }),
          `${section}: ${JSON.stringify(validate.errors)}`,
        ).toBe(true)
      }
    }
    for (const name of Object.keys(playbookSchema.$defs).filter(one => one.endsWith('Storage'))) {
      const [example] = playbookSchema.$defs[name]?.examples ?? []
      expect(validate({ ...skeleton, storage: example }), `${name}: ${JSON.stringify(validate.errors)}`).toBe(
        true,
      )
    }
    for (const [way, node] of all) {
      // A pattern is for texts, in place of which a map may stand.
      const texts = (node.examples ?? []).filter(example => typeof example !== 'object')
      for (const example of node.pattern === undefined || /\/(atOnce|mayFail|needs)$/.test(way)
        ? []
        : texts) {
        expect(String(example), way).toMatch(new RegExp(node.pattern ?? ''))
      }
      for (const example of node.enum === undefined ? [] : (node.examples ?? []))
        expect(node.enum, way).toContain(example)
    }
  })

  it('has one form for all secrets', () => {
    const patterns = all
      .filter(([, { pattern }]) => pattern?.includes('env:'))
      .map(([, { pattern }]) => pattern)
    expect(patterns.length).toBeGreaterThan(8)
    expect(new Set(patterns).size).toBe(1)
  })
})

describe('the validator', () => {
  it('imports nothing, so that `validate` starts fast', async () => {
    const entry = fileURLToPath(new URL('../../../src/playbook/generated/validate.gen.js', import.meta.url))
    const { metafile } = await build({ entryPoints: [entry], bundle: true, write: false, metafile: true })
    expect(Object.keys(metafile.inputs)).toHaveLength(1)
    expect(readFileSync(entry, 'utf8')).not.toMatch(/^\s*import\b/m)
  })
})
