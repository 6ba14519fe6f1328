import { beforeAll, expect, it } from 'vitest'
import { loadStepTools } from '../../../../src/steps/language/interpreters.ts'
import { openSessions } from '../../../../src/run/runtime.ts'
import { listFileChanges } from '../../../../src/views/fileChange.ts'
import { listChangeDetails } from '../../../../src/views/stepDetails.ts'
import { readCurrentFiles } from '../../../../src/workflow/plans/currentFiles.ts'
import { createSetup, step, topologyOf } from '../../steps/toy.ts'

beforeAll(loadStepTools)

it.each<[string, string, string]>([
  ['with the lines around it', '0644', ' a\n password (hidden)\n-old\n+new\n b'],
  ['alone where only the owner may read the file', '0600', '-(hidden line)\n+new'],
  ['alone where only a group may read the file', '0640', '-(hidden line)\n+new'],
])('a terminal shows what an edit changes, %s', async (_, mode, expected) => {
  const topology = topologyOf([
    step({ kind: 'line', path: '/etc/a', line: 'new', match: '^old', state: 'present', create: false }),
  ])
  const setup = createSetup(topology)
  const host = setup.simulation.hosts['m1']
  if (host) host.files['/etc/a'] = { content: 'a\npassword hunter3\nold\nb\n', mode }
  const { plan, facts } = await setup.plan()
  const sessions = openSessions(topology.hosts, setup.runtime.connect)
  const present = (await readCurrentFiles({ plan, facts, findings: [] } as never, setup.runtime, sessions))(
    'operator',
  )
  const [change] = plan.steps.flatMap(one => listFileChanges(one, new Map(Object.entries(present))))
  expect(change).toMatchObject({ path: '/etc/a', added: 1, removed: 1 })
  expect(change?.diff.split('\n').slice(3).join('\n')).toBe(expected)
  expect(JSON.stringify([plan, [...facts], present])).not.toContain('hunter3')
})

it.each([
  [{ kind: 'replace', match: '5432', with: '6432' }, '+(hidden line)'],
  [{ kind: 'replace', match: '^pool.*', with: 'pool 9' }, '+pool 9'],
  [{ kind: 'line', line: 'new', section: 'main', state: 'present', create: false }, '+[main]\n+new'],
] as const)('an edit of a private file shows only lines of the playbook: %j', async (edit, expected) => {
  const topology = topologyOf([step({ ...edit, path: '/etc/a' })])
  const setup = createSetup(topology)
  const host = setup.simulation.hosts['m1']
  if (host) host.files['/etc/a'] = { content: 'pool 5\ndb:5432:shop:ann:hunter3', mode: '0640' }
  const { plan, facts } = await setup.plan()
  const sessions = openSessions(topology.hosts, setup.runtime.connect)
  const present = (await readCurrentFiles({ plan, facts, findings: [] } as never, setup.runtime, sessions))(
    'operator',
  )
  expect(Object.values(present).join()).toContain(expected)
  expect(JSON.stringify([plan, [...facts], present])).not.toContain('hunter3')
})

it('a plan shows the commit that a checkout leaves', async () => {
  const topology = topologyOf([step({ kind: 'git', url: '/srv/origin', path: '/srv/a', version: 'v2' })])
  const setup = createSetup(topology)
  const host = setup.simulation.hosts['m1']
  if (host) host.files['/srv/a/.git/HEAD'] = { content: `/srv/origin ${'ab'.repeat(20)}\n`, mode: '0644' }
  const { plan, facts } = await setup.plan()
  const sessions = openSessions(topology.hosts, setup.runtime.connect)
  const present = (await readCurrentFiles({ plan, facts, findings: [] } as never, setup.runtime, sessions))(
    'operator',
  )
  const report = { plan, facts, present: new Map(Object.entries(present)) }
  expect(plan.steps.flatMap(planned => listChangeDetails(report as never, planned, false))).toEqual([
    { type: 'note', text: 'from commit abababababab to v2' },
  ])
})
