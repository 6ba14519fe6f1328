/**
 * The JSON schemas of the files that hosts and stores hand back. `npm run generate` makes a validator of each, for
 * `parseStored` in src/plan/stored.ts. A schema must accept all that a release has written.
 */
import playbookSchema from '../schemas/playbook.schema.json' with { type: 'json' }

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
const ipAddress = matching(/^[\da-f.:]+$/i)
const version = matching(/^(\w[\w.+~:-]*)?$/)
/** Where an open registry kept its images. A host mounts an NFS export read-only, to see whether it still has any. */
const storageName = matching(/^(?!nfs:)|^nfs:\/\/\w[\w.-]*\/[\w./-]*$/)

/** A placement constraint that a swarm accepts, and so `parseConstraint` too. */
const constraint = matching(/^\s*[A-Za-z_][\w.-]+\s*[=!]=(?!\s*$)[\w\s:.*()?+[\]\\^$|/-]+$/)
const taskTemplate = object({}, { Placement: object({}, { Constraints: listOf(constraint) }) })

const marks = listOf(object({ part: text, file: text, why: text }, { hasShrunk: boolean, caveat: text }))
const time = matching(/^\d{4}-\d\d-\d\dT[\d:.]+Z$/)
const takeover = object({ cluster: text, at: time, set: text, successor: text, replaced: listOf(text) })
const trials = mapOf(object({ at: text, seconds: number }, { failure: text, warning: text }))

const databases = playbookSchema.$defs.stack.properties.volumes.additionalProperties.properties.database.enum

/** `laterSet`, `warnings` and `snapshot` are never stored: a restore adds them. */
const dataPart = object(
  { name: text, file: word, how: oneOf('copy', 'dump'), host: text, unit: word },
  {
    database: oneOf(...databases),
    born: number,
    doubt: text,
    laterSet: false,
    warnings: false,
    snapshot: false,
  },
)

const machine = (required: Properties = {}, optional: Properties = {}): Schema =>
  object(
    {
      name: word,
      address: text,
      port: { type: 'integer', minimum: 1, maximum: 65535 },
      roles: listOf(text),
      ...required,
    },
    {
      replicaId: word,
      addresses: listOf(ipAddress),
      login: object({ user: text }, { jump: text }),
      ...optional,
    },
  )

const backupSet = object(
  {
    format: oneOf('runbook.backup/1', 'runbook.backup/2'),
    set: text,
    cluster: word,
    parts: listOf(oneOf('papers', 'swarm', 'ucp', 'dtr', 'images')),
    versions: object({ engine: version, ucp: version, dtr: version }),
    swarm: object(
      { host: wordOrEmpty, address, clusterId: wordOrEmpty },
      {
        advertised: ipAddress,
        withoutManagers: listOf(word),
        origin: word,
        followsReset: boolean,
        undeclared: listOf(text),
        services: mapOf(
          object({ volumes: listOf(text), secrets: listOf(text), hasOneTask: boolean, runsOnce: boolean }),
        ),
        laterSet: false,
      },
    ),
    ucp: object({ encrypted: boolean }),
  },
  {
    dtr: object({ host: word, replicaId: word, externalUrl: text }, { storage: object({ kind: text }) }),
    registry: object(
      { host: text, externalUrl: text, storage: storageName, version: text },
      { formerStorage: storageName },
    ),
    inventory: boolean,
    restic: word,
    images: {
      anyOf: [
        object({ kind: oneOf('copy') }),
        object({ kind: oneOf('snapshot'), host: text, restore: listOf(text) }),
        object({ kind: oneOf('elsewhere'), where: text }),
      ],
    },
    data: listOf(dataPart),
    addresses: listOf(text),
    machines: listOf(machine()),
    services: mapOf(text),
    variables: mapOf(mapOf(word)),
    overridden: mapOf(mapOf(text)),
  },
)

const backupRecord = object(
  { set: word },
  {
    ...{ cluster: text, swarm: text, manager: text, replica: text, damage: text, restic: text },
    ...{ complete: boolean, verified: boolean, restored: boolean, reset: boolean },
    ...{ parts: listOf(text), data: listOf(text), versions: mapOf(text), marks, trials },
    caveats: listOf(object({ data: text, code: text })),
    missing: listOf(text),
    incomplete: listOf(text),
    lostReleases: listOf(object({ service: text, lost: text, restored: text })),
  },
)

const formerMachine = machine({ givenUpAt: text }, { successors: listOf(machine()), isStopped: boolean })

/** diagnosis/recordRules.ts says which keys of the sections are used. The playbook's schema checks their values. */
const playbookVersion = object(
  {
    sections: { type: 'object', additionalProperties: { type: 'object' } },
    run: text,
    at: text,
    by: text,
    isWhole: { type: 'boolean' },
  },
  { commit: object({ id: text, seconds: number }), stacks: listOf(text), machines: listOf(machine()) },
)
const clusterRecord = object(
  { revision: { type: 'integer', minimum: 0, maximum: 8.64e15 } },
  { applied: playbookVersion, begun: playbookVersion, givenUp: listOf(text), former: listOf(formerMachine) },
)

const leaseHolder = (more: Properties): Schema =>
  object(
    {
      ...{ state: oneOf('held', 'frozen'), run: wordOrEmpty, process: object({ table: text, pid: number }) },
      ...{ plan: text, name: text, who: text, from: text, since: text },
    },
    { ci: text, reason: text, ttlSeconds: number, allows: listOf(text), ...more },
  )
