// Made from schemas/team.schema.json by `npm run generate`. Do not edit.
import type { SchemaProblem } from '../generated/validate.gen.js'
import type { TeamFile } from './team.gen.ts'

declare const validate: {
  (data: unknown): data is TeamFile
  errors?: readonly SchemaProblem[] | null
}
export default validate
