import { readFileSync } from 'node:fs'
import { gunzipSync } from 'node:zlib'
import { Ajv } from 'ajv'
import { expect } from 'vitest'

interface Component {
  readonly name: string
  readonly version: string
}

/** The official schemas (Apache-2.0) by file name, from the npm package @cyclonedx/cyclonedx-library 10.5.1. */
const archive = new URL('fixtures/cyclonedx-1.6.json.gz', import.meta.url)

/** Checks an SBOM against the schema of CycloneDX 1.6, and returns its components. */
export function readValidSbom(path: string): readonly Component[] {
  const schemas = JSON.parse(gunzipSync(readFileSync(archive)).toString()) as Record<string, object>
  const ajv = new Ajv({ strict: false, validateFormats: false })
  for (const [name, schema] of Object.entries(schemas))
    ajv.addSchema(schema, `http://cyclonedx.org/schema/${name}`)
  const sbom = JSON.parse(readFileSync(path, 'utf8')) as { readonly components: readonly Component[] }
  const isValid = ajv.validate('http://cyclonedx.org/schema/bom-1.6.schema.json', sbom)
  expect(isValid, ajv.errorsText()).toBe(true)
  return sbom.components
}
