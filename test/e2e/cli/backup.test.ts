import { createHash } from 'node:crypto'
import {
  appendFileSync,
  cpSync,
  existsSync,
  mkdirSync,
  readdirSync,
  readFileSync,
  renameSync,
  rmSync,
  statSync,
  truncateSync,
  writeFileSync,
} from 'node:fs'
import { createServer } from 'node:http'
import type { AddressInfo } from 'node:net'
import { join } from 'node:path'
import { afterAll, beforeAll, expect, it } from 'vitest'
import { createBareSimulation } from '../../../src/os/bareHost.ts'
import { apply } from '../../../src/cli/commands/apply.ts'
import { backup, type BackupArgs } from '../../../src/cli/commands/backup.ts'
import { lock } from '../../../src/cli/commands/lock.ts'
import { resume } from '../../../src/cli/commands/resume.ts'
import { status } from '../../../src/cli/commands/status.ts'
import { restore, type RestoreArgs } from '../../../src/cli/commands/restore.ts'
import { loadPlaybook } from '../../../src/playbook/read.ts'
import { serializeSimulationWithoutJobsAndTimestamps } from '../../../src/simulator/outcomes.ts'
import { concludeBackup } from '../../../src/workflow/backups/afterBackup.ts'
import { bucket } from '../../unit/adapters/stores/bucket.ts'
import { type Standing, standing } from './standing.ts'

/** Over real SSH, one story: a backup set is made, listed, proven, spoilt, and a cluster that is gone comes back from it. */

let cluster: Standing
/** The next command fails. */
let breaks = false
const common = { file: 'minimal.yml', output: 'plain', parallel: 4, runsDir: 'runs' } as const
const create: BackupArgs = { ...common, what: 'create', dryRun: false, yes: true }
const list = { file: common.file, what: 'list', json: false } as const
const verify = { ...list, what: 'verify' } as const
const back: RestoreArgs = { ...common, dryRun: false, yesName: 'minimal' }
const TAGS = { 'team/app:1': { digest: `sha256:${'a'.repeat(64)}`, stores: ['local:10eb478c4d60'] } }

const kept = (file: string): string => join(cluster.folder, 'backups/first', file)

beforeAll(async () => {
  cluster = await standing('minimal', connect => async host => {
    const session = await connect(host)
    return {
      ...session,
      exec(line, options) {
        if (!breaks) return session.exec(line, options)
        breaks = false
        return Promise.resolve({ code: 1, stdout: '', stderr: '' })
      },
    }
  })
  const playbook = join(cluster.folder, 'minimal.yml')
  expect(readFileSync(playbook, 'utf8')).not.toContain('\nbackup:')
  await expect(cluster.run(io => backup(create, io))).rejects.toMatchObject({
    exit: 'usage',
    message: "minimal.yml has no 'backup' section",
  })
  appendFileSync(
    playbook,
    '\nbackup:\n  to:\n    directory: backups\n  keep: 2\n  images:\n    copy: true\naccept:\n  - { code: RB0523, reason: the tests read the archives }\n',
  )
  const dtr = cluster.simulation.shared['dtr'] as { repositories: string[]; tags: unknown }
  dtr.repositories = ['team/app']
  dtr.tags = TAGS
})
const objects = new Map<string, Buffer>()
const answer = bucket(objects)
const refusing = createServer((request, response) => {
  if (request.method === 'GET') answer(request, response)
  else response.writeHead(403).end('<Error><Code>AccessDenied</Code></Error>')
})
const refusingPort = (): number => (refusing.address() as AddressInfo).port
beforeAll(() => new Promise<void>(resolve => refusing.listen(0, '127.0.0.1', resolve)))
afterAll(async () => {
  refusing.close()
  await cluster.close()
})

