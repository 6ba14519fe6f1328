// The benchmark's command line: see README.md.
import { mkdtempSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { parseArgs } from 'node:util'
import { must } from '../test/lab/command.ts'
import { labDown } from '../test/lab/harness.ts'
import { locked } from '../test/lab/lock.ts'
import { whyMissing } from '../test/support/programs.ts'
import { benchBackups } from './backups/backups.ts'
import { benchCluster, whyNoCluster } from './cluster/cluster.ts'
import { benchCopy } from './copy.ts'
import { benchHttp } from './http.ts'
import { benchLoop } from './loop.ts'
import { benchEveryday } from './everyday.ts'
import { benchGrowth } from './growth/growth.ts'
import { removeStaleBridge } from './hosts.ts'
import { benchLook } from './look/look.ts'
import { benchManyStacks } from './look/manyStacks.ts'
import { benchStack } from './look/stack.ts'
import { describeMachine, findMissingRequirement, root, say } from './machine.ts'
import { benchMigrate } from './migrate/migrate.ts'
import { benchRecovery } from './recovery.ts'
import { benchRestic } from './restic.ts'
import { renderSection, type Section, writeSection } from './results.ts'
import { benchSteps } from './steps.ts'
import { benchVolumes } from './volumes.ts'

const USAGE = `usage: npm run bench -- quick|full [--only W1,W4,alone] [--tools runbook,ssh-batch] [--builds MAIN.cjs,…] [--once build-1] [--profile]
       npm run bench -- everyday [--tools runbook,mitogen] [--builds MAIN.cjs,…]
       npm run bench -- cluster [--only there,outage,pulled] [--tools runbook,script] [--builds MAIN.cjs,…]
       npm run bench -- look [--only lab,fleet] [--keep-lab] [--builds MAIN.cjs,…]
       npm run bench -- copy [--scale 0.1]
       npm run bench -- http [--scale 0.1]
       npm run bench -- loop [--scale 0.1]
       npm run bench -- stack
       npm run bench -- stacks [--builds MAIN.cjs]
       npm run bench -- volumes [--only large,tenth,minio,small] [--scale 0.1]
       npm run bench -- backups [--only sets,stacks] [--builds MAIN.cjs]
       npm run bench -- restic [--only folder,minio=0.2,folder-blobs,minio-blobs] [--scale 0.1]
       npm run bench -- recovery [--only registry,application,majority,night] [--tools runbook,script] [--scale 0.1] [--builds COMMIT,…] [--profile]
       npm run bench -- migrate [--only small,large,distant,cutover] [--tools crane,runbook,skopeo] [--scale 0.1] [--builds MAIN.cjs,…] [--profile]
       npm run bench -- growth [--only hosts,steps,stacks,services,sets,runs] [--builds MAIN.cjs,…]
All take --rounds N and --out FILE.`

const { values, positionals } = parseArgs({
  allowPositionals: true,
  options: {
    only: { type: 'string' },
    tools: { type: 'string' },
    builds: { type: 'string' },
    once: { type: 'string' },
    rounds: { type: 'string' },
    out: { type: 'string' },
    profile: { type: 'boolean', default: false },
    'keep-lab': { type: 'boolean', default: false },
    scale: { type: 'string', default: '1' },
  },
})
const [kind = ''] = positionals
const [only, tools] = [values.only?.split(','), values.tools?.split(',')]
const builds = values.builds?.split(',') ?? []
const rounds = Number(
  values.rounds ?? { everyday: 3, cluster: 1, migrate: 1, restic: 1, recovery: 1, growth: 3 }[kind] ?? 5,
)
const usesLab =
  ['everyday', 'cluster', 'stack', 'stacks', 'volumes', 'restic', 'recovery'].includes(kind) ||
  (kind === 'look' && only?.includes('lab') !== false) ||
  (kind === 'backups' && only?.includes('stacks') !== false)

function measure(directory: string, save: (section: Section) => void): Promise<Section> {
  if (kind === 'everyday') return benchEveryday(directory, { rounds, tools, builds })
  if (kind === 'growth') return benchGrowth(directory, { rounds, only, builds })
  if (kind === 'cluster') return benchCluster(directory, { rounds, only, sides: tools, builds })
  if (kind === 'look') return benchLook(directory, { rounds, only, builds, keepLab: values['keep-lab'] })
  if (kind === 'http') return benchHttp(directory, rounds, Number(values.scale))
  if (kind === 'loop') return benchLoop(directory, rounds, Number(values.scale))
  if (kind === 'copy') return benchCopy(directory, rounds, Number(values.scale))
  if (kind === 'stack') return benchStack(directory, rounds)
  if (kind === 'stacks') return benchManyStacks(directory, rounds, builds)
  if (kind === 'volumes') return benchVolumes(directory, { rounds, only, scale: Number(values.scale) })
  if (kind === 'backups') return benchBackups(directory, { rounds, only, builds })
  if (kind === 'restic') return benchRestic(directory, { rounds, only, scale: Number(values.scale) })
  if (kind === 'recovery')
    return benchRecovery(Number(values.scale), {
      rounds,
      only,
      sides: tools,
      builds,
      profile: values.profile,
    })
  if (kind === 'migrate')
    return benchMigrate(directory, {
      rounds,
      only,
      tools,
      builds,
      scale: Number(values.scale),
      profile: values.profile,
      save,
    })
  const isFull = kind === 'full'
  // The limits leave time to take the hosts down. Rounds that are asked for have none.
  const limitSeconds = values.rounds === undefined ? (isFull ? 1200 : 165) : Infinity
  const [once, profile] = [values.once?.split(',') ?? [], values.profile]
  return benchSteps(directory, { isFull, rounds, limitSeconds, only, tools, once, builds, profile })
}

async function run(): Promise<number> {
  say('building the bundle')
  await must(['npm', 'run', '--silent', 'build'], { cwd: root })
  // Paths mean nothing to a reader of the results, but the commit of another build does.
  const typed = process.argv
    .slice(2)
    .join(' ')
    .replace(/ ?--(out[ =]\S+|builds[ =]\S*[./]\S*)/g, '')
  const origin = `\`npm run bench -- ${typed}\` on ${new Date().toISOString().slice(0, 10)}: ${await describeMachine()}.`
  const directory = mkdtempSync(join(tmpdir(), 'runbook-bench-'))
  process.once('exit', () => rmSync(directory, { recursive: true, force: true }))
  const stop = (): void =>
    void Promise.all([usesLab && labDown(), removeStaleBridge()]).finally(() => process.exit(130))
  process.once('SIGINT', stop).once('SIGTERM', stop)
  const save = (section: Section): void => {
    if (values.out !== undefined) writeSection(values.out, renderSection(section, origin))
  }
  const section = await measure(directory, save)
  process.stdout.write(renderSection(section, origin))
  save(section)
  return section.invalid.length === 0 ? 0 : 1
}

async function main(): Promise<number> {
  if (
    ![
      'quick',
      'full',
      'everyday',
      'copy',
      'http',
      'loop',
      'growth',
      'cluster',
      'look',
      'stack',
      'stacks',
      'volumes',
      'backups',
      'restic',
      'recovery',
      'migrate',
    ].includes(kind)
  ) {
    say(USAGE)
    return 2
  }
  const reason =
    (usesLab ? await whyNoCluster() : undefined) ??
    (kind === 'migrate'
      ? whyMissing(
          'docker-registry',
          'python3',
          'crane',
          ...(tools?.includes('skopeo') === false ? [] : ['skopeo']),
        )
      : await findMissingRequirement())
  if (reason === undefined) return locked(join(tmpdir(), 'runbook-bench.lock'), run)
  say(reason)
  return 3
}

process.exitCode = await main()
