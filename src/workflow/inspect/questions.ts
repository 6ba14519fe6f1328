/**
 * The queries of `runbook inspect --check`: every command that reads from UCP or DTR, once for each value that runbook parses
 * from its output.
 */
import { getProperty, objectOrEmpty } from '../../os/text.ts'
import { matchesSubset } from '../../plan/check.ts'
import type { Exit } from '../../plan/exit.ts'
import type { Fact } from '../../plan/fact.ts'
import type { FactName } from '../../plan/names.gen.ts'
import type { FactRef, Json } from '../../plan/step.ts'
import type { Topology } from '../../playbook/topology.ts'
import { asDtrTopology, adminQueryArgs } from '../../products/dtr/queries.ts'
import { listRegistrationQueries } from '../../products/dtr/registration.ts'
import { s3AccessKeyQuery } from '../../products/dtr/storeKey.ts'
import { accessDtrReplica } from '../../products/inventory/facts.ts'
import { buildDatabasesRunningCheck, storedLicenseQuery } from '../../products/ucp/cluster.ts'
import { licenseQuery, ucpConfigQuery } from '../../products/ucp/facts.ts'
import { tryParseQueryOutput } from '../../run/observe.ts'
import { createRedact } from '../../run/redact.ts'
import { describeMismatch } from '../../views/failure.ts'

interface Question {
  /** The hosts to send this query to. Absent for a query that `listQuestions` builds by hand. */
  readonly of?: 'managers' | 'replicas'
  readonly affects: string
  /** Values that the parsed answer must contain if the cluster is healthy. */
  readonly is?: Json
  /** Properties that must have a value in a healthy cluster's answer, as dotted paths. `ID` stands for the DTR replica's id. */
  readonly has?: readonly string[]
}

const ALL = 'apply, backup, status, repair, restore'

export const QUESTIONS: { readonly [fact: string]: Question } = {
  'ucp.node': { of: 'managers', affects: ALL },
  'ucp.ping': { of: 'managers', affects: ALL, is: { status: 200 } },
  'ucp.ca': { of: 'managers', affects: 'apply, backup, repair, restore' },
  'ucp.etcd': { of: 'managers', affects: 'repair', is: { healthy: true } },
  'ucp.front': { of: 'managers', affects: 'init', has: ['port'] },
  'ucp.webcertificate': { of: 'managers', affects: 'apply, status' },
  'ucp.deploying': { of: 'managers', affects: 'apply', is: { atWork: true } },
  'ucp.remains': { of: 'managers', affects: 'reset, restore' },
  'docker.containers': { affects: ALL, is: buildDatabasesRunningCheck('').is },
  'ucp.certificates': { affects: 'apply', has: ['ca', 'cert'] },
  'ucp.owncertificate': { affects: 'apply', is: { served: true } },
  'ucp.config': {
    affects: 'apply, backup, repair, restore',
    is: { login: 'ok' },
    has: ['settings.enable_admin_ucp_scheduling'],
  },
  'docker.config': { affects: 'apply and status, which see no licence' },
  'ucp.license': { affects: 'apply of a renewed licence, status' },
  'dtr.registration': { affects: 'apply, which restarts DTR and warns (RB1153)', is: { registered: true } },
  'dtr.replica': { of: 'replicas', affects: ALL, has: ['ID', 'ID.version', 'ID.httpsPort'] },
  'dtr.ports': { of: 'replicas', affects: 'init', has: ['ID.httpPort', 'ID.httpsPort'] },
  'dtr.ping': { of: 'replicas', affects: ALL, is: { code: 200, healthy: true } },
  'dtr.ca': { of: 'replicas', affects: 'apply, migrate' },
  'dtr.webcertificate': { of: 'replicas', affects: 'status' },
  'dtr.cluster': {
    of: 'replicas',
    affects: ALL,
    is: { tablesReady: true, writable: true, connected: true, whole: true },
  },
  'dtr.member': { of: 'replicas', affects: ALL, is: { ok: true, fresh: true, present: true, copies: true } },
  'dtr.reports': { of: 'replicas', affects: 'apply, which warns (RB1153)', has: ['ID.ageSeconds'] },
  'dtr.settings': {
    of: 'replicas',
    affects: 'apply, init, migrate',
    has: ['host', 'certificate', 'replicas.ID.httpsPort'],
  },
  'dtr.logins': { of: 'replicas', affects: 'apply, repair', has: ['at'] },
  'dtr.data': { of: 'replicas', affects: 'repair' },
  'dtr.bloblinks': { of: 'replicas', affects: 'apply of an upgrade from DTR 2.6' },
  'dtr.images': { of: 'replicas', affects: 'apply of another storage' },
  'dtr.mount': { affects: 'apply, repair', has: ['url'] },
  'dtr.storekey': { affects: 'apply', is: { key: 'same' } },
  'inventory.sample': { affects: 'backup, status, restore', has: ['tags'] },
} satisfies { readonly [fact in FactName]?: Question }