it('shows the plan and changes nothing where nobody agrees', async () => {
  const before = serializeSimulationWithoutJobsAndTimestamps(cluster.simulation)
  const shown = await cluster.run(io => backup({ ...create, dryRun: true }, io))
  expect(shown.out).toMatch(/Stop Docker and archive the swarm's state \[interrupts\] +m1/)
  await expect(cluster.run(io => backup({ ...create, yes: false }, io))).rejects.toMatchObject({
    exit: 'unanswered',
  })
  expect(serializeSimulationWithoutJobsAndTimestamps(cluster.simulation) === before).toBe(true)
  const none = await cluster.run(io => backup(list, io))
  expect(none.out).toContain('no backups in backups')
  const observed = await cluster.run(io => status({ file: 'minimal.yml', json: false, verbose: true }, io))
  expect(observed.out).toMatch(/^degraded +backup +the managers have no record of a\s+backup$/m)
  expect(observed.err).toContain('next: runbook backup create minimal.yml\n')
  expect(observed.code).toBe(18)
})

it.each([
  // Nobody may make a folder there, not even root.
  ['a folder that cannot be written', () => 'directory: /proc/backups', /set\.json could not be written/],
  [
    'a bucket that may only be read',
    () =>
      `s3: { endpoint: "http://127.0.0.1:${String(refusingPort())}", region: r, bucket: backups, accessKey: "env:S3_KEY", secretKey: "env:S3_SECRET" }`,
    /could not be uploaded to backups: 403 AccessDenied/,
  ],
])('fails, with every host free, where the store is %s', async (_, to, says) => {
  const path = join(cluster.folder, 'minimal.yml')
  const playbook = readFileSync(path, 'utf8')
  writeFileSync(path, playbook.replace('directory: backups', to()))
  const keys = { S3_KEY: 'access', S3_SECRET: 'geheim/+=' }
  try {
    const failed = await cluster.run(io =>
      backup({ ...create, set: 'refused' }, { ...io, env: { ...io.env, ...keys } }),
    )
    expect(failed.out).toMatch(says)
    expect(failed.out).not.toContain('outcome unknown')
    expect(failed.code).toBe(15)
    const held = await cluster.run(io => lock({ ...common, what: 'status' } as never, io))
    expect(held.out).not.toContain('refused')
  } finally {
    writeFileSync(path, playbook)
  }
})

it('makes a backup set that is complete, its files its owner’s alone, and leaves nothing on the hosts', async () => {
  const made = await cluster.run(io => backup({ ...create, set: 'first' }, io))
  expect(made.out).toMatch(/minimal: done/)
  expect(made.code).toBe(0)
  const files = readdirSync(kept('.')).sort()
  expect(files.filter(file => !file.endsWith('.record.json'))).toEqual(
    [
      'SHA256SUMS',
      'assessment.json',
      'dtr.tar',
      'images.tar',
      'inventory.txt',
      'papers.tar',
      'set.json',
      'swarm.tar',
      'ucp.tar',
    ].sort(),
  )
  for (const file of files) expect(statSync(kept(file)).mode & 0o777).toBe(0o600)
  for (const line of readFileSync(kept('SHA256SUMS'), 'utf8').trim().split('\n')) {
    const [sum = '', file = ''] = line.split('  ')
    expect(
      createHash('sha256')
        .update(readFileSync(kept(file)))
        .digest('hex'),
    ).toBe(sum)
  }
  const left = Object.values(cluster.simulation.hosts).flatMap(host =>
    Object.keys(host.files).filter(
      path => path.startsWith('/var/lib/runbook/backup/') && path.endsWith('.tar'),
    ),
  )
  expect(left).toEqual([])
  expect(cluster.simulation.hosts['m1']?.files['/var/lib/runbook/backups/first.json']?.content).toContain(
    '"verified":true',
  )
})

it('lists it, and proves it', async () => {
  const observed = await cluster.run(io => status({ file: 'minimal.yml', json: false, verbose: true }, io))
  expect(observed.out).toMatch(/^ok +backup +backup first is complete and verified,$/m)
  expect(observed.code).toBe(0)
  const listed = await cluster.run(io => backup(list, io))
  expect(listed.out).toMatch(/^first .* playbook\+keys swarm ucp dtr images\n {2}complete/m)
  const json = await cluster.run(io => backup({ ...list, json: true }, io))
  expect(JSON.parse(json.out)).toMatchObject({ sets: [{ set: 'first', complete: true, missing: [] }] })
  const proven = await cluster.run(io => backup(verify, io))
  expect(proven.out).toContain('backup first is complete')
  expect(proven.code).toBe(0)
})

it('does nothing that cannot be undone where the backup set that the managers remember is gone from its store', async () => {
  const path = join(cluster.folder, 'minimal.yml')
  const playbook = readFileSync(path, 'utf8')
  writeFileSync(path, playbook.replace('version: 2.7.6', 'version: 2.7.8'))
  const upgrade = (answers: readonly string[]) =>
    cluster.run(io => apply({ ...common, dryRun: false, yes: false }, io), answers)
  // With the backup set in its place somebody is asked.
  await expect(upgrade(['no'])).rejects.toMatchObject({ exit: 'unanswered' })
  renameSync(kept('SHA256SUMS'), kept('sums-aside'))
  await expect(upgrade(['no'])).rejects.toMatchObject({
    exit: 'refused',
    message: expect.stringMatching(
      /backup first, which the managers have on record, is incomplete in backups/,
    ) as string,
  })
  // Somebody who knows of another one says so.
  appendFileSync(path, '  - { code: RB0882, reason: copied by hand }\n')
  await expect(upgrade(['no'])).rejects.toMatchObject({ exit: 'unanswered' })
  renameSync(kept('sums-aside'), kept('SHA256SUMS'))
  writeFileSync(path, playbook)
})

it.each([
  ['has no key to', {}, /cannot check from this machine whether backup \S+ still exists: [^]*S3_KEY/],
  [
    'does not reach',
    { S3_KEY: 'a', S3_SECRET: 'b' },
    /cannot check from this machine whether backup \S+ still exists: .*127\.0\.0\.1/,
  ],
])('goes on where this machine %s the store, and says that it could not tell', async (_, env, untold) => {
  const path = join(cluster.folder, 'minimal.yml')
  const playbook = readFileSync(path, 'utf8')
  const s3 =
    's3: { endpoint: "http://127.0.0.1:1", region: r, bucket: backups, accessKey: "env:S3_KEY", secretKey: "env:S3_SECRET" }'
  writeFileSync(path, playbook.replace('version: 2.7.6', 'version: 2.7.8').replace('directory: backups', s3))
  let output = ''
  const upgrading = cluster.run(
    io => {
      const err = (text: string): void => void (output += text)
      return apply({ ...common, dryRun: false, yes: false }, { ...io, err, env: { ...io.env, ...env } })
    },
    ['no'],
  )
  await expect(upgrading).rejects.toMatchObject({
    exit: 'unanswered',
    message: expect.not.stringContaining('S3') as string,
  })
  writeFileSync(path, playbook)
  expect(output).toMatch(untold)
})

it('makes no backup set of a name that there is: nothing would be done, or half of it be of another time', async () => {
  const before = readFileSync(kept('SHA256SUMS'), 'utf8')
  await expect(cluster.run(io => backup({ ...create, set: 'first' }, io))).rejects.toMatchObject({
    exit: 'usage',
    message: 'backup first already exists; no backup was made',
  })
  renameSync(kept('.'), `${kept('.')}-aside`)
  await expect(cluster.run(io => backup({ ...create, set: 'first' }, io))).rejects.toMatchObject({
    exit: 'usage',
    message: expect.stringMatching(/^backup first was made before, .*; no backup was made$/) as string,
  })
  renameSync(`${kept('.')}-aside`, kept('.'))
  expect(readFileSync(kept('SHA256SUMS'), 'utf8')).toBe(before)
})

it.each([
  [
    'corrupt',
    'dtr.tar',
    (path: string) => {
      flipOneBit(path)
    },
    /first\/dtr\.tar is corrupt: its sha256 is/,
  ],
  [
    'truncated',
    'ucp.tar',
    (path: string) => {
      truncateSync(path, 2048)
    },
    /first\/ucp\.tar is truncated: 2048 of \d+ bytes/,
  ],
  [
    'incomplete',
    'swarm.tar.record.json',
    (path: string) => {
      rmSync(path)
    },
    /backup first is incomplete: swarm\.tar was not stored completely/,
  ],
  [
    'incomplete by a record that was cut short',
    'swarm.tar.record.json',
    (path: string) => {
      truncateSync(path, 20)
    },
    /backup first is incomplete: swarm\.tar was not stored completely/,
  ],
  [
    'proven in part',
    'SHA256SUMS',
    (path: string) => {
      truncateSync(path, 100)
    },
    /it was never fully verified: SHA256SUMS lists different files/,
  ],
  [
    'never proven',
    'SHA256SUMS',
    (path: string) => {
      rmSync(path)
    },
    /it was never fully verified/,
  ],
])(
  'refuses a backup set that is %s by the name of its file, before anything is touched',
  async (_, file, change, says) => {
    const before = serializeSimulationWithoutJobsAndTimestamps(cluster.simulation)
    const whole = readFileSync(kept(file))
    change(kept(file))
    try {
      const refused = { exit: 'refused', message: expect.stringMatching(says) as string }
      await expect(cluster.run(io => backup({ ...verify, set: 'first' }, io))).rejects.toMatchObject(refused)
      await expect(cluster.run(io => restore({ ...back, set: 'first' }, io))).rejects.toMatchObject(refused)
      // One that is spoilt does not hide the others.
      expect((await cluster.run(io => backup(list, io))).code).toBe(0)
    } finally {
      writeFileSync(kept(file), whole, { mode: 0o600 })
    }
    expect(serializeSimulationWithoutJobsAndTimestamps(cluster.simulation) === before).toBe(true)
  },
)

it('refuses a restore onto what is alive', async () => {
  const before = serializeSimulationWithoutJobsAndTimestamps(cluster.simulation)
  const shared = structuredClone(cluster.simulation.shared)
  const swarms = Object.entries(cluster.simulation.shared['swarms'] as { [id: string]: never })
  const [id = '', swarm] = swarms[0] ?? []
  // Another swarm than the one of the backup set.
  const m1 = cluster.simulation.hosts['m1']?.state['docker'] as { swarm: string }
  cluster.simulation.shared['swarms'] = { other: swarm as never }
  m1.swarm = 'other'
  await expect(cluster.run(io => restore(back, io))).rejects.toMatchObject({
    exit: 'refused',
    message: expect.stringContaining('RB0534') as string,
  })
  m1.swarm = id
  Object.assign(cluster.simulation.shared, shared)
  expect(serializeSimulationWithoutJobsAndTimestamps(cluster.simulation) === before).toBe(true)
})

it('keeps as many complete sets as the playbook says, also where the newest was finished by a resume', async () => {
  const at = (name: string): string => join(cluster.folder, 'backups', name)
  // One that never became whole, an older one whatever its name, one of another cluster, and a folder that is nobody's.
  for (const to of ['a-second', 'z-third', 'of-another', 'of-a-copy'])
    cpSync(at('first'), at(to), { recursive: true })
  rmSync(join(at('a-second'), 'SHA256SUMS'))
  const change = (file: string, from: RegExp, to: string): void => {
    const text = readFileSync(at(file), 'utf8')
    expect(text).toMatch(from)
    writeFileSync(at(file), text.replace(from, to))
  }
  change('z-third/set.json.record.json', /"keptAt": "20\d\d/, '"keptAt": "2001')
  change('of-another/set.json', /"cluster": "minimal"/, '"cluster": "other"')
  change('of-another/set.json.record.json', /"keptAt": "20\d\d/, '"keptAt": "2001')
  change('of-a-copy/set.json', /"clusterId": "[^"]+"/, '"clusterId": "another"')
  change('of-a-copy/set.json.record.json', /"keptAt": "20\d\d/, '"keptAt": "2000')
  mkdirSync(at('1-photos'))
  breaks = true
  const broken = await cluster.run(io => backup({ ...create, set: 'second' }, io))
  expect(broken.code).toBe(15)
  const made = await cluster.run(io => resume({ output: 'plain', parallel: 4, runsDir: 'runs' }, io))
  expect(made.code).toBe(0)
  const listed = await cluster.run(io => backup(list, io))
  expect(listed.out.match(/^[\w-]+(?= {2}\d)/gm)).toEqual(['second', 'first', 'of-another', 'of-a-copy'])
  expect(listed.out).toMatch(/of-another .*, of other\n/)
  expect(existsSync(at('1-photos'))).toBe(true)
})

it('warns, and does not fail, where the keys may not delete old backup sets', async () => {
  for (const backupName of ['first', 'second'])
    for (const file of readdirSync(join(cluster.folder, 'backups', backupName)))
      objects.set(`${backupName}/${file}`, readFileSync(join(cluster.folder, 'backups', backupName, file)))
  const s3 = `s3: { endpoint: "http://127.0.0.1:${String(refusingPort())}", region: r, bucket: backups, accessKey: "env:S3_KEY", secretKey: "env:S3_SECRET" }`
  const playbook = readFileSync(join(cluster.folder, 'minimal.yml'), 'utf8')
  writeFileSync(
    join(cluster.folder, 'narrow.yml'),
    playbook.replace('directory: backups', s3).replace('keep: 2', 'keep: 1'),
  )
  const { err } = await cluster.run(async io => {
    await concludeBackup('narrow.yml', 'second', { ...io, env: { S3_KEY: 'access', S3_SECRET: 'geheim/+=' } })
    return 0
  })
  expect(err).toMatch(
    /the new backup is complete, but backup first and older ones were not removed: .*AccessDenied/,
  )
})

it('builds the cluster from it when all is gone: same tags, login works, a second apply has nothing to do', async () => {
  const { topology } = loadPlaybook(join(cluster.folder, 'minimal.yml'))
  if (!topology) throw new Error('no topology')
  const bare = createBareSimulation(topology)
  Object.assign(cluster.simulation.hosts, bare.hosts)
  for (const key of Object.keys(cluster.simulation.shared))
    Reflect.deleteProperty(cluster.simulation.shared, key)
  Object.assign(cluster.simulation.shared, bare.shared)
  const path = join(cluster.folder, 'minimal.yml')
  const playbook = readFileSync(path, 'utf8')
  writeFileSync(path, playbook.replace('version: 2.7.6', 'version: 2.7.5'))
  await expect(cluster.run(io => restore({ ...back, dryRun: true }, io))).rejects.toMatchObject({
    exit: 'refused',
    message: expect.stringContaining('RB0531') as string,
  })
  writeFileSync(path, playbook)
  await expect(cluster.run(io => restore({ ...back, yesName: 'other' }, io))).rejects.toMatchObject({
    exit: 'unanswered',
  })
  const restored = await cluster.run(io => restore(back, io))
  expect(restored.err).toContain('UCP was restored: every user must download a new client bundle')
  expect(restored.out).toMatch(/minimal: done/)
  expect(restored.code).toBe(0)
  expect((cluster.simulation.shared['dtr'] as { tags: unknown }).tags).toEqual(TAGS)
  const run = /run (\S+) begins/.exec(restored.out + restored.err)?.[1] ?? ''
  const resumed = await cluster.run(io => resume({ run, output: 'plain', parallel: 4, runsDir: 'runs' }, io))
  expect(resumed.err).toMatch(/UCP was restored: .*\nDTR was restored: /)
  const again = await cluster.run(io => restore(back, io))
  expect(again.out).toMatch(/done, 0 changes/)
  expect(again.err).not.toContain('was restored')
  const applied = await cluster.run(io =>
    apply(
      { ...common, dryRun: false, prune: false, yes: true, replan: false, onFailure: 'stop' } as never,
      io,
    ),
  )
  expect(applied.out).toMatch(/done, 0 changes/)
  expect(applied.code).toBe(0)
})

function flipOneBit(path: string): void {
  const bytes = readFileSync(path)
  bytes[600] = (bytes[600] ?? 0) ^ 1
  writeFileSync(path, bytes)
}
