import { expect, it } from 'vitest'
import { type Answer, buildStep, isLeading, loadExample, toFacts } from '../../support/answers.ts'
import type { Plan, Step } from '../../../src/plan/step.ts'
import type { Topology } from '../../../src/playbook/topology.ts'
import { checkQueriesAnswered, isAnswerOwed } from '../../../src/diagnosis/unanswered.ts'
import { engineQuery } from '../../../src/products/docker/engineState.ts'
import { sharedFilesQuery } from '../../../src/diagnosis/storage.ts'
import { volumeUsageQuery } from '../../../src/products/volumes/facts.ts'

const toQuery = (name: string) => {
  const [fact = '', host = ''] = name.split('@')
  return { fact, host, reason: 'it timed out' }
}

function check(topology: Topology, names: string, steps: readonly Step[], answers: readonly Answer[] = []) {
  const plan = { steps, quorums: [] } as unknown as Plan
  return checkQueriesAnswered(topology, { plan, facts: toFacts(answers) }, names.split(' ').map(toQuery))
}

const rate = (...args: Parameters<typeof check>): string =>
  check(...args)
    .map(({ severity }) => severity)
    .join()
const volumes = loadExample('volumes')
const deploy = buildStep('stack.deploy@m1:shop')

it.each([
  ['engine', 'docker.swarm ucp.node dtr.replica dtr.data volume.copies', [true, true, false]],
  ['leader', 'docker.nodes docker.members docker.objects stack.nodes volume.uses', [true, false, false]],
  [
    'nothing',
    'docker.asleep inventory.loss inventory.sample storage.images service.data',
    [true, true, true],
  ],
])('owes no answer only while what a fact needs is down: %s', (_, names, expected) => {
  const states: Answer[][] = [[isLeading('m1')], [], [[engineQuery(volumes, 'm1'), { running: false }]]]
  for (const fact of names.split(' '))
    expect(
      states.map(state => isAnswerOwed({ fact, host: 'm1' }, false, toFacts(state))),
      fact,
    ).toEqual(expected)
})

it.each([true, false])('owes any other answer only after a timeout: %s', hasTimedOut => {
  expect(isAnswerOwed(toQuery('os.clock@m1'), hasTimedOut, new Map())).toBe(hasTimedOut)
})

it.each([
  ['volume.uses@m1', 'stack.deploy@m1', 'error'],
  ['stack.nodes@m1', 'stack.deploy@m1', 'error'],
  ['os.clock@m1', 'stack.deploy@m1', 'warning'],
  ['inventory.sample@m1', 'stack.deploy@m1', 'warning'],
  ['docker.swarm@m1', 'docker.start@w2', 'error'],
  ['docker.swarm@w1', 'docker.start@w2', 'warning'],
  ['docker.swarm@w1', 'docker.start@w2 swarm.joinWorker@w1', 'error'],
  ['docker.swarm@w1', 'docker.start@w2 swarm.strike@m1', 'error'],
  ['volume.copies@w1', 'stack.deploy@m1', 'error'],
  ['volume.copies@m1', 'stack.deploy@m1', 'warning'],
  ['volume.copies@w1', 'volume.stop@m1 volume.restore@w2', 'warning'],
  ['volume.copies@w2', 'volume.stop@m1 volume.restore@w2', 'error'],
])('without %s, a plan with %s gets one %s', (name, ids, severity) => {
  const homes = { shop_orders: { home: { host: 'w1' } }, shop_uploads: { home: { host: 'w2' } } }
  const uses: Answer = [volumeUsageQuery(volumes, 'm1'), { volumes: homes, held: [] }]
  expect(
    rate(
      volumes,
      name,
      ids.split(' ').map(id => buildStep(id)),
      [uses],
    ),
  ).toBe(severity)
})

it.each<[string, string, object, string]>([
  ['a volume may lie anywhere', 'volume.copies@m1', {}, 'error'],
  ['there is no volume', 'stack.nodes@m1', { stacks: [] }, 'warning'],
  ['only a stack is released', 'docker.swarm@m1', { only: { stacks: [] } }, 'warning'],
  ['DTR has a backup', 'dtr.replica@d1', { dtr: { replicas: [1] } }, 'error'],
  ['DTR has a quorum', 'dtr.replica@d1', { dtr: { replicas: [1, 2, 3] }, backup: undefined }, 'error'],
  ['DTR has left the playbook', 'dtr.replica@d1', { backup: undefined }, 'error'],
  ['DTR has neither', 'dtr.replica@d1', { dtr: { replicas: [1] }, backup: undefined }, 'warning'],
])('if %s, a missing %s is rated by that', (_, name, changes, severity) => {
  expect(rate({ ...volumes, ...changes }, name, [deploy])).toBe(severity)
})

it('lets a plan mend a storage that is seen to be unreadable', () => {
  const topology = loadExample('registry-ha')
  const unreadable: Answer = [
    sharedFilesQuery(topology, 'r1') ?? expect.fail(),
    { unreadable: 'stale handle' },
  ]
  expect(rate(topology, 'storage.images@r1', [deploy])).toBe('error')
  expect(rate(topology, 'storage.images@r1', [deploy], [unreadable])).toBe('warning')
})

it('refuses no plan that is done, or only waits', () => {
  const [query, is] = isLeading('m1')
  const wait = { await: [], withinSeconds: 1 }
  const steps = [{ ...deploy, goal: [{ ...query, is }] }, buildStep('stack.wait@m1', { run: [wait] })]
  expect(rate(volumes, 'volume.uses@m1', steps, [isLeading('m1')])).toBe('warning')
  expect(rate(volumes, 'volume.uses@m1', [{ ...deploy, run: [...deploy.run, wait] }])).toBe('error')
})

it.each([
  ['restore.swarm@m1', 'irreversible', 'error'],
  ['restore.swarm@m1', 'interrupts', 'warning'],
  ['step.command@m1', 'irreversible', 'warning'],
] as const)('the unread goal of %s, with the risk %s, gets one %s', (id, risk, severity) => {
  const goal = [{ fact: 'os.file', host: 'm1', is: null }]
  expect(rate(volumes, 'os.file@m1', [buildStep(id, { risk, goal })])).toBe(severity)
})

it('accepts only the query and the host that are named', () => {
  const accepts = [{ code: 'RB1151', query: 'volume.copies', host: 'm1', reason: 'looked by hand' }]
  const names = 'volume.copies@m1 volume.copies@w1 volume.uses@m1'
  expect(rate({ ...volumes, accepts }, names, [deploy])).toBe('note,error,error')
})

it('names host, query and error, and warns once for each host', () => {
  const findings = check(volumes, 'volume.uses@m1 a@w1 a@w1 b@w1 c@w1 a@w2 b@w2 c@w2 d@w2', [deploy])
  expect(findings.map(({ code, message }) => `${code} ${message}`)).toEqual([
    'RB1151 cannot tell whether this plan would lose data or a quorum: m1 was queried twice for volume.uses, and it timed out',
    'RB1152 w1 was queried twice for a, b, c, and it timed out',
    'RB1152 w2 was queried twice for a, b, c and others, and it timed out',
  ])
  expect(findings[0]?.help).toMatch(/^check the load.*query: volume.uses, host: m1/)
})
