import { expect, it } from 'vitest'
import { captureIo } from '../../../e2e/cli/captureIo.ts'
import { type Answer, connectTo, isInNoSwarm, isLeading, toFacts } from '../../../support/answers.ts'
import type { ClusterSections } from '../../../../src/diagnosis/clusterSections.ts'
import type { PlaybookVersion } from '../../../../src/diagnosis/record.ts'
import { Unreachable } from '../../../../src/hosts/session.ts'
import {
  asDtrTopology,
  buildPingHealthyCheck,
  dtrReplicaQuery,
  dtrSettingsQuery,
} from '../../../../src/products/dtr/queries.ts'
import { buildNodeByNameCheck } from '../../../../src/products/swarm/checks.ts'
import {
  chooseUncontradictedBaseline,
  createWitness,
  withRunningValues,
} from '../../../../src/workflow/observe/baselineCandidates.ts'
import { loadValidPlaybook } from '../../../../src/workflow/observe/load.ts'
import { ucpNodeQuery } from '../../../../src/products/ucp/facts.ts'

const { topology, cluster = expect.fail() } = await loadValidPlaybook(
  'playbooks/dtr-ha.yml',
  captureIo(process.cwd()).io,
)
const { sections } = cluster
const [d1 = expect.fail(), d2 = expect.fail()] = topology.dtr?.replicas ?? []

const edited = (changes: ClusterSections): ClusterSections => ({
  ...sections,
  ...Object.fromEntries(
    Object.entries(changes).map(([name, keys]) => [
      name,
      { ...sections[name as keyof ClusterSections], ...keys },
    ]),
  ),
})
const ucpRuns = (version: string, host = 'm1'): Answer => [ucpNodeQuery(host), { version }]
const dtrRuns = (version: string, replica = d1, httpsPort = 443): Answer => [
  dtrReplicaQuery(replica),
  { [replica.id]: { running: true, version, httpsPort } },
]

interface Cluster {
  readonly applied?: ClusterSections
  readonly begun?: ClusterSections
  readonly answers?: readonly Answer[]
  readonly isOlder?: boolean
  readonly dead?: string
  readonly without?: readonly string[]
}

/** Chooses the baseline of the playbook, which has UCP 3.2.6 on m1 to m3, and DTR 2.7.6. The record has the given differences. */
async function choose({ applied, begun, answers = [], isOlder = false, dead, without = [] }: Cluster) {
  const written = { topology, cluster, isOlder, without }
  const facts = toFacts(answers)
  const connection = connectTo(host => {
    if (host === dead) throw new Unreachable(host, 'timeout', '', '')
    return { code: undefined, stdout: '', stderr: '' }
  })
  const witness = createWitness(written, { facts, unreachable: new Map() }, connection)
  const toVersion = (changes: ClusterSections) => ({ sections: edited(changes) }) as PlaybookVersion
  const record = {
    ...(applied && { applied: toVersion(applied) }),
    ...(begun && { begun: toVersion(begun) }),
  }
  const candidate = await chooseUncontradictedBaseline(written, record, witness)
  return { candidate, running: await withRunningValues(written, candidate, facts, witness) }
}

const older = { ucp: { version: '3.2.5' }, dtr: { version: '2.7.5' } }
const newer = { ucp: { version: '3.2.7' }, dtr: { version: '2.7.8' } }

it.each<[string, Cluster, string]>([
  ['there is no record', {}, '3.2.6 2.7.6'],
  ['no host contradicts the record', { applied: older }, '3.2.5 2.7.5'],
  [
    'a host contradicts it',
    { applied: older, answers: [ucpRuns('3.2.6')] },
    "3.2.6 2.7.6 UCP's version is different on m1",
  ],
  ['the record fits no playbook', { applied: { ucp: { version: 'none' } } }, '3.2.6 2.7.6'],
  ['a begun change has reached nothing', { applied: older, begun: newer }, '3.2.5 2.7.5'],
  ['it has reached UCP', { applied: older, begun: newer, answers: [ucpRuns('3.2.7')] }, '3.2.7 2.7.5'],
  ['it has reached DTR', { applied: older, begun: newer, answers: [dtrRuns('2.7.8')] }, '3.2.5 2.7.8'],
  [
    'it is in the middle of UCP',
    { applied: older, begun: newer, answers: [ucpRuns('3.2.7'), ucpRuns('3.2.5', 'm2')] },
    '3.2.7 2.7.5',
  ],
  [
    'it was taken out of the playbook again',
    { applied: {}, begun: newer, answers: [ucpRuns('3.2.7')] },
    '3.2.7 2.7.6',
  ],
  [
    'only the playbook fits the hosts',
    { applied: older, begun: newer, answers: [ucpRuns('3.2.6')] },
    '3.2.6 2.7.6',
  ],
])('chooses the versions if %s', async (_, state, expected) => {
  const { topology: chosen, contradiction = '' } = (await choose(state)).candidate
  expect(`${chosen.ucp?.version} ${chosen.dtr?.version} ${contradiction}`.trim()).toBe(expected)
})

