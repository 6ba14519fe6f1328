import { expect, it } from 'vitest'
import { explainWhyDtrReplicaWillNeverServe } from '../../../src/diagnosis/deadEnds.ts'
import { factKey } from '../../../src/plan/fact.ts'
import type { Json } from '../../../src/plan/step.ts'
import { dtrHelperContainerQuery, dtrReplicaQuery } from '../../../src/products/dtr/queries.ts'

const host = 'd2'
const serves = { fact: 'dtr.ping', host, is: { code: 200 } }

it.each<[string, Json, Json, boolean]>([
  ['its containers are gone', null, { running: false }, true],
  ["DTR's installer is at work", null, { running: true }, false],
  ['it has containers', { df4b9961c4fb: { containers: 9 } }, { running: false }, false],
])('tells whether the wait for a replica is a dead end if %s', (_, replicas, helper, isDeadEnd) => {
  const facts = new Map([
    [factKey(dtrReplicaQuery({ host })), replicas],
    [factKey(dtrHelperContainerQuery({ host })), helper],
  ])
  expect(explainWhyDtrReplicaWillNeverServe(serves, facts, []) !== undefined).toBe(isDeadEnd)
})
