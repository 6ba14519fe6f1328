import { execFileSync } from 'node:child_process'
import { chmodSync, cpSync, existsSync, readdirSync, readFileSync, rmSync } from 'node:fs'
import { join } from 'node:path'
import { expect, it, onTestFinished } from 'vitest'
import { parse } from 'yaml'
import { loadSettingsFile } from '../../../src/workflow/migrate/settingsFile.ts'
import { loadValidPlaybook } from '../../../src/workflow/survey/load.ts'
import { getPlanReport, loadSavedPlan } from '../../../src/workflow/plans/planFile.ts'
import { serveSimulatedClusterOverSsh } from '../../support/simulatedCluster.ts'
import { readSnapshot } from '../../../src/workflow/plans/snapshot.ts'
import { captureIo } from '../cli/captureIo.ts'
import { typed } from '../cli/readLine.ts'
import { unpackReleases } from './versions.ts'

const releases = unpackReleases()
const releasesWith = (path: string) => releases.filter(([, released]) => existsSync(join(released, path)))
/** The password is the throw-away one of the cluster in backups-dtr. */
const SECRETS = {
  UCP_ADMIN_PASSWORD: 'passw0rd1',
  REGISTRY_SECRET: 'shared-by-members',
  ALICE_PASSWORD: 'alice-Pa55',
  CI_PASSWORD: 'ci-Pa55-word',
}

function openFolder(cwd: string, env: NodeJS.ProcessEnv = {}) {
  const said = captureIo(cwd, { env: { ...SECRETS, ...env } })
  const run = async (line: string, io = said.io): Promise<string> => {
    said.clear()
    expect(await typed(line.split(' '), io), said.out + said.err).toBe(0)
    return said.out
  }
  return { io: said.io, run }
}

/** Gives a playbook of a release the certificates that it names, and bare simulated hosts. */
async function serveHosts(released: string, folder: string, playbook: string) {
  const cwd = join(released, folder)
  cpSync(join(released, 'playbooks/files'), join(cwd, 'files'), { recursive: true })
  chmodSync(join(cwd, 'files/registry-key.pem'), 0o600)
  const { io, run } = openFolder(cwd)
  const { topology } = await loadValidPlaybook(playbook, io)
  const cluster = await serveSimulatedClusterOverSsh(topology, io, { speedFactor: 5000 })
  onTestFinished(cluster.close)
  return { simulation: cluster.simulation, run: (line: string) => run(line, cluster.io) }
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
    for (const file of ['stored.json', 'fetched.json'])
      expect(listSteps(file)).toEqual(listSteps('plan.json'))
    expect(readFileSync(join(cwd, 'runbook.lock'), 'utf8')).toBe(lock)
  },
)

it.each(releasesWith('migrate'))('the Harbor settings of %s are read whole', (_, released) => {
  const { projects } = parse(readFileSync(join(released, 'migrate/harbor.yml'), 'utf8')) as {
    readonly projects: object
  }
  expect(loadSettingsFile('migrate/harbor.yml', released)).toMatchObject(projects)
})

it.each(releasesWith('snapshot'))('a snapshot of %s shows its cluster as finished', async (_, released) => {
  const { io, run } = openFolder(join(released, 'snapshot'))
  await run('plan registry-ha.yml --offline --from snapshot.json --out plan.json')
  const { outlooks } = getPlanReport(loadSavedPlan('plan.json', io))
  expect(outlooks.length).toBeGreaterThan(0)
  expect(outlooks.filter(({ will }) => will !== 'hold').map(({ step }) => step)).toEqual([])
})

it.each(releasesWith('backups-dtr'))(
  'a backup set of UCP and DTR that %s made is whole, and is restored on new hosts',
  async (_, released) => {
    const [set = ''] = readdirSync(join(released, 'backups-dtr/kept'))
    const { run } = await serveHosts(released, 'backups-dtr', 'site.yml')
    expect(await run('backup list site.yml')).toMatch(new RegExp(`^${set} .*\n  complete`))
    expect(await run('backup verify site.yml')).toContain(`set ${set} is complete`)
    await run('restore site.yml --yes-name dtr-ha')
  },
  180_000,
)

it.each(releasesWith('notes/registry-member.json'))(
  'a member remembers the backup that %s noted there',
  async (_, released) => {
    const [set = ''] = readdirSync(join(released, 'backups/kept'))
    const { run, simulation } = await serveHosts(released, 'backups', 'registry-ha.yml')
    const notes = JSON.parse(readFileSync(join(released, 'notes/registry-member.json'), 'utf8')) as object
    Object.assign(simulation.hosts['r1']?.files ?? {}, notes)
    await run('inspect registry-ha.yml --out snapshot.json')
    const { seen } = readSnapshot('snapshot.json', captureIo(join(released, 'backups')).io)
    expect(seen.volatile?.['backup.sets@r1']).toMatchObject([{ set, complete: true, verified: true }])
  },
)
