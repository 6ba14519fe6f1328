// Made from schemas/team.schema.json by `npm run generate`. Do not edit.
import type { TeamFile } from './team.gen.ts'
import type { SchemaProblem } from './validate.gen.js'

declare const validate: {
  (data: unknown): data is TeamFile
  errors?: readonly SchemaProblem[] | null
}
export default validate
