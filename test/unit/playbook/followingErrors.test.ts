import { expect, it } from 'vitest'
import { checkPlaybookText } from '../../../src/workflow/observe/load.ts'

const SWARM = `runbook: 1
name: x
hosts: { h: 192.0.2.1 }
docker: { version: '28.5' }
swarm: { managers: [h] }
`

async function listErrors(sections: string): Promise<readonly string[]> {
  const { diagnostics } = await checkPlaybookText(SWARM + sections)
  return diagnostics.filter(({ severity }) => severity === 'error').map(({ code }) => code)
}

it.each([
  'backup: { to: { directory: b }, encript: { identity: "file:key" } }',
  'backup: { to: { directory: b } }\nacept: [{ code: RB0523, reason: it is a test }]',
  'services: { db: { healthy: "true", handOver: "true", leeder: "true" } }',
  'services: { db: { healthy: "true", data: { dump: "true", laod: "true" } } }',
])('a misspelt key is the only error in %j', async sections => {
  expect(await listErrors(sections)).toEqual(['RB0122'])
})

it('an unknown key hides no error of another section', async () => {
  const sections = 'ssh: { usr: ann }\nservices: { db: { healthy: "true", handOver: "true" } }'
  expect(await listErrors(sections)).toEqual(['RB0122', 'RB1420'])
})
