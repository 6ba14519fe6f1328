// Moves two real registries from a folder to MinIO, back, and to another folder, while a client pushes.
// The steps are those that `apply` plans. This file stands in for the engine, systemd and the balancer.
import assert from 'node:assert/strict'
import { spawn } from 'node:child_process'
import { once } from 'node:events'
import { mkdirSync, readdirSync, truncateSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { text } from 'node:stream/consumers'
import { setTimeout as sleep } from 'node:timers/promises'
import { checkHolds } from '../../../src/plan/check.ts'
import { factKey, type Facts } from '../../../src/plan/fact.ts'
import type { Check, Command, FactRef, Json, Step } from '../../../src/plan/step.ts'
import type { StorageSpec, Topology } from '../../../src/playbook/topology.ts'
import { convergeRegistry } from '../../../src/procedures/apply/registry/converge.ts'
import { listRegistryFindings } from '../../../src/procedures/apply/registry/findings.ts'
import { registry } from '../../../src/procedures/catalog/registry.ts'
import { registryMemberQuery } from '../../../src/products/registry/facts.ts'
import { runningQuery } from '../../../src/products/registry/running.ts'
import { whyMissing } from '../../support/programs.ts'
import {
  digestOf,
  freePort,
  Members,
  missing,
  playbookOn,
  resolveValue,
} from '../../unit/products/registry/real.ts'

const lack = missing ?? whyMissing('minio', 'mc') ?? (process.getuid?.() === 0 ? undefined : 'it needs root')
if (lack !== undefined) throw new Error(`this suite cannot run: ${lack}`)

/** The value of every secret, and so both keys of the bucket. */
const SECRET = 'hard"key\\+1'
const hosts = ['r1', 'r2']
const members = new Members()
const address = `127.0.0.1:${await freePort()}`
const env = {
  ...{ PATH: process.env['PATH'], HOME: members.dir, MINIO_UPDATE: 'off', MINIO_BROWSER: 'off' },
  ...{ MINIO_ROOT_USER: SECRET, MINIO_ROOT_PASSWORD: SECRET },
}
const minio = spawn('minio', ['server', '--address', address, join(members.dir, 'minio')], {
  env,
  stdio: 'ignore',
})
const bucket: StorageSpec = {
  ...{
    kind: 's3',
    bucket: 'images',
    region: 'us-east-1',
    endpoint: `http://${address}`,
    rootDirectory: '/site',
  },
  ...{
    accessKey: { secret: 'key' },
    secretKey: { secret: 'key' },
    secure: false,
    skipVerify: false,
    v4auth: true,
  },
}
const report = (line: string): boolean => process.stdout.write(`${line}\n`)

async function execute(host: string, { argv, stdin = '' }: Command) {
  const [program = '', ...words] = argv.map(word =>
    word === '5000' ? String(members.ports.get(host)) : members.on(host, resolveValue(word, SECRET)),
  )
  const child = spawn(program, words, { env })
  child.stdin.on('error', () => undefined).end(resolveValue(stdin, SECRET))
  const [stdout, stderr] = await Promise.all([text(child.stdout), text(child.stderr), once(child, 'close')])
  return { code: child.exitCode ?? undefined, stdout, stderr }
}

async function readFacts(queries: readonly FactRef[]): Promise<Facts> {
  const facts = new Map<string, Json>()
  for (const query of queries) {
    const fact = registry.facts.find(({ name }) => name === query.fact)
    const answer = fact?.parse(await execute(query.host, fact.probe(query.args)), query.args)
    if (answer !== undefined) facts.set(factKey(query), answer)
  }
  return facts
}

async function requireChecks(checks: readonly Check[]): Promise<void> {
  const facts = await readFacts(checks)
  assert.ok(
    checks.every(check => checkHolds(check, facts)),
    JSON.stringify([...facts.values()]),
  )
}

async function plan(storage: StorageSpec, isAsked: boolean) {
  const { topology: example, spec: usual } = playbookOn(members.images)
  const { loadBalancer: _, ...alone } = example
  const spec = { ...usual, hosts, ...(isAsked && { moveImages: true as const }) }
  const topology: Topology = { ...alone, registry: spec, storage }
  const first = await readFacts(
    hosts.flatMap(host => [registryMemberQuery(spec, host), runningQuery(spec, host)]),
  )
  const steps = convergeRegistry({ topology, facts: first, after: [] })
  const facts = new Map([...first, ...(await readFacts(steps.flatMap(({ requires }) => requires)))])
  const refusals = listRegistryFindings(topology, facts).filter(({ code }) => code === 'RB1057')
  return { steps: steps.filter(({ kind }) => kind !== 'registry.install'), refusal: refusals[0]?.message }
}

async function restart(host: string): Promise<void> {
  await members.stop(host, 'SIGTERM')
  await members.start(host)
}

async function runStep({ id, kind, host, requires, run }: Step, storage: StorageSpec): Promise<void> {
  await requireChecks(requires)
  if (kind === 'registry.member') {
    await members.write(host, { secret: SECRET, storage })
    return restart(host)
  }
  for (const op of run) {
    if ('await' in op) await requireChecks(op.await)
    if (!('exec' in op) || op.exec.argv[3] === 'runbook-registry-finish') continue
    if (op.exec.argv[3] === 'runbook-registry-start') await restart(host)
    else {
      const { code, stdout, stderr } = await execute(host, op.exec)
      assert.equal(code, 0, `${id}: ${stderr}`)
      if (stdout !== '') report(`  ${id}: ${stdout.trim()}`)
    }
  }
}

/** The digest of the last acknowledged push to each repository. Every third push moves the same tag. */
const acknowledged = new Map<string, string>()
let pushes = 0
async function push(): Promise<boolean> {
  const name = ++pushes % 3 === 0 ? 'team/moving' : `team/app${pushes}`
  const digest = await members.push(name).catch(() => 0)
  if (typeof digest === 'string') acknowledged.set(name, digest)
  // A push whose answer was lost may have moved the tag all the same.
  else if (digest === 0) acknowledged.delete(name)
  return typeof digest === 'string'
}

async function move(title: string, storage: StorageSpec): Promise<void> {
  report(title)
  assert.match((await plan(storage, false)).refusal ?? '', /the new storage has \d+ of the \d+ files/)
  const { steps, refusal } = await plan(storage, true)
  assert.equal(refusal, undefined)
  const client = { isPushing: true, taken: 0, refused: 0 }
  const pushing = (async () => {
    while (client.isPushing) {
      client[(await push()) ? 'taken' : 'refused'] += 1
      await sleep(100)
    }
  })()
  try {
    for (const step of steps.filter(({ cleanup }) => !cleanup)) {
      await runStep(step, storage)
      if (!step.id.startsWith('registry.move-layers')) continue
      assert.match((await plan(storage, false)).refusal ?? '', /the new storage has/)
      // A kill has cut a file short, and the last copy must notice.
      if (storage.kind === 'path') cutLayerShort(storage.path)
    }
  } finally {
    client.isPushing = false
    await pushing
  }
  assert.ok(client.taken > 0 && client.refused > 0 && (await push()))
  for (const [name, digest] of acknowledged) {
    const { body } = await members.ask('r1', 'GET', `/v2/${name}/manifests/1`)
    assert.ok(
      digestOf(body) === digest && (await members.hasWhole('r2', name, digest)),
      `${name} stayed behind`,
    )
  }
  report(
    `  ${client.taken} pushes taken meanwhile, ${client.refused} refused; all ${acknowledged.size} tags are whole`,
  )
}

function cutLayerShort(folder: string): void {
  const blobs = join(folder, 'docker/registry/v2/blobs')
  const files = readdirSync(blobs, { recursive: true, encoding: 'utf8' }).filter(name =>
    name.endsWith('/data'),
  )
  truncateSync(join(blobs, files[0] ?? ''), 1)
}

/** Adds more files than one page of a bucket's list has. */
function addGarbage(): void {
  for (let i = 0; i < 1100; i++) {
    const folder = join(members.images, `docker/registry/v2/blobs/sha256/ff/${String(i).padStart(64, 'f')}`)
    mkdirSync(folder, { recursive: true })
    writeFileSync(join(folder, 'data'), 'x'.repeat(i))
  }
}

try {
  const mc = async (...words: string[]) => (await execute('r1', { argv: ['mc', ...words] })).code === 0
  for (
    let tries = 0;
    !((await mc('alias', 'set', 'm', `http://${address}`, SECRET, SECRET)) && (await mc('mb', 'm/images')));
    tries++
  ) {
    assert.ok(tries < 60, 'MinIO does not start')
    await sleep(1000)
  }
  for (const host of hosts) {
    await members.write(host, { secret: SECRET })
    await members.start(host)
  }
  for (let i = 0; i < 4; i++) assert.ok(await push())
  addGarbage()
  await move('from a folder to a bucket', bucket)
  await move('back to the folder', { kind: 'path', path: members.images })
  const other = join(members.dir, 'other')
  mkdirSync(other)
  for (const host of hosts)
    writeFileSync(join(other, `.runbook-registry-ha.${host}`), `runbook registry-ha ${host}\n`)
  await move('to another folder that has the markers', { kind: 'path', path: other })
} finally {
  minio.kill('SIGKILL')
  await once(minio, 'exit')
  await members.done()
}
