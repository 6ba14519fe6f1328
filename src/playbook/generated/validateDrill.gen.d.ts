// Made from schemas/drill.schema.json by `npm run generate`. Do not edit.
import type { SchemaProblem } from '../generated/validate.gen.js'
import type { DrillFile } from './drill.gen.ts'

declare const validate: {
  (data: unknown): data is DrillFile
  errors?: readonly SchemaProblem[] | null
}
export default validate
