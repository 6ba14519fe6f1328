import { mkdtempSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { afterAll, beforeAll, describe, expect, test } from 'vitest'
import type { Lab } from './harness.ts'
import { labDown, labUp } from './harness.ts'
import { layout, machineAddress } from './layout.ts'
import { whyNoLab } from './machine.ts'
import { type ObjectStore, startObjectStore } from './objectStore.ts'
import { stopAtFirstFailure } from './ordered.ts'
import { writePlaybook } from './playbook.ts'
import { runbook, type RunbookEnd } from './run.ts'

const reason = await whyNoLab()
if (reason !== undefined) console.warn(`skipped: this machine cannot carry a lab: ${reason}`)

/** The hosts know the store's name from their own file, which no container sees. */
describe.skipIf(reason !== undefined)('an object store that only the hosts reach', () => {
  let lab: Lab
  let store: ObjectStore
  let directory: string
  stopAtFirstFailure()
  const hosts = ['m1', 'd1', 'd2', 'd3', 'lb1']
  const playbook = (endpoint: string): void => {
    const { bucket, region } = store
    const keys = { accessKey: 'file:access.key', secretKey: 'file:secret.key' }
    writePlaybook(lab, directory, {
      managers: ['m1'],
      workers: [],
      balancer: undefined,
      storage: { kind: 's3', bucket, region, endpoint, ...keys, secure: false },
    })
  }
  const readOutput = async (...words: string[]): Promise<RunbookEnd> => {
    const began = Date.now()
    const end = await runbook(directory, words)
    console.info(
      `${words.join(' ')}: exit ${String(end.code)}, ${((Date.now() - began) / 1000).toFixed(0)} s`,
    )
    expect(`${end.out}${end.err}`).not.toContain(store.secretKey)
    return end
  }
  beforeAll(async () => {
    await labDown()
    lab = await labUp({ hosts })
    const address = machineAddress(layout())
    store = await startObjectStore(address)
    await Promise.all(
      hosts.map(async host => await lab.host(host).exec(`echo '${address} store.lab' >>/etc/hosts`)),
    )
    directory = mkdtempSync(join(tmpdir(), 'runbook-lab-'))
    writeFileSync(join(directory, 'access.key'), store.accessKey, { mode: 0o600 })
    writeFileSync(join(directory, 'secret.key'), store.secretKey, { mode: 0o600 })
  })
  afterAll(async () => {
    store.stop()
    await labDown()
    rmSync(directory, { recursive: true, force: true })
  })

  test('stops the run before anybody joins, with the reason', async () => {
    playbook(store.endpoint.replace(/\/\/[^:]+/, '//store.lab'))
    const end = await readOutput('apply', 'lab.yml', '--yes')
    console.info(end.out.slice(-3000), end.err.slice(-2000))
    expect(end.code).toBe(15)
    expect(end.out).toMatch(/503: storage/)
  })

  test('is done when the playbook names one that the registry reaches', async () => {
    playbook(store.endpoint)
    const end = await readOutput('apply', 'lab.yml', '--yes')
    expect(end.code, `${end.out.slice(-4000)}\n${end.err.slice(-2000)}`).toBe(0)
    expect((await readOutput('apply', 'lab.yml', '--yes')).out).toMatch(/\b0 changes\b/)
  })
})
