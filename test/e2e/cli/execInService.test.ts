import { once } from 'node:events'
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs'
import { type AddressInfo, createServer } from 'node:net'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { expect, it, onTestFinished } from 'vitest'
import { createSteadyClock } from '../../../src/adapters/terminal/steadyClock.ts'
import { exec } from '../../../src/cli/commands/exec.ts'
import { captureIo } from './captureIo.ts'

it("asks before it changes something in a service's task, and calls no host after a no", async () => {
  // Simulated tasks run no commands, so the host is a port that hangs up.
  let calls = 0
  const host = createServer(socket => (calls++, socket.destroy())).listen(0, '127.0.0.1')
  await once(host, 'listening')
  const folder = mkdtempSync(join(tmpdir(), 'runbook-exec-'))
  onTestFinished(() => {
    host.close()
    rmSync(folder, { recursive: true })
  })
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
