import { expect, it } from 'vitest'
import { compilePlan } from '../../../../src/compile/compile.ts'
import {
  keepFailedOldMembersStopped,
  listHostsLeftOutOfRebuiltCluster,
} from '../../../../src/procedures/faults/abandonedHosts.ts'
import { buildFaultSteps } from '../../../../src/procedures/faults/faults.ts'
import { findRecipeByName } from '../../../../src/procedures/recover/recipes.ts'
import { example } from '../../products/dtr/onSimulator.ts'

it('keeps the lost managers of a swarm without UCP off once the swarm is rebuilt', () => {
  const topology = example('swarm-ha')
  const products = findRecipeByName('swarm-quorum-loss')?.products(['m2', 'm3']) ?? []
  const plan = compilePlan(topology, '', products, new Map())
  expect(listHostsLeftOutOfRebuiltCluster(plan, topology)).toEqual(['m2', 'm3'])
  const { steps } = keepFailedOldMembersStopped(plan, topology, [{ fault: 'off', host: 'm2' }])
  expect(JSON.stringify(steps.find(({ kind }) => kind === 'docker.refound'))).toContain(
    'runbook-drill-give-up',
  )
})

it.each([
  [{ region: 'eu-west-1' }, 's3.eu-west-1.amazonaws.com'],
  [{ region: 'cn-north-1' }, 's3.cn-north-1.amazonaws.com.cn'],
  [{ endpoint: 'https://minio.example.com:9000' }, 'minio.example.com'],
  [{ endpoint: 'minio.example.com:9000' }, 'minio.example.com'],
])('cuts a host off from the S3 server of %j', (settings, server) => {
  const topology = example('dtr-5-s3')
  if (topology.storage.kind !== 's3') throw new Error('dtr-5-s3 stores its images in S3')
  const { endpoint: _, ...storage } = topology.storage
  const fault = { do: 'cut-storage', hosts: ['d1'], peers: [], undoAfterSeconds: 60 } as const
  const [step] = buildFaultSteps([fault], { ...topology, storage: { ...storage, ...settings } }, 'd', 'p')
  expect(step?.run.flatMap(op => ('exec' in op ? op.exec.argv : [])).at(-1)).toBe(server)
})
