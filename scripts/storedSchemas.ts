/**
 * The JSON schemas of the files that hosts and stores hand back. `npm run generate` makes a validator of each, for
 * `parseStored` in src/plan/stored.ts. A schema must accept all that a release has written.
 */

type Schema = object | boolean
type Properties = { readonly [key: string]: Schema }

/** An object that may have further keys, since a later version may add some. Never pass such an object on whole. */
const object = (required: Properties, optional: Properties = {}): Schema => ({
  type: 'object',
  required: Object.keys(required),
  properties: { ...required, ...optional },
})
const listOf = (items: Schema): Schema => ({ type: 'array', items })
const matching = (pattern: RegExp): Schema => ({ type: 'string', pattern: pattern.source })

/** Any text. It may be shown or compared, and never sent to a host. */
const text = { type: 'string' }
const number = { type: 'number' }
const sha256 = matching(/^[0-9a-f]{64}$/)

/** diagnosis/recordRules.ts says which keys of the sections are used. The playbook's schema checks their values. */
const edition = object(
  {
    sections: { type: 'object', additionalProperties: { type: 'object' } },
    run: text,
    at: text,
    by: text,
    isWhole: { type: 'boolean' },
  },
  { commit: object({ id: text, seconds: number }) },
)
const clusterRecord = object(
  { revision: { type: 'integer', minimum: 0, maximum: 8.64e15 } },
  { applied: edition, begun: edition, givenUp: listOf(text) },
)

export const storedSchemas: Properties = {
  record: {
    anyOf: [
      object({ format: { const: 'runbook.record/1' }, record: clusterRecord, sha256 }),
      object({ format: matching(/^runbook\.record\/(?!1$)/) }),
    ],
  },
  fileRecord: object(
    { format: { const: 'runbook.kept/1' }, bytes: number, sha256 },
    { host: text, keptAt: text, count: number, warnings: listOf(text) },
  ),
}
