import { mkdirSync, readFileSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { command } from '../../test/lab/command.ts'
import { type Lab, labDown, labUp } from '../../test/lab/harness.ts'
import { dtrVersion, ucpVersion } from '../../test/lab/images.ts'
import { whyNoLab } from '../../test/lab/machine.ts'
import {
  adminPassword,
  licenseFile,
  passwordVariable,
  registryName,
  writePlaybook,
} from '../../test/lab/playbook.ts'
import { rootFileSystem } from '../../test/lab/root.ts'
import { clusterStatus, get, healthy } from '../../test/lab/vendor.ts'
import { listBuilds, nameCacheFolder, OWN_BUILD, printBuildRatios } from '../builds.ts'
import { say } from '../machine.ts'
import { listRatios, type Section, type Timed } from '../results.ts'
import { benchEnv } from '../runs.ts'
import { timeLostMajority } from './outage.ts'
import { type Part, criticalPathParts } from './parts.ts'
import { pushProductImages, type Registry, startRegistry, useRegistry } from './registry.ts'

const script = join(import.meta.dirname, 'script.sh')

const managers = ['m1', 'm2', 'm3']
const replicas = ['d1', 'd2', 'd3']
const balancer = 'lb1'
const hosts = [...managers, ...replicas, balancer]

/**
 * Download rate per host. The stand-in products are about ten times faster than the real ones, so 50 MB at this rate
 * corresponds to a gigabyte at 50 Mbit/s.
 */
const BYTES_PER_SECOND = 3_000_000
const DTR_BYTES = 40_000_000

const situations = [
  { id: 'there', title: 'the hosts have the images' },
  { id: 'pulled', title: 'the hosts pull the images' },
]

const OUTAGE_TITLE = 'a lost majority of managers'

export interface ClusterOptions {
  readonly rounds: number
  /** The ids of the situations and tools to measure. Undefined means all. `outage` follows each cluster of `there`. */
  readonly only: readonly string[] | undefined
  readonly sides: readonly string[] | undefined
  /** The main.cjs of other builds, which take turns with this one. */
  readonly builds: readonly string[]
}

export async function whyNoCluster(): Promise<string | undefined> {
  // Use a separate lab, so that the benchmark can run alongside the lab tests.
  process.env['RUNBOOK_LAB_PREFIX'] ??= 'bclab'
  process.env['RUNBOOK_LAB_NETWORK'] ??= '92'
  const reason = await whyNoLab()
  return reason === undefined ? undefined : `the bench makes its clusters on hosts of the lab: ${reason}`
}

/** Builds clusters from bare hosts, alternating between runbook and a script. Prints what the time of each was for. */
export async function benchCluster(
  directory: string,
  { rounds, only, sides, builds: programs }: ClusterOptions,
): Promise<Section> {
  const runs: (Timed & { readonly id: string; readonly side: string; readonly parts?: readonly Part[] })[] =
    []
  const builds = listBuilds(programs)
  const chosen = [{ id: 'script', program: undefined }, ...builds].filter(
    ({ id }) => id.startsWith('build-') || sides?.includes(id) !== false,
  )
  const wanted = situations.filter(({ id }) => only?.includes(id) !== false)
  let registry: Registry | undefined
  try {
    await labDown()
    if (wanted.some(({ id }) => id === 'pulled')) registry = await startFilledRegistry(directory)
    for (let round = 0; round < rounds; round++)
      for (const { id, title } of wanted)
        for (const { id: side, program } of chosen) {
          const folder = join(directory, `${id}-${side}-${round}`)
          const hasOutage = id === 'there' && only?.includes('outage') !== false
          const { outage, ...run } = await buildCluster(
            program,
            folder,
            id === 'pulled' ? registry : undefined,
            hasOutage,
          )
          runs.push({ id, round, side, ...run })
          say(`${title}, ${side}: ${run.wrong ?? `${run.seconds.toFixed(1)} s`}`)
          for (const { what, commands, waits } of run.parts)
            say(`  ${what}: commands ${commands.toFixed(1)} s, waits ${waits.toFixed(1)} s`)
          if (!outage) continue
          runs.push({ id: 'outage', round, side, ...outage })
          say(`${OUTAGE_TITLE}, ${side}: ${outage.wrong ?? `${outage.seconds.toFixed(1)} s`}`)
        }
  } finally {
    registry?.stop()
    await labDown()
  }
  const select = (id: string, side: string) => runs.filter(run => run.id === id && run.side === side)
  for (const { id, title } of [...wanted, { id: 'outage', title: OUTAGE_TITLE }])
    if (runs.some(run => run.id === id)) printBuildRatios(`${title}, time`, builds, side => select(id, side))
  return {
    heading: 'A whole cluster',
    about:
      "From bare hosts to three managers, three replicas and a balancer, as a ratio to a script of the vendor's commands.",
    rows: wanted.flatMap(({ id, title }) => [
      { title, values: listRatios(select(id, OWN_BUILD), select(id, 'script').map(withoutLoginMove)) },
      {
        title: "the same, if the script also moves DTR's logins to the balancer",
        values: listRatios(select(id, OWN_BUILD), select(id, 'script')),
      },
    ]),
    invalid: runs.flatMap(({ id, side, wrong }) => (wrong === undefined ? [] : [`${id}, ${side}: ${wrong}`])),
  }
}

/** Takes the script's last stage out of its time. The vendor's installation does without that stage. */
function withoutLoginMove(run: Timed & { readonly parts?: readonly Part[] }): Timed {
  const move = run.parts?.find(({ what }) => what === 'dtr.balanceLogins')
  return { ...run, seconds: run.seconds - (move?.commands ?? 0) }
}

async function startFilledRegistry(directory: string): Promise<Registry> {
  const lab = await labUp({ hosts: ['m1'], say })
  const root = await rootFileSystem(lab.layout, 'bookworm', say)
  const registry = await startRegistry(join(root, 'usr/bin/docker-registry'), join(directory, 'registry'))
  try {
    say('filling the registry')
    const shut = await registry.open(lab, Number.POSITIVE_INFINITY)
    await useRegistry(lab, lab.host('m1'))
    await pushProductImages(lab, lab.host('m1'), ucpVersion, dtrVersion, DTR_BYTES)
    shut()
    return registry
  } catch (error) {
    registry.stop()
    throw error
  } finally {
    await labDown()
  }
}

type Result = Omit<Timed, 'round'> & {
  readonly parts: readonly Part[]
  readonly outage?: Omit<Timed, 'round'>
}

/**
 * @param program the main.cjs of a build, or undefined for the script
 * @param registry the registry to pull images from, or undefined if the hosts already have the images
 * @param hasOutage true to let the build recover its cluster afterwards
 */
async function buildCluster(
  program: string | undefined,
  directory: string,
  registry: Registry | undefined,
  hasOutage: boolean,
): Promise<Result> {
  mkdirSync(directory, { recursive: true })
  const lab = await labUp({
    hosts,
    release: 'bookworm',
    images: registry === undefined,
    engine: 'enterprise',
  })
  const shut = await registry?.open(lab, BYTES_PER_SECOND)
  try {
    if (registry) await Promise.all(lab.hosts.map(host => useRegistry(lab, host)))
    writePlaybook(lab, directory, { managers, replicas, workers: [], balancer })
    const options = {
      cwd: directory,
      env: {
        ...benchEnv,
        ...environment(lab, directory),
        XDG_CACHE_HOME: nameCacheFolder(directory, program ?? ''),
      },
      timeoutMs: 900_000,
    }
    const run = (...words: readonly string[]) =>
      command(program === undefined ? ['sh', script] : [process.execPath, program, ...words], options)
    const beganMs = Date.now()
    const { code, out, err } = await run('apply', 'lab.yml', '--yes', '--runs-dir', 'runs')
    const endedMs = Date.now()
    const seconds = (endedMs - beganMs) / 1000
    writeFileSync(join(directory, 'output'), out + err)
    if (code !== 0)
      return {
        seconds,
        parts: [],
        wrong: `ended with ${code}: ${err.trim().split('\n').slice(-5).join(' | ')}`,
      }
    const parts =
      program === undefined
        ? readScriptStages(join(directory, 'stages'))
        : criticalPathParts(join(directory, 'runs'), beganMs, endedMs)
    const wrong = await verifyCluster(lab)
    if (wrong !== undefined) return { seconds, parts, wrong }
    if (program === undefined || !hasOutage) return { seconds, parts }
    return { seconds, parts, outage: await timeLostMajority(lab, directory, run) }
  } finally {
    shut?.()
    await labDown()
  }
}

function environment(lab: Lab, directory: string): NodeJS.ProcessEnv {
  const config = join(directory, 'ssh_config')
  const common = `Host *\n  User root\n  IdentityFile ${lab.keyPath}\n  UserKnownHostsFile ${lab.knownHostsPath}\n  BatchMode yes\n  LogLevel ERROR\n`
  const named = lab.hosts.map(({ name, address }) => `Host ${name}\n  HostName ${address}\n`)
  writeFileSync(config, [...named, common].join(''))
  return {
    [passwordVariable]: adminPassword,
    NO_COLOR: '1',
    ...{ SSH_CONFIG: config, STAGES: join(directory, 'stages'), PASSWORD: adminPassword },
    ...{ LICENSE: join(directory, licenseFile), M1: lab.host('m1').address },
    ...{ UCP_VERSION: ucpVersion, DTR_VERSION: dtrVersion },
  }
}

/** Parses lines of the form 'NAME MILLISECONDS'. Each line marks the start of a stage, and the last line marks the end. */
function readScriptStages(file: string): readonly Part[] {
  const marks = readFileSync(file, 'utf8')
    .trim()
    .split('\n')
    .map(line => line.split(' '))
  return marks.slice(0, -1).map(([what = '', fromMs], i) => ({
    what,
    commands: (Number(marks[i + 1]?.[1]) - Number(fromMs)) / 1000,
    waits: 0,
  }))
}

/** Checks that the cluster answers and that its members are healthy. Returns the problem, if any. */
async function verifyCluster(lab: Lab): Promise<string | undefined> {
  try {
    for (const host of [...managers, ...replicas]) await healthy(lab, host)
    const members = Object.values((await clusterStatus(lab, 'd1'))?.replica_health ?? {})
    if (members.length !== replicas.length || members.some(word => word !== 'OK'))
      return `the registry has members ${members.join(', ')}`
    const { status } = await get(lab, `https://${registryName}/_ping`)
    return status === 200 ? undefined : `the balancer answers ${status}`
  } catch (error) {
    return error instanceof Error ? error.message : String(error)
  }
}
