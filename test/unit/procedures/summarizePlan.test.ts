import { expect, it } from 'vitest'
import type { Host, Json, Step } from '../../../src/plan/step.ts'
import { summarizePlan } from '../../../src/procedures/catalog/summarizePlan.ts'
import { volumeScriptOp } from '../../../src/products/volumes/ops.ts'
import { swapScript } from '../../../src/products/volumes/scripts.ts'
import { plan } from '../views/sample.ts'

/** Summarizes steps by their ids. A step's kind is the start of its id, and it has work unless `facts` say `done@ID: true`. */
function summarize(ids: readonly string[], facts: { readonly [key: string]: Json | undefined } = {}): string {
  const steps = ids.map((id): Step => {
    const [kind, host = ''] = id.split(/[@:]/)
    const goal = [{ fact: 'done', host: id, is: true }]
    const run = id.endsWith(':db') ? [volumeScriptOp(host, swapScript, 'swap', [])] : []
    return { ...(plan.steps[0] as Step), id, kind: kind as Step['kind'], host, goal, run }
  })
  const hosts = { ...plan.hosts, d2: plan.hosts['gate'] as Host }
  const answers = { ...Object.fromEntries(ids.map(id => [`done@${id}`, false])), ...facts }
  const known = Object.entries(answers).filter((entry): entry is [string, Json] => entry[1] !== undefined)
  return summarizePlan({ ...plan, hosts, quorums: [], steps }, new Map(known))
}

const replicaOnD2 = { 'dtr.replica@d2': { aaa: { version: '2.9.1' } } }

it.each([
  [['dtr.remove@d1:aaa'], 'The replica d2 leaves.'],
  [['dtr.remove@d1:aaa', 'dtr.join@d2'], 'The replica d2 rejoins.'],
  [['dtr.remove@d1:aaa', 'ucp.joinWorker@d4', 'dtr.join@d4'], 'The replica d2 is replaced by d4.'],
  [['dtr.upgrade@d1:2.9.9', 'dtr.upgrade@d1:2.10.0'], 'DTR 2.9.1 becomes 2.10.0.'],
  [['service.add@e4:etcd', 'service.remove@e1:etcd:10.0.0.2'], 'The etcd member node-2 is replaced by e4.'],
  [['restore.dtr@d1', 'volume.restore@w1:db'], "Restores DTR's metadata and volume db from a backup."],
  [['restore.swarm@m1', 'volume.restore@w1:kept'], 'Restores the swarm from a backup.'],
  [['docker.start@d2'], 'Starts Docker Engine on d2.'],
  [['step.command@d2'], ''],
])('summarizes %j', (ids, sentence) => {
  expect(summarize(ids, replicaOnD2)).toBe(sentence)
})

it('leaves out a step that is done, and does not promise a step that may be done', () => {
  const ids = ['dtr.join@d4', 'dtr.join@d5']
  expect(summarize(ids, { 'done@dtr.join@d4': true })).toBe('The replica d5 joins.')
  expect(summarize(ids, { 'done@dtr.join@d4': undefined })).toBe('The replicas d4 and d5 join, if needed.')
})

it('does not call a load balancer new if its host has not answered', () => {
  const ids = ['loadBalancer.install@lb2']
  expect(summarize(ids, { 'loadBalancer.haproxy@lb2': null })).toBe('The load balancer lb2 joins.')
  expect(summarize(ids)).toBe('')
})
