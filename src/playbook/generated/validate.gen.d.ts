// Made from schemas/playbook.schema.json by `npm run generate`. Do not edit.
import type { Playbook } from './schema.gen.ts'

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
