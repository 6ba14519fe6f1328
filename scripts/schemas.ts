import { existsSync, readFileSync, writeFileSync } from 'node:fs'
import { fileURLToPath } from 'node:url'
import { Ajv2020 } from 'ajv/dist/2020.js'
import standalone from 'ajv/dist/standalone/index.js'
import { build } from 'esbuild'
import { compile, type JSONSchema } from 'json-schema-to-typescript'
import { format, type FormatConfig } from 'oxfmt'
import { SHORT_LISTS, SHORT_MAPS } from '../src/playbook/shortForms.ts'
import { storedSchemas } from './storedSchemas.ts'

const root = new URL('../', import.meta.url)
const headerOf = (schema: string): string =>
  `// Made from schemas/${schema}.schema.json by \`npm run generate\`. Do not edit.\n`

/** Paths from the top of the checkout with the text each generated file must have. */
export async function generate(): Promise<{ readonly [path: string]: string }> {
  const text = (name: string): string => readFileSync(new URL(`schemas/${name}.schema.json`, root), 'utf8')
  const [playbook, drill, team] = [withoutShortForms(text('playbook')), text('drill'), text('team')]
  return {
    'src/playbook/generated/schema.gen.ts': await types(
      'playbook',
      'Playbook',
      JSON.parse(playbook) as JSONSchema,
    ),
    'src/playbook/generated/validate.gen.js': await validator('playbook', JSON.parse(playbook) as object),
    'src/playbook/generated/validate.gen.d.ts': `${headerOf('playbook')}${declarations}`,
    'src/playbook/generated/drill.gen.ts': await types('drill', 'DrillFile', JSON.parse(drill) as JSONSchema),
    'src/playbook/generated/validateDrill.gen.js': await validator('drill', JSON.parse(drill) as object),
    'src/playbook/generated/validateDrill.gen.d.ts': `${headerOf('drill')}${declarationsOf('DrillFile', 'drill')}`,
    'src/playbook/generated/team.gen.ts': await types('team', 'TeamFile', JSON.parse(team) as JSONSchema),
    'src/playbook/generated/validateTeam.gen.js': await validator('team', JSON.parse(team) as object),
    'src/playbook/generated/validateTeam.gen.d.ts': `${headerOf('team')}${declarationsOf('TeamFile', 'team')}`,
    'src/plan/stored.gen.js': await storedValidators(),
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

/** Makes one validator for each kind of stored file. Each stops at the first error, which keeps its code small. */
async function storedValidators(): Promise<string> {
  const ajv = new Ajv2020({
    schemas: storedSchemas,
    messages: false,
    strict: true,
    allowUnionTypes: true,
    code: { source: true, esm: true, optimize: true },
  })
  const made = standalone.default(ajv, Object.fromEntries(storedKinds.map(kind => [kind, kind])))
  // Of an error, `parseStored` needs only the place and the missing key. The rest is half of the code.
  const unusedDetails =
    /,schemaPath:"[^"]*",keyword:"[^"]*"(,params:\{(?!missingProperty)(?:"(?:[^"\\]|\\.)*"|[^}"])*\})?/g
  return `${storedHeader}${await minify(made.replaceAll(unusedDetails, ''))}`
}

/** Removes what only short forms and `hostsFrom` allow. Editors need that; types and validator get a playbook written out. */
function withoutShortForms(text: string): string {
  const {
    if: _,
    else: __,
    ...schema
  } = JSON.parse(text) as JSONSchema & {
    readonly required: string[]
    readonly $defs: { readonly [name: string]: JSONSchema }
  }
  for (const place of [...Object.keys(SHORT_MAPS), ...SHORT_LISTS]) {
    const [name = '', key] = place.split('.')
    const node = key === undefined ? schema.$defs[name] : schema.$defs[name]?.properties?.[key]
    if (!Array.isArray(node?.type)) throw new Error(`the schema does not allow the short form of ${place}`)
    // An action may still be one expression.
    node.type = place.endsWith('Action') ? ['object', 'string'] : key === undefined ? 'object' : 'array'
  }
  return JSON.stringify({ ...schema, required: [...schema.required, 'hosts'] })
}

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
  readonly schemaPath: string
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

async function types(of: string, name: string, schema: JSONSchema): Promise<string> {
  const style = JSON.parse(readFileSync(new URL('.oxfmtrc.json', root), 'utf8')) as FormatConfig
  const made = await compile(schema, name, {
    additionalProperties: false,
    unreachableDefinitions: false,
    ignoreMinAndMaxItems: true,
    bannerComment: '',
    format: false,
  })
  const { code, errors } = await format(`${of}.ts`, `${headerOf(of)}\n${made}`, style)
  if (errors.length > 0) throw new Error(`${of}: ${errors.map(error => error.message).join('; ')}`)
  return code
}

async function validator(of: string, schema: object): Promise<string> {
  const ajv = new Ajv2020({
    allErrors: true,
    // src/playbook/shape.ts words the errors. Ajv's own texts would only add 40 kB to every start.
    messages: false,
    discriminator: true,
    // Each definition is one function, which is compiled only if the file uses it.
    inlineRefs: false,
    strict: true,
    strictRequired: false,
    strictTypes: false,
    code: { source: true, esm: true, optimize: true },
  })
  const made = inPlace(standalone.default(ajv, ajv.compile(rulesOf(schema) as object)))
  return `${headerOf(of)}${await minify(made)}`
}

async function minify(code: string): Promise<string> {
  const bundled = await build({
    stdin: { contents: code, resolveDir: fileURLToPath(root), loader: 'js' },
    bundle: true,
    write: false,
    format: 'esm',
    platform: 'neutral',
    mainFields: ['main'],
    minifyWhitespace: true,
    minifySyntax: true,
    minifyIdentifiers: true,
  })
  return `/* eslint-disable */\n${bundled.outputFiles[0]?.text ?? ''}`
}

/** What a schema demands, without what it says to people: the validator would carry it along. */
function rulesOf(node: unknown, areNames = false): unknown {
  if (Array.isArray(node)) return node.map(one => rulesOf(one))
  if (typeof node !== 'object' || node === null) return node
  return Object.fromEntries(
    Object.entries(node)
      .filter(([key]) => areNames || !['title', 'description', 'examples', 'default'].includes(key))
      .map(([key, value]) => [key, rulesOf(value, !areNames && ['properties', '$defs'].includes(key))]),
  )
}

/** Made to add to its list of errors: copying the list for each wrong item takes time by the square of the items. */
function inPlace(made: string): string {
  const copying = /vErrors\.concat\(([\w.]+\.errors)\)/g
  const joined = 'function joined(all, more) { for (const one of more) all.push(one); return all }'
  return `${made.replaceAll(copying, 'joined(vErrors, $1)')}\n${joined}\n`
}

if (process.argv[1] === fileURLToPath(import.meta.url)) {
  for (const [path, text] of Object.entries(await generate())) {
    const url = new URL(path, root)
    // One that is as it should be keeps its date, by which tests tell whether they have to build.
    if (!existsSync(url) || readFileSync(url, 'utf8') !== text) writeFileSync(url, text)
    console.log(`${path}: ${text.length} characters`)
  }
}