const lease = leaseHolder({ frozen: leaseHolder({}) })

const query = object({ fact: text, host: text })
const OP_KINDS = ['exec', 'await', 'write', 'ask', 'send', 'capture', 'keep', 'fetch', 'prove', 'copy']
/** An op has at most one kind, so that it cannot be shown as one and run as another. */
const op = {
  ...(object({}, { on: text, await: listOf(query), exec: object({ argv: { type: 'array' } }) }) as object),
  dependentSchemas: Object.fromEntries(
    ['exec', 'await'].map(kind => [
      kind,
      { propertyNames: { not: oneOf(...OP_KINDS.filter(other => other !== kind)) } },
    ]),
  ),
}
const change = { goal: listOf(query), run: listOf(op) }

/** What it takes to judge a run and to show its commands. No schema can make those commands safe. */
const runPlan = object(
  {
    format: oneOf('runbook.plan/1'),
    name: text,
    hosts: { type: 'object', propertyNames: word, additionalProperties: object({ name: word }) },
    quorums: listOf(object({ voters: listOf(object({ member: query, up: query })) })),
    steps: listOf(
      object(
        {
          id: text,
          kind: text,
          title: text,
          host: word,
          needs: listOf(text),
          requires: listOf(query),
          ...change,
        },
        { undo: object(change) },
      ),
    ),
  },
  {
    inventory: text,
    without: object({ hosts: listOf(word) }),
    only: object({ chosen: listOf(text), hosts: listOf(word) }),
    continues: object({ run: word, first: word, finished: listOf(text), answers: object({}) }),
  },
)

const planCommand = object(
  { verb: oneOf('reset', 'collect', 'converge', 'fetch', 'recover', 'backup', 'restore', 'migrate') },
  {
    ...{
      recipe: word,
      set: word,
      trial: listOf(text),
      services: listOf(text),
      to: text,
      options: object({}),
    },
    only: object({ volumes: listOf(text) }, { to: word, path: text, service: text, repository: text }),
  },
)

const runOrigin = object(
  { format: oneOf('runbook.run/1') },
  {
    ...{ tool: version, winds: listOf(word), mayFail: number, set: listOf(text), by: planCommand },
    inventory: text,
    approvalBranches: listOf(text),
    numbered: listOf(text),
    risks: listOf(object({ code: word, message: text }, { help: text })),
    reviewed: object({
      commit: text,
      facts: listOf({ type: 'array' }),
      present: mapOf({ anyOf: [text, { type: 'null' }] }),
    }),
    inputs: object({ playbook: text, branches: listOf(object({ ref: query, commit: text })) }),
  },
)

export const storedSchemas: Properties = {
  record: {
    anyOf: [
      object({ format: oneOf('runbook.record/1', 'runbook.record/2'), record: clusterRecord, sha256 }),
      object({ format: matching(/^runbook\.record\/(?![12]$)/) }),
    ],
  },
  fileRecord: object(
    { format: oneOf('runbook.kept/1'), bytes: number, sha256 },
    {
      host: text,
      keptAt: matching(/^[\dT:.Z+-]*$/),
      count: number,
      megabytes: number,
      warnings: listOf(text),
    },
  ),
  backupSet,
  snapshot: object(
    {
      ...{ format: oneOf('runbook.snapshot/1'), id: sha256, kind: oneOf('file', 'folder', 'images') },
      ...{ path: matching(/^(\/(?!\.\.?(\/|$))[^/\n]+)+$/), bytes: number, addedBytes: number },
    },
    { tree: sha256 },
  ),
  assessment: object(
    { format: oneOf('runbook.assessment/1') },
    { tags: number, unchecked: number, marked: text, keepsTags: boolean, marks },
  ),
  damage: object({ files: mapOf(text) }),
  trials: object({ parts: trials }),
  lastRestore: object({ set: word, at: text, seconds: number, into: word }),
  takeover,
  takeovers: object({ takeovers: listOf(takeover) }),
  inUse: object({
    readers: listOf(
      object({ id: text, untilMs: number }, { run: object({ cluster: text, addresses: listOf(text) }) }),
    ),
  }),
  backupRecord,
  repositoryHealth: object({
    ...{ revision: number, checkedAtMs: number, damageFoundBy: text },
    ...{ failedPrunings: number, lostSets: number, lacksSetFiles: boolean },
  }),
  lossNote: object(
    { format: oneOf('runbook.loss/1'), revision: number },
    {
      loss: object({ since: text, symptom: text }, { swarm: text, markedSet: text, triedSet: text }),
      formerStorage: storageName,
    },
  ),
  release: object(
    { images: mapOf(text), variables: mapOf(text), given: mapOf(listOf(text)), fingerprint: text },
    { overridden: mapOf(text), returnsTo: number, isRepeat: boolean },
  ),
  /** A service's spec in a kept release or in a stack's undo record. The swarm checks the rest. */
  serviceSpec: object({ Name: word, TaskTemplate: taskTemplate, Mode: object({}) }),
  lease,
  leaseEnding: object({ how: text }, { before: lease }),
  auditEntry: object({}, { did: text, run: text, who: text, from: text }),
  runPlan,
  runOrigin,
  runEvent: object({ kind: text, at: text }),
}