const withW2 = { ucp: { managers: ['m1', 'm2', 'w2'], workers: ['w1'] }, dtr: older.dtr }
const alone = { ucp: { managers: ['m1'] }, dtr: older.dtr }
const isListed = (name: string, role: string): Answer => [buildNodeByNameCheck('m1', name, {}), { role }]

it.each<[string, Cluster, string]>([
  ['the playbook replaces a manager that works', { applied: withW2 }, 'm1,m2,w2'],
  ['that manager is dead', { applied: withW2, dead: 'w2' }, 'm1,m2,m3'],
  ['it is left out', { applied: withW2, without: ['w2'] }, 'm1,m2,m3'],
  ['it is wiped', { applied: withW2, answers: [isInNoSwarm('w2')] }, 'm1,m2,m3'],
  ['it is dead, and the checkout is older', { applied: withW2, dead: 'w2', isOlder: true }, 'm1,m2,w2'],
  ['another manager is wiped', { applied: withW2, answers: [isInNoSwarm('m2')] }, 'm1,m2,w2'],
  ['the successor runs already', { applied: withW2, answers: [isLeading('m3')] }, 'm1,m2,m3'],
  [
    'a recorded manager is no host any more',
    { applied: { ...alone, ucp: { managers: ['m9'] } } },
    'm1,m2,m3',
  ],
  [
    'a begun change has joined a manager',
    { applied: alone, begun: {}, answers: [isListed('m2', 'manager')] },
    'm1,m2,m3',
  ],
  [
    'it has joined none',
    { applied: alone, begun: {}, answers: [isListed('m1', 'manager'), isListed('m2', 'worker')] },
    'm1',
  ],
])('chooses the managers if %s, and leaves the other edits out', async (_, state, managers) => {
  const { topology: chosen, contradiction } = (await choose(state)).candidate
  expect([chosen.ucp?.managers.join(), chosen.dtr?.version, contradiction]).toEqual([
    managers,
    '2.7.5',
    undefined,
  ])
})

it.each<[string, Cluster, string]>([
  ['the one that runs', { answers: [dtrRuns('2.7.8')] }, '2.7.8'],
  ['the recorded one while two run', { answers: [dtrRuns('2.7.8'), dtrRuns('2.7.5', d2)] }, '2.7.6'],
  ["the playbook's if that is lower, and none runs", { applied: newer }, '2.7.6'],
  ['not lowered by an older checkout', { applied: newer, isOlder: true }, '2.7.8'],
  ['not raised by the playbook', { applied: older }, '2.7.5'],
])("DTR's version is %s", async (_, state, version) => {
  const { running } = await choose(state)
  expect([running.topology.dtr?.version, running.sections.dtr?.['version']]).toEqual([version, version])
})

it("takes UCP's version and DTR's ports from the members", async () => {
  const { running } = await choose({ answers: [ucpRuns('3.2.7'), dtrRuns('2.7.6', d1, 4443)] })
  expect([running.topology.ucp?.version, running.topology.dtr?.replicas[0]?.httpsPort]).toEqual([
    '3.2.7',
    4443,
  ])
})

it.each([
  [{ kind: 'nfs', url: 'nfs://198.51.100.99/old' }, true],
  [{ kind: 'path', path: '/srv/old' }, true],
  [{ kind: 's3', bucket: 'old' }, false],
])('follows the storage %j that DTR uses, unless that needs keys', async (storage, isFollowed) => {
  const ping = buildPingHealthyCheck(d1)
  const settings = dtrSettingsQuery(asDtrTopology(topology) ?? expect.fail(), d1)
  const { running } = await choose({
    answers: [
      [ping, ping.is],
      [settings, { storage }],
    ],
  })
  expect(running.topology.storage).toMatchObject(isFollowed ? storage : topology.storage)
})

it('keeps the very topology of a playbook without an edit, so that no second plan is made', async () => {
  expect((await choose({ applied: {}, answers: [dtrRuns('2.7.6')] })).running.topology).toBe(topology)
})
