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
const mapOf = (values: Schema): Schema => ({ type: 'object', additionalProperties: values })
const oneOf = (...values: readonly unknown[]): Schema => ({ enum: values })
const matching = (pattern: RegExp): Schema => ({ type: 'string', pattern: pattern.source })

/** Any text. It may be shown or compared, and never sent to a host. */
const text = { type: 'string' }
const number = { type: 'number' }
const boolean = { type: 'boolean' }
const sha256 = matching(/^[0-9a-f]{64}$/)
/** One word that is neither an option nor a path, and that no shell expands. It may reach a host as an argument. */
const word = matching(/^\w[\w.-]*$/)
const wordOrEmpty = matching(/^(\w[\w.-]*)?$/)
const address = matching(/^(\w[\w.:-]*)?$/)
const version = matching(/^(\w[\w.+~:-]*)?$/)
/** Where an open registry kept its images. A host mounts an NFS export read-only, to see whether it still has any. */
const storageName = matching(/^(?!nfs:)|^nfs:\/\/\w[\w.-]*\/[\w./-]*$/)

const marks = listOf(object({ part: text, file: text, why: text }, { hasShrunk: boolean }))
const trials = mapOf(object({ at: text, seconds: number }, { failure: text, warning: text }))

/** `laterSet` and `warnings` are never stored: a restore adds them. */
const dataPart = object(
  { name: text, file: word, how: oneOf('copy', 'dump'), host: text, unit: word },
  { database: word, born: number, doubt: text, laterSet: false, warnings: false },
)

const backupSet = object(
  {
    format: oneOf('runbook.backup/1'),
    set: text,
    cluster: word,
    parts: listOf(oneOf('papers', 'swarm', 'ucp', 'dtr', 'images')),
    versions: object({ engine: version, ucp: version, dtr: version }),
    swarm: object(
      { host: wordOrEmpty, address, clusterId: wordOrEmpty },
      { withoutManagers: listOf(word), laterSet: false },
    ),
    ucp: object({ encrypted: boolean }),
  },
  {
    dtr: object({ host: word, replicaId: word, externalUrl: text }, { storage: object({ kind: text }) }),
    registry: object({ host: text, externalUrl: text, storage: storageName, version: text }),
    inventory: boolean,
    images: {
      anyOf: [
        object({ kind: oneOf('copy') }),
        object({ kind: oneOf('snapshot'), host: text, restore: listOf(text) }),
        object({ kind: oneOf('elsewhere'), where: text }),
      ],
    },
    data: listOf(dataPart),
    addresses: listOf(text),
    services: mapOf(text),
  },
)

const backupRecord = object(
  { set: word },
  {
    ...{ cluster: text, swarm: text, manager: text, replica: text, damage: text },
    ...{ complete: boolean, verified: boolean, restored: boolean, reset: boolean },
    ...{ parts: listOf(text), data: listOf(text), versions: mapOf(text), marks, trials },
    caveats: listOf(object({ data: text, code: text })),
  },
)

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
    { format: oneOf('runbook.kept/1'), bytes: number, sha256 },
    { host: text, keptAt: matching(/^\d[\dT:.Z+-]*$/), count: number, warnings: listOf(text) },
  ),
  backupSet,
  assessment: object(
    { format: oneOf('runbook.assessment/1') },
    { tags: number, unchecked: number, marked: text, keepsTags: boolean, marks },
  ),
  damage: object({ files: mapOf(text) }),
  trials: object({ parts: trials }),
  backupRecord,
  lossNote: object(
    { format: oneOf('runbook.loss/1'), revision: number },
    {
      loss: object({ since: text, symptom: text }, { swarm: text, markedSet: text, triedSet: text }),
      formerStorage: storageName,
    },
  ),
  release: object(
    { images: mapOf(text), variables: mapOf(text), given: mapOf(listOf(text)), fingerprint: text },
    { returnsTo: number },
  ),
  /** A service's spec in a kept release or in a stack's undo record. The swarm checks the rest. */
  serviceSpec: object({ Name: word, TaskTemplate: object({}), Mode: object({}) }),
}
