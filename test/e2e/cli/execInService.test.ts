import { once } from 'node:events'
import { writeFileSync } from 'node:fs'
import { type AddressInfo, createServer } from 'node:net'
import { join } from 'node:path'
import { expect, it, onTestFinished } from 'vitest'
import { createSteadyClock } from '../../../src/adapters/terminal/steadyClock.ts'
import { exec } from '../../../src/cli/commands/exec.ts'
import { findRunningTask } from '../../../src/cli/commands/execInService.ts'
import { exit } from '../../../src/os/exit.ts'
import type { Sessions } from '../../../src/run/runtime.ts'
import { captureIo } from './captureIo.ts'
import { createTempFolder } from '../../support/tempFolder.ts'

it("asks before it changes something in a service's task, and calls no host after a no", async () => {
  // Simulated tasks run no commands, so the host is a port that hangs up.
  let calls = 0
  const host = createServer(socket => (calls++, socket.destroy())).listen(0, '127.0.0.1')
  await once(host, 'listening')
  const folder = createTempFolder(onTestFinished)
  onTestFinished(() => void host.close())
  writeFileSync(join(folder, 'shop.yml'), "version: '3.8'\nservices: { db: { image: 'db:1' } }\n")
  writeFileSync(
    join(folder, 'site.yml'),
    `runbook: 1
name: site
ssh: { port: ${(host.address() as AddressInfo).port} }
hosts: { m1: 127.0.0.1 }
docker: { version: '26.1' }
swarm: { managers: [m1] }
stacks: { shop: { files: [shop.yml] } }
`,
  )
  const questions: string[] = []
  const question = (text: string) => (questions.push(text), Promise.resolve('n'))
  const { io } = captureIo(folder, { interactive: true, question, clock: createSteadyClock() })
  const args = { where: 'shop_db', playbook: 'site.yml', write: true, yes: false, json: false }
  const outcome = await exec({ ...args, '--': ['dropdb', 'shop'] }, io).catch((error: unknown) => error)
  expect([questions, calls]).toEqual([['Run dropdb shop\nin shop_db? [y/N] '], 0])
  expect(outcome).toMatchObject({ exit: 'unanswered' })
})

const listing = (status: string) => exit(0, `0a1b shop_db.1.x Up 2 minutes (${status})\n`)

it.each([
  [listing('unhealthy'), listing('healthy'), { host: 'w1', isHealthy: true }],
  [listing('health: starting'), listing('healthy'), { host: 'w1', isHealthy: true }],
  [exit(1), listing('unhealthy'), { host: 'w1', isHealthy: false }],
  [exit(1), exit(0), { exit: 'unreachable' }],
  [exit(0), exit(0), { exit: 'failed' }],
])('prefers a healthy task, and says that none runs only if all hosts answer: %#', async (m1, w1, wanted) => {
  const to = (host: string) => Promise.resolve({ probe: () => Promise.resolve([host === 'm1' ? m1 : w1]) })
  const task = findRunningTask('shop_db', ['m1', 'w1'], { to } as unknown as Sessions)
  expect(await task.catch((error: unknown) => error)).toMatchObject(wanted)
})
