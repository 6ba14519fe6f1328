import { expect, it } from 'vitest'
import { products } from '../../../src/procedures/catalog/products.ts'
import { indexFactDefinitions } from '../../../src/workflow/observe/connect.ts'
import type { Json } from '../../../src/plan/step.ts'
import { describeWhatStepWaitsFor } from '../../../src/views/waiting.ts'

const facts = indexFactDefinitions(products)
const node = { role: 'manager', state: 'ready', reachability: 'reachable' }
const containers = { 'ucp-auth-store': { up: true }, 'ucp-kv': { up: true } }
const database = { count: 3, healthy: 3, writable: true, connected: true, tablesReady: true }

it.each<readonly [string, string, Json | undefined, Json, Json, string]>([
  [
    'ucp.ping',
    'm2',
    { port: 443 },
    { status: 200, healthy: true },
    null,
    'UCP on m2: nothing listens on its port',
  ],
  [
    'ucp.ping',
    'm2',
    { port: 443 },
    { status: 200, healthy: true },
    { status: 500, healthy: false },
    'UCP on m2: it answers with HTTP 500 instead of 200',
  ],
  [
    'docker.node',
    'm1',
    { name: 'm2' },
    node,
    { ...node, state: 'unknown' },
    'm2 in the swarm: the node is not ready yet',
  ],
  [
    'docker.containers',
    'm3',
    { prefix: 'ucp-' },
    containers,
    { 'ucp-kv': { up: false } },
    'containers on m3: no ucp-auth-store yet, ucp-kv not up yet',
  ],
  [
    'dtr.cluster',
    'd1',
    { password: { secret: 'env:X' } },
    { members: { df4b: { ok: true } } },
    { ...database, members: {} },
    'the DTR database on d1: no df4b yet',
  ],
  [
    'dtr.ping',
    'd1',
    { port: 443 },
    { code: 200, healthy: true },
    { code: 503, healthy: false, error: 'storage: registry is not reachable' },
    'DTR on d1: it answers with HTTP 503: storage: registry is not reachable',
  ],
  [
    'dtr.helper',
    'd1',
    undefined,
    { running: false },
    { running: true, left: false, since: '2024-01-01T03:04:05.000Z' },
    'the DTR installer on d1: the container dtr-phase2 has been running there since 2024-01-01 03:04:05 UTC. A few minutes are normal. If `docker logs dtr-phase2` shows no new output, it is stuck: run `docker rm --force dtr-phase2` on d1',
  ],
  ['dtr.member', 'd1', { id: 'df4b' }, null, { ok: true }, 'replica df4b in the DTR database: still there'],
  [
    'docker.tasks',
    'm1',
    { id: 'x' },
    { running: 0 },
    { running: 3 },
    'tasks to leave the node: 3 still running',
  ],
  [
    'docker.node',
    'm1',
    { name: 'm2' },
    node,
    { ...node, reachability: 'unreachable' },
    'm2 in the swarm: the other managers cannot reach the node',
  ],
  [
    'docker.node',
    'm1',
    { name: 'm2' },
    node,
    { ...node, state: 'down' },
    'm2 in the swarm: the manager is listed as down',
  ],
  [
    'dtr.cluster',
    'd1',
    undefined,
    { whole: true },
    { ...database, whole: false, healthy: 2 },
    'the DTR database on d1: 2 of 3 replicas are healthy',
  ],
  ['some.thing', 'a', undefined, { up: true }, null, 'some.thing on a: nothing seen yet'],
  [
    'some.thing',
    'a',
    undefined,
    { status: 200, healthy: true },
    { status: 500, healthy: false },
    'some.thing on a: answers with HTTP 500; waiting for 200',
  ],
  ['some.thing', 'a', undefined, true, false, 'some.thing on a: the answer is no instead of yes'],
])('%s at %s is put in words', (fact, host, args, is, observed, words) => {
  const check = { fact, host, is, ...(args !== undefined && { args }) }
  expect(describeWhatStepWaitsFor(check, observed, facts)).toBe(`waits for ${words}`)
})
