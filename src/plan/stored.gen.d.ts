// Made from scripts/storedSchemas.ts by `npm run generate`. Do not edit.
interface Validate {
  (data: unknown): boolean
  errors?: readonly { instancePath: string; params: { missingProperty?: string } }[] | null
}
export declare const record: Validate
export declare const fileRecord: Validate
