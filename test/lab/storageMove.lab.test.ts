import { mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { afterAll, beforeAll, describe, expect, test } from 'vitest'
import { parseDocument } from 'yaml'
import { whyMissing } from '../support/programs.ts'
import { type Lab, labDown, labUp } from './harness.ts'
import { machineAddress, storageMount } from './layout.ts'
import { whyNoLab } from './machine.ts'
import { type Minio, startMinio } from './minio.ts'
import { stopAtFirstFailure } from './ordered.ts'
import { adminPassword, writePlaybook } from './playbook.ts'
import { PushingClient } from './pushingClient.ts'
import { outputOf, runbook } from './run.ts'
import { get } from './vendor.ts'

const reason = (await whyNoLab()) ?? whyMissing('minio', 'mc')
if (reason !== undefined) console.warn(`skipped: this machine cannot carry a lab: ${reason}`)

/** Each image adds some 15 files and folders, which every comparison reads through the lab's slow stand-in for NFS. */
const PUSHES_PER_SECOND = 2
const LAST_COPY = /\] Copy the remaining files/
const SWITCH = /\] Move the registry to/

describe.skipIf(reason !== undefined)("DTR's images move to another storage while a client pushes", () => {
  stopAtFirstFailure()
  const directory = mkdtempSync(join(tmpdir(), 'runbook-lab-'))
  const cluster = { managers: ['m1'], workers: [], replicas: ['d1'] }
  let lab: Lab
  let minio: Minio | undefined
  let client: PushingClient

  beforeAll(async () => {
    await labDown()
    lab = await labUp({ hosts: ['m1', 'd1', 'lb1'] })
    minio = await startMinio(machineAddress(lab.layout), ['images'])
    writeFileSync(join(directory, 'access.key'), minio.accessKey, { mode: 0o600 })
    writeFileSync(join(directory, 'secret.key'), minio.secretKey, { mode: 0o600 })
    writePlaybook(lab, directory, cluster)
    outputOf(await runbook(directory, ['apply', 'lab.yml', '--yes']))
    const url = `https://${lab.host('lb1').address}`
    await get(lab, `${url}/api/v0/repositories/admin`, `-u 'admin:${adminPassword}' -d '{"name":"app"}'`)
    const route = { url, prefix: '', password: adminPassword, tokenQuery: 'service=dtr' }
    client = new PushingClient(route, ['admin/app'], PUSHES_PER_SECOND)
    await client.during('before', () => Promise.resolve())
  })
  afterAll(async () => {
    minio?.stop()
    await labDown()
    rmSync(directory, { recursive: true, force: true })
  })

  function applyStorage(storage: object, killAt: RegExp) {
    const accept = { RB0869: 'the images are made by this test' }
    const file = writePlaybook(lab, directory, { ...cluster, storage, accept })
    const playbook = parseDocument(readFileSync(file, 'utf8'))
    playbook.setIn(['dtr', 'moveImages'], true)
    writeFileSync(file, String(playbook))
    return runbook(directory, ['apply', 'lab.yml', '--yes'], killAt)
  }

  /** Applies the new storage. The command is killed when it prints `killAt`, and resumed. */
  async function move(storage: object, killAt: RegExp): Promise<void> {
    await client.during('move', async () => {
      const killed = await applyStorage(storage, killAt)
      expect(killed.code, killed.err + killed.out).toBeUndefined()
      const resumed = await runbook(directory, ['resume'])
      console.info(outputOf(resumed))
      expect(killed.out + killed.err + resumed.out + resumed.err).not.toContain(minio?.secretKey)
    })
    const before = client.acknowledged.length
    await client.during('afterwards', async () => {
      expect(outputOf(await runbook(directory, ['apply', 'lab.yml', '--yes']))).toMatch(/\b0 changes\b/)
    })
    expect(client.acknowledged.length).toBeGreaterThan(before)
  }

  const folder = { kind: 'path', path: `${storageMount}/new` }

  test('to another folder', async () => {
    await lab.host('d1').must(`mkdir ${folder.path}`)
    await move(folder, SWITCH)
    await lab.host('d1').must(`rm -r ${storageMount}/docker`)
    expect(await client.findLost(client.route)).toEqual([])
  })

  test('to a bucket', async () => {
    const keys = { accessKey: 'file:access.key', secretKey: 'file:secret.key' }
    const place = { bucket: 'images', rootDirectory: '/dtr', region: 'us-east-1', endpoint: minio?.endpoint }
    await move({ kind: 's3', ...place, ...keys, secure: false }, LAST_COPY)
    await lab.host('d1').must(`rm -r ${folder.path}/docker`)
    expect(await client.findLost(client.route)).toEqual([])
  })

  // The stand-in keeps an object store whatever `reconfigure` says, so this ends before the switch.
  test('from the bucket to a folder, up to the switch', async () => {
    const killed = await applyStorage(folder, SWITCH)
    expect(killed.code, killed.err + killed.out).toBeUndefined()
    const links = await lab.host('d1').must(`cd ${folder.path} && grep -r '' --include=link docker`)
    for (const { tag, digest } of client.acknowledged)
      expect(links).toContain(`/tags/${tag}/current/link:${digest}`)
  })
})
