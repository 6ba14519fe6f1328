import { expect, it } from 'vitest'
import { exitWithLines } from '../../../../src/os/exit.ts'
import { buildEnvToCompareRestoreWithLive } from '../../../../src/products/volumes/compareWithLive.ts'
import { heldFact, volumeUsageFact } from '../../../../src/products/volumes/facts.ts'

const ARGS = { stacks: ['shop'], volumes: { db: 'shop' }, services: ['shop_db'] }

/** A swarm whose one service runbook has scaled to 0. `records` are the texts of the volume's configs, by their Raft index. */
function describeSwarm({ taskState = 'shutdown', records = {} as Record<number, string> }) {
  const node = { ID: 'n', Status: { State: 'ready' }, Description: { Hostname: 'w1' } }
  const configs = Object.entries(records).map(([index, text]) => ({
    CreatedAt: '2026-01-01T00:00:00Z',
    Version: { Index: Number(index) },
    Spec: { Name: 'record', Labels: { 'runbook.volume': 'db' }, Data: btoa(text) },
  }))
  const TaskTemplate = { ContainerSpec: {} }
  const Mode = { Replicated: { Replicas: 0 } }
  const service = {
    ID: 's',
    Spec: { Name: 'shop_db', Labels: { 'runbook.held': '1 w1' }, Mode, TaskTemplate },
  }
  const task = { ServiceID: 's', NodeID: 'n', Status: { State: taskState }, Spec: TaskTemplate }
  return exitWithLines([[node], configs, [service], [task]].map(answer => JSON.stringify(answer)))
}

it.each(['preparing', 'starting', 'running'])('a service is not stopped while a task is %s', taskState => {
  expect(heldFact.parse(describeSwarm({ taskState }), ARGS)?.isStopped).toBe(false)
  expect(heldFact.parse(describeSwarm({}), ARGS)?.isStopped).toBe(true)
})

it("the newer of a volume's two records counts, with all its former hosts", () => {
  const records = { 9: 'w1', 10: 'w3 5 filled id former=w1 former=w2' }
  expect(volumeUsageFact.parse(describeSwarm({ records }), ARGS)?.volumes['db']?.home).toMatchObject({
    host: 'w3',
    formerHosts: ['w1', 'w2'],
  })
})

it.each([
  ['1970-01-01T01:00:00Z', '7200'],
  [undefined, '0'],
])('a backup set of %s must have half of the live rows until second %s', (keptAt, until) => {
  expect(buildEnvToCompareRestoreWithLive('db', keptAt, true).FRESH_UNTIL).toBe(until)
})