export function listQuestions(topology: Topology): readonly FactRef[] {
  const { ucp, storage } = topology
  const first = ucp?.managers[0]
  if (!ucp || first === undefined) return []
  const listFacts = (of: Question['of']) => Object.keys(QUESTIONS).filter(fact => QUESTIONS[fact]?.of === of)
  const ofManagers = [
    ...listFacts('managers'),
    ...(ucp.certificates ? ['ucp.certificates', 'ucp.owncertificate'] : []),
  ]
  const queries: FactRef[] = [
    ...ucp.managers.flatMap(host =>
      ofManagers.map(fact => ({ fact, host, args: { port: ucp.controllerPort } })),
    ),
    ...ucp.managers.map(buildDatabasesRunningCheck),
    ucpConfigQuery(ucp, first, 'scheduling_configuration'),
    storedLicenseQuery(first),
    // A sandbox's licence is fake.
    ...(topology.isInSandbox ? [] : [licenseQuery(first)]),
  ]
  const dtrTopology = asDtrTopology(topology)
  if (!dtrTopology) return queries
  const ofReplicas = [...listFacts('replicas'), ...(storage.kind === 'nfs' ? ['dtr.mount'] : [])]
  const registry = new URL(dtrTopology.dtr.externalUrl).host
  for (const replica of dtrTopology.dtr.replicas) {
    const args = { ...adminQueryArgs(dtrTopology, replica), id: replica.id, registry, storage: storage.kind }
    queries.push(...ofReplicas.map(fact => ({ fact, host: replica.host, args })))
    queries.push({ fact: 'inventory.sample', ...accessDtrReplica(dtrTopology, replica) })
    const storeKey = s3AccessKeyQuery(dtrTopology, replica)
    if (storeKey) queries.push(storeKey)
  }
  return [...queries, ...listRegistrationQueries(dtrTopology)]
}

export const NOTHING_THERE = 'nothing there'

/** Parses an answer, live or saved, and says how it differs from what runbook expects of a healthy cluster. */
export function explainUnexpectedAnswer(fact: Fact, args: Json | undefined, exit: Exit): string | undefined {
  if (exit.code === undefined) return 'no answer in time'
  const answer = tryParseQueryOutput(fact, exit, args, { redact: createRedact() })
  if (answer === null) return NOTHING_THERE
  const httpError = /^[45]\d\d$/m.exec(exit.stdout)?.[0]
  if (httpError !== undefined) return `HTTP ${httpError}`
  if (answer === undefined) return exit.code === 0 ? 'unrecognized output' : `exit code ${exit.code}`
  const { is = {}, has = [] } = QUESTIONS[fact.name] ?? {}
  const { id, storage = null } = objectOrEmpty(args)
  const expected = fact.name === 'dtr.settings' ? { storage: { kind: storage } } : is
  if (!matchesSubset(expected, answer)) return describeMismatch(expected, answer)
  const descend = (parent: Json | undefined, key: string) =>
    getProperty(parent, key === 'ID' ? (id as string) : key)
  const lacking = has.find(path => (path.split('.').reduce(descend, answer) ?? '') === '')
  return lacking && `no ${lacking.replace('ID.', '').replace('ID', "replica with the playbook's id")}`
}
