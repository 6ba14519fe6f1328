import { readFileSync } from 'node:fs'
import { fileURLToPath } from 'node:url'
import { compile, type JSONSchema } from 'json-schema-to-typescript'
import { format, type FormatConfig } from 'oxfmt'
import { visitNestedObjects } from '../src/plan/collections.ts'
import { storedSchemas } from './storedSchemas.ts'
import { generateValidators, readSchema, writeChangedFiles } from './validators.ts'

const root = new URL('../', import.meta.url)
const headerOf = (schema: string): string =>
  `// Made from schemas/${schema}.schema.json by \`npm run generate\`. Do not edit.\n`

const JSON_IMPORT = "import type { Json } from '../../plan/step.ts'\n"

/** Gives types the code's word. The schema keeps its titles, since editors show them. */
const renameOwnToCustom = (code: string): string => code.replaceAll(/\bOwn(?=Step|Service)/g, 'Custom')

/** Gives the type `Json` to each value that may be any list or map. The generator would make its contents `unknown`. */
function typeFreeValuesAsJson(schema: JSONSchema): JSONSchema {
  visitNestedObjects(schema, (node: JSONSchema) => {
    const { type, properties, additionalProperties } = node
    if (Array.isArray(type) && type.includes('object') && !properties && !additionalProperties)
      node.tsType = type.includes('null') ? 'Json' : 'NonNullable<Json>'
  })
  return schema
}

/** Paths from the top of the checkout with the text each generated file must have. */
export async function generate(): Promise<{ readonly [path: string]: string }> {
  return {
    ...(await generateValidators()),
    'src/playbook/generated/schema.gen.ts': renameOwnToCustom(
      await types('playbook', 'Playbook', typeFreeValuesAsJson(readSchema('playbook')), JSON_IMPORT),
    ),
    'src/playbook/generated/validate.gen.d.ts': `${headerOf('playbook')}${declarations}`,
    'src/playbook/generated/drill.gen.ts': await types('drill', 'DrillFile', readSchema('drill')),
    'src/playbook/generated/validateDrill.gen.d.ts': `${headerOf('drill')}${declarationsOf('DrillFile', 'drill')}`,
    'src/playbook/generated/team.gen.ts': await types('team', 'TeamFile', readSchema('team')),
    'src/playbook/generated/validateTeam.gen.d.ts': `${headerOf('team')}${declarationsOf('TeamFile', 'team')}`,
    'src/plan/stored.gen.d.ts': storedDeclarations,
  }
}

const storedHeader = '// Made from scripts/storedSchemas.ts by `npm run generate`. Do not edit.\n'
const storedKinds = Object.keys(storedSchemas)

const storedDeclarations = `${storedHeader}interface Validate {
  (data: unknown): boolean
  errors?: readonly { instancePath: string; params?: { missingProperty?: string } }[] | null
}
${storedKinds.map(kind => `export declare const ${kind}: Validate\n`).join('')}`

function declarationsOf(type: string, file: string): string {
  return `import type { ${type} } from './${file}.gen.ts'
import type { SchemaProblem } from './validate.gen.js'

declare const validate: {
  (data: unknown): data is ${type}
  errors?: readonly SchemaProblem[] | null
}
export default validate
`
}

const declarations = `import type { Playbook } from './schema.gen.ts'

/** A schema violation, as ajv reports it. */
export interface SchemaProblem {
  readonly instancePath: string
  readonly keyword: string
  readonly params: { readonly [name: string]: unknown }
  /** Set where the name of a key is wrong and not its value. */
  readonly propertyName?: string
}

declare const validate: {
  (data: unknown): data is Playbook
  errors?: readonly SchemaProblem[] | null
}
export default validate
`

async function types(of: string, name: string, schema: JSONSchema, imports = ''): Promise<string> {
  const style = JSON.parse(readFileSync(new URL('.oxfmtrc.json', root), 'utf8')) as FormatConfig
  const made = await compile(schema, name, {
    additionalProperties: false,
    unreachableDefinitions: false,
    ignoreMinAndMaxItems: true,
    bannerComment: imports,
  })
  const { code, errors } = await format(`${of}.ts`, `${headerOf(of)}\n${made}`, style)
  if (errors.length > 0) throw new Error(`${of}: ${errors.map(error => error.message).join('; ')}`)
  return code
}

if (process.argv[1] === fileURLToPath(import.meta.url)) writeChangedFiles(await generate())
