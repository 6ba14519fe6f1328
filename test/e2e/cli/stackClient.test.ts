import { writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { afterAll, beforeAll, expect, it } from 'vitest'
import { getOsState } from '../../../src/os/bareHost.ts'
import { type Operated, operate } from './operated.ts'

const PLAYBOOK = `runbook: 1
name: site
hosts: { m1: 198.51.100.11 }
docker: { version: '20.10' }
swarm: { managers: [m1] }
stacks: { shop: { files: [compose.yml] } }
`

let site: Operated
beforeAll(async () => {
  site = await operate('stack', '')
  const os = getOsState(site.simulation, 'm1')
  os.packages['docker.io'] = '20.10.24'
  os.services['docker'] = { active: true, enabled: true }
  writeFileSync(join(site.folder, 'site.yml'), PLAYBOOK)
})
afterAll(() => site.close())

function arrange(client: string, keys: string): void {
  getOsState(site.simulation, 'm1').client = client
  writeFileSync(
    join(site.folder, 'compose.yml'),
    `version: '3.8'\nservices:\n  one: { image: 'one:1', ${keys} }\n`,
  )
}

it("a job is refused by the manager's client, not by the engine's version", async () => {
  arrange('20.10.24', 'deploy: { mode: replicated-job }')
  const refused = await site.type('runbook apply site.yml --yes')
  expect(refused.code).toBe(12)
  expect(refused.text).toContain('the Docker CLI 20.10.24 on m1 rejects compose.yml:3: Unknown mode')
  arrange('29.5.2', 'deploy: { mode: replicated-job }')
  expect(await site.type('runbook plan site.yml')).toMatchObject({
    code: 0,
    text: expect.not.stringContaining('RB1402') as string,
  })
})

it('ports that a later client sorts are no change', async () => {
  arrange('29.5.2', "ports: ['53:53/udp', '53:53/tcp']")
  const { code, text } = await site.type('runbook apply site.yml --yes')
  expect(code, text).toBe(0)
  expect((await site.type('runbook plan site.yml')).text).toContain('no changes')
})
