import { execFileSync } from 'node:child_process'
import { chmodSync, cpSync, existsSync, readdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs'
import { basename, join } from 'node:path'
import { expect, it, onTestFinished } from 'vitest'
import { parse } from 'yaml'
import { openLedger } from '../../../src/adapters/imageCopy/ledger.ts'
import { makeUpSecret } from '../../../src/adapters/secrets/madeUp.ts'
import { openStore } from '../../../src/adapters/stores/open.ts'
import { listBackupSummaries } from '../../../src/adapters/stores/backupSets.ts'
import { listRecordQueries, readRecordCopies } from '../../../src/diagnosis/record.ts'
import { embedScript } from '../../../src/embed/script.ts'
import { getServiceKeys } from '../../../src/simulated/state/customServices.ts'
import { checkHolds } from '../../../src/plan/check.ts'
import { factKey } from '../../../src/plan/fact.ts'
import { identityFact, NOTES_DIR } from '../../../src/products/customServices/identity.ts'
import type { OpenImageCopy } from '../../../src/run/images.ts'
import { readInventory } from '../../../src/workflow/backups/assessedBackups.ts'
import { loadSettingsFile } from '../../../src/workflow/migrate/settingsFile.ts'
import { loadValidPlaybook } from '../../../src/workflow/observe/load.ts'
import { getPlanReport, loadSavedPlan } from '../../../src/workflow/plans/planFile.ts'
import { serveSimulatedClusterOverSsh } from '../../support/simulatedCluster.ts'
import { readSnapshot } from '../../../src/workflow/plans/snapshot.ts'
import { captureIo } from '../cli/captureIo.ts'
import { typed } from '../cli/readLine.ts'
import { VOLUME_CONSTANTS } from '../../../src/products/volumes/scripts.ts'
import { unpackReleases } from './versions.ts'
import { acceptRisksFor, withoutKnownRisk } from './risks.ts'
import { listStore } from '../../support/folders.ts'

const releases = unpackReleases()
const releasesWith = (path: string) => releases.filter(([, released]) => existsSync(join(released, path)))
const SECRETS = {
  SHOP_DB_PASSWORD: 'shop-Pa55-db',
  REGISTRY_SECRET: 'shared-by-members',
  ALICE_PASSWORD: 'alice-Pa55',
  CI_PASSWORD: 'ci-Pa55-word',
}

/** Returns the throw-away password of a version's cluster in backups-dtr. Since d4e1e101, that cluster was a sandbox. */
function getUcpPassword(released: string): string {
  const isFromSandbox = !['0d863de0', '62d1fbdd'].includes(basename(released))
  return isFromSandbox ? makeUpSecret(released, 'env:UCP_ADMIN_PASSWORD') : 'passw0rd1'
}

function openFolder(cwd: string, env: NodeJS.ProcessEnv = {}) {
  const captured = captureIo(cwd, { env: { ...SECRETS, ...env } })
  const run = async (line: string, code = 0, io = captured.io): Promise<string> => {
    captured.clear()
    acceptRisksFor(line, cwd)
    const ended = await typed(line.split(' '), io)
    expect(withoutKnownRisk(ended, captured.err), captured.out + captured.err).toBe(code)
    return captured.out
  }
  return { io: captured.io, run }
}

/** Gives a playbook of a release the certificates that it names, and bare simulated hosts. */
async function serveHosts(released: string, folder: string, playbook: string) {
  const cwd = join(released, folder)
  cpSync(join(released, 'playbooks/files'), join(cwd, 'files'), { recursive: true })
  chmodSync(join(cwd, 'files/registry-key.pem'), 0o600)
  const { io, run } = openFolder(cwd, { UCP_ADMIN_PASSWORD: getUcpPassword(released) })
  const { topology } = await loadValidPlaybook(playbook, io)
  const cluster = await serveSimulatedClusterOverSsh(topology, io, { speedFactor: 5000 })
  onTestFinished(cluster.close)
  return { simulation: cluster.simulation, run: (line: string, code = 0) => run(line, code, cluster.io) }
}

it.each(releasesWith('lock'))(
  'the runbook.lock of %s gives the same steps, also when they are fetched again',
  async (_, released) => {
    const cwd = join(released, 'lock')
    const lock = readFileSync(join(cwd, 'runbook.lock'), 'utf8')
    const [{ git: url }] = (JSON.parse(lock) as { readonly steps: readonly [{ readonly git: string }] }).steps
    execFileSync('git', ['clone', '--quiet', '--mirror', 'steps.bundle', 'steps.git'], { cwd, stdio: 'pipe' })
    const redirect = {
      GIT_CONFIG_COUNT: '1',
      GIT_CONFIG_KEY_0: `url.file://${cwd}/steps.git.insteadOf`,
      GIT_CONFIG_VALUE_0: url,
    }
    const { io, run } = openFolder(cwd, { PATH: process.env['PATH'], ...redirect })
    const listSteps = (file: string) =>
      loadSavedPlan(file, io).plan.steps.map(({ id, goal }) => ({ id, goal }))
    await run('plan site.yml --offline --out stored.json')
    rmSync(join(cwd, 'runbook.steps'), { recursive: true })
    await run('update site.yml --locked')
    await run('plan site.yml --offline --out fetched.json')
    // The step names no mode. Those versions demanded 0644, and today an existing file keeps its own.
    const expected: unknown = JSON.parse(JSON.stringify(listSteps('plan.json')).replace('"mode":"0644",', ''))
    for (const file of ['stored.json', 'fetched.json']) expect(listSteps(file)).toEqual(expected)
    expect(readFileSync(join(cwd, 'runbook.lock'), 'utf8')).toBe(lock)
  },
)

it.each(releasesWith('migrate/harbor.yml'))('the Harbor settings of %s are read whole', (_, released) => {
  const { projects } = parse(readFileSync(join(released, 'migrate/harbor.yml'), 'utf8')) as {
    readonly projects: object
  }
  expect(loadSettingsFile('migrate/harbor.yml', released)).toMatchObject(projects)
})

const LEDGER_DIGESTS: { readonly [version: string]: { readonly [image: string]: string | undefined } } = {
  '62d1fbdd': { 'api:1.0': '6fe9b70b', 'web:1.0': '76d445d3', 'web:latest': '84a49fe8' },
  d4e1e101: { 'api:1.0': '6f19eaff', 'web:1.0': '64a44d9f', 'web:latest': '7f0c80bb' },
  // This copy was killed before it came to tag 1.
  '86ba71fe': { 'web:3': '153d0df0', 'web:2': '66603756', 'web:1': undefined },
}

it.each(releasesWith('migrate/.runbook/runs/ledgers'))(
  'the ledger of %s knows the last digest of each tag',
  (version, released) => {
    const registries = {
      copy: { url: 'https://127.0.0.31:5000' },
      into: { url: 'https://registry.example.com:5000' },
    }
    const runsDir = join(released, 'migrate/.runbook/runs')
    const ledger = openLedger(registries as OpenImageCopy, { runsDir, isReadOnly: true })
    for (const [image, digest] of Object.entries(LEDGER_DIGESTS[version] ?? expect.fail('no digests'))) {
      const [name = '', tag = ''] = `team/${image}`.split(':')
      expect(ledger.get({ source: name, target: name }, tag, '', '')?.slice(0, 15)).toBe(
        digest && `sha256:${digest}`,
      )
    }
    expect(ledger.problem()).toBeUndefined()
  },
)

const listInventoried = (store: string) =>
  releasesWith(store)
    .filter(([, released]) =>
      listStore(join(released, store)).some(backupName =>
        existsSync(join(released, store, backupName, 'inventory.txt')),
      ),
    )
    .map(([version, released]) => [store, version, released] as const)

it.each(['backups/kept', 'backups-dtr/kept'].flatMap(listInventoried))(
  'the backup set in %s of %s has its inventory and assessment',
  async (directory, _, released) => {
    const store = openStore({ directory }, { folder: released } as never)
    const [summary = { name: '' }] = await listBackupSummaries(store)
    const lines = readFileSync(join(released, directory, summary.name, 'inventory.txt'), 'utf8').split('\n')
    const tags = lines.filter(line => line.startsWith('ok ')).length
    expect(summary).toMatchObject({ missing: [], assessment: { tags } })
    expect(await readInventory(store, summary)).toMatchObject({ tags: { length: tags }, isWhole: true })
  },
)

it.each(releasesWith('snapshot'))(
  "a snapshot of %s shows its cluster as finished, but for HAProxy's new timing",
  async (_, released) => {
    const { io, run } = openFolder(join(released, 'snapshot'))
    await run('plan registry-ha.yml --offline --from snapshot.json --out plan.json')
    const { plan, facts, forecasts } = getPlanReport(loadSavedPlan('plan.json', io))
    expect(forecasts.length).toBeGreaterThan(0)
    const due = plan.steps.filter((__, i) => forecasts[i]?.will !== 'hold')
    expect(due.map(({ id }) => id).sort()).toEqual([
      'loadBalancer.configure@lb1',
      'loadBalancer.configure@lb2',
    ])
    // The answers are read, and differ only in the configuration's checksum, which its description has too.
    for (const { goal } of due)
      expect(
        goal.filter(check => !checkHolds(check, facts)).map(check => [check.is, facts.get(factKey(check))]),
      ).toMatchObject([
        [{ sha256: expect.any(String) as string }, { kind: 'file', mode: '0644' }],
        [
          { description: expect.any(String) as string },
          { description: expect.stringMatching(/^runbook /) as string },
        ],
      ])
  },
)

it.each(releasesWith('backups-dtr'))(
  'a backup set of UCP and DTR that %s made is whole, and is restored on new hosts',
  async (_, released) => {
    const [backupName = ''] = listStore(join(released, 'backups-dtr/kept'))
    const { run } = await serveHosts(released, 'backups-dtr', 'site.yml')
    expect(await run('backup list site.yml')).toMatch(new RegExp(`^${backupName} .*\n  complete`))
    expect(await run('backup verify site.yml')).toContain(`backup ${backupName} is complete`)
    await run('restore site.yml --yes-name dtr-ha')
  },
  180_000,
)

it.each(releasesWith('backups-dtr').filter(([version]) => ['0d863de0', '86ba71fe'].includes(version)))(
  'a backup set of UCP and DTR that %s made is restored under other names and addresses',
  async (_, released) => {
    const written = readFileSync(join(released, 'backups-dtr/site.yml'), 'utf8')
    const moved = written.replaceAll(/\b(m|d|w|lb)(\d)\b/g, '$1x$2').replaceAll('198.51.100.', '203.0.113.')
    writeFileSync(join(released, 'backups-dtr/moved.yml'), moved)
    const { run } = await serveHosts(released, 'backups-dtr', 'moved.yml')
    expect(await run('restore moved.yml --yes-name dtr-ha')).toMatch(
      /comes back: the swarm, re-created from the playbook[^]*DTR/,
    )
  },
  180_000,
)

it.each(releasesWith('notes/registry-member.json'))(
  'a member remembers the backup that %s noted there',
  async (_, released) => {
    const [backupSet = ''] = listStore(join(released, 'backups/kept'))
    const { run, simulation } = await serveHosts(released, 'backups', 'registry-ha.yml')
    const notes = JSON.parse(readFileSync(join(released, 'notes/registry-member.json'), 'utf8')) as object
    Object.assign(simulation.hosts['r1']?.files ?? {}, notes)
    await run('inspect registry-ha.yml --out snapshot.json')
    const { seen } = readSnapshot('snapshot.json', captureIo(join(released, 'backups')).io)
    const remembered = seen.volatile?.['backup.sets@r1']
    expect(remembered).toHaveLength(Object.keys(notes).filter(path => /backups\/.*json$/.test(path)).length)
    expect(remembered).toContainEqual(
      expect.objectContaining({ set: backupSet, complete: true, verified: true }),
    )
  },
)

it.each(releasesWith('notes/marked-sets'))(
  'a loss that %s noted on a member is still known, and a restore passes over the marked backup set',
  async (_, released) => {
    const [goodBackup = '', markedSet = ''] = listStore(join(released, 'notes/marked-sets/kept')).sort()
    const { run, simulation } = await serveHosts(released, 'notes/marked-sets', 'registry-ha.yml')
    expect(await run('backup list registry-ha.yml')).toMatch(new RegExp(`${markedSet}[^]*2 of 2 tags`))
    expect(await run('restore registry-ha.yml --yes-name registry-ha')).toContain(
      `Restore of backup ${goodBackup}`,
    )
    const name = 'lost-images.registry-ha.json'
    const note = { content: readFileSync(join(released, 'notes', name), 'utf8'), mode: '0600' }
    for (const host of ['r1', 'r2', 'r3'])
      Object.assign(simulation.hosts[host]?.files ?? {}, { [`/var/lib/runbook/${name}`]: note })
    const { since } = (JSON.parse(note.content) as { readonly loss: { readonly since: string } }).loss
    const minute = since.slice(0, 16).replace('T', ' ')
    expect(await run('status registry-ha.yml --json', 18)).toContain(`first seen ${minute}`)
  },
  180_000,
)

it.each(releasesWith('backups-service'))(
  'the dump of a declared service that %s made is whole, and is restored on new hosts',
  async (_, released) => {
    const { run, simulation } = await serveHosts(released, 'backups-service', 'site.yml')
    expect(await run('backup verify site.yml')).toContain('is complete')
    getServiceKeys(simulation, 'etcd').push('newer than the set')
    expect(await run('restore site.yml --yes-name etcd')).toMatch(/comes back: .*etcd/)
    expect(getServiceKeys(simulation, 'etcd')).toEqual([])
  },
  180_000,
)

it.each(releasesWith('inventory'))(
  'the hosts files of %s give the inventory that they gave',
  async (_, released) => {
    const cwd = join(released, 'inventory')
    const { run } = openFolder(cwd)
    const read = (name: string): string => readFileSync(join(cwd, name), 'utf8')
    expect(await run('inventory terraform.yml')).toBe(read('inventory.yml'))
    expect(await run('inventory terraform.yml --format ssh')).toBe(read('ssh_config'))
    expect(await run('inventory terraform.yml --list')).toBe(read('list.json'))
    for (const playbook of ['terraform.yml', 'ansible.yml'])
      expect(JSON.parse(await run(`inventory ${playbook} --json`))).toMatchObject(
        JSON.parse(read('inventory.json')) as object,
      )
  },
)

it.each(releasesWith('inventory/lists.yml'))(
  'the lists of addresses of %s give its hosts',
  async (_, released) => {
    const cwd = join(released, 'inventory')
    expect(JSON.parse(await openFolder(cwd).run('inventory lists.yml --json'))).toMatchObject(
      JSON.parse(readFileSync(join(cwd, 'lists.inventory.json'), 'utf8')) as object,
    )
  },
)

it.each(releasesWith('service-host'))(
  'the backup sets of services that %s tried are whole, and have their trials',
  async (_, released) => {
    for (const folder of ['backups-service', 'service-host']) {
      const { run } = openFolder(join(released, folder))
      const [backupName = ''] = listStore(join(released, folder, 'backups'))
      const stored = readFileSync(join(released, folder, 'backups', backupName, 'trials.json'), 'utf8')
      const { parts: trials } = JSON.parse(stored) as { readonly parts: object }
      expect(await run('backup verify site.yml')).toContain(`backup ${backupName} is complete`)
      expect(JSON.parse(await run('backup list site.yml --json'))).toMatchObject({
        sets: [{ set: backupName, trials }],
      })
    }
  },
)

it.each(releasesWith('notes/config.extends-staging.yml'))(
  'an environment of %s is merged as it was',
  async (_, released) => {
    const printed = await openFolder(join(released, 'playbooks')).run('config extends-staging.yml')
    expect(parse(printed)).toEqual(
      parse(readFileSync(join(released, 'notes/config.extends-staging.yml'), 'utf8')),
    )
  },
)

it.each(releasesWith('notes/inventory.postgresql.dump'))(
  'a dump of %s gives its inventory and settings',
  (_, released) => {
    const script = `${embedScript('products/volumes/settings.sh', VOLUME_CONSTANTS)}
    archive=inventory.postgresql.dump data=volume
    mkdir volume && echo 15 >volume/PG_VERSION && extract_inventory $archive && put_settings PG_VERSION && read_inventory $archive`
    const cwd = join(released, 'notes')
    expect(execFileSync('sh', ['-c', script], { cwd, encoding: 'utf8' })).toContain(
      '\ntable shop.public.orders\t2\t10543898\t',
    )
    expect(readFileSync(join(cwd, 'volume/postgresql.auto.conf'), 'utf8')).toContain("work_mem = '8MB'")
  },
)

it.each(releasesWith('notes/identity.db'))('the identity that %s noted is recognized', (_, released) => {
  const { argv } = identityFact.probe({ command: 'echo cluster-one', service: 'identity.db', group: '{}' })
  const words = (argv.slice(1) as string[]).map(word => word.replace(NOTES_DIR, join(released, 'notes')))
  const stdout = execFileSync('sh', words, { encoding: 'utf8' })
  expect(identityFact.parse({ code: 0, stdout, stderr: '' }, undefined)).toMatchObject({ isNoted: true })
})

const records = releasesWith('notes').flatMap(([version, released]) =>
  readdirSync(join(released, 'notes'))
    .flatMap(name => /^applied\.(.*)\.json$/.exec(name)?.[1] ?? [])
    .map(cluster => [cluster, version, released] as const),
)

it.each(records)('the record of cluster %s by %s is read whole', (cluster, _, released) => {
  const content = readFileSync(join(released, `notes/applied.${cluster}.json`), 'utf8')
  const facts = new Map(listRecordQueries(cluster, ['m1']).map(query => [factKey(query), { text: content }]))
  const { record } = JSON.parse(content) as {
    readonly record: { applied?: { sections: { docker?: { install?: { source?: string } } } } }
  }
  // Format 1 has the source of the engine's packages, which no repair may take from a host. It is dropped on reading.
  const install = record.applied?.sections.docker?.install
  const mark = install?.source !== undefined && { hadObsoleteSettings: true }
  delete install?.source
  expect(readRecordCopies(cluster, ['m1'], facts).get('m1')).toEqual({ ...record, ...mark })
})
