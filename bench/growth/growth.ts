// Each main command at the usual size and at ten times that, on a sandbox's simulated hosts.
import { mkdtempSync, readFileSync, rmSync } from 'node:fs'
import { join } from 'node:path'
import { must } from '../../test/lab/command.ts'
import { type Build, listBuilds, nameCacheFolder, OWN_BUILD, readVersion } from '../builds.ts'
import { say } from '../machine.ts'
import type { Row, Section } from '../results.ts'
import { type Cost, measureCommand } from '../runs.ts'
import { computeSpread, markdownRow } from '../statistics.ts'
import { AXES, type Axis, MANY_HOSTS, MANY_STACKS, MANY_STEPS } from './axes.ts'
import { writeFiles } from './sites.ts'

interface Options {
  readonly rounds: number
  readonly only: readonly string[] | undefined
  readonly builds: readonly string[]
}

interface Case {
  readonly axis: Axis
  readonly size: number
  readonly build: Build
}

interface Run extends Case, Cost {
  readonly command: string
  readonly lines: number
}

export async function benchGrowth(
  directory: string,
  { rounds, only, builds: programs }: Options,
): Promise<Section> {
  const builds = listBuilds(programs)
  const axes = AXES.filter(({ name }) => only?.includes(name) !== false)
  const runs: Run[] = []
  for (const axis of axes) {
    const measured = axis === MANY_STACKS ? builds : builds.slice(0, 1)
    say(`${axis.usual} and ${10 * axis.usual} ${axis.unit ?? axis.name}`)
    // This fills the cache of compiled code.
    for (const build of measured) await runCommands({ axis, size: 1, build }, directory)
    for (let round = 0; round < rounds; round++)
      for (const build of measured)
        for (const size of build.id === OWN_BUILD ? [axis.usual, 10 * axis.usual] : [10 * axis.usual])
          runs.push(...(await runCommands({ axis, size, build }, directory)))
  }
  return {
    heading: 'Growth',
    about:
      "On a sandbox's simulated hosts, in processor seconds of the command alone. Ten times the size may take ten times the time.",
    rows: compareBuilds(runs, builds),
    details: renderGrowthTable(axes, runs),
    invalid: [],
  }
}

/** Runs an axis's commands in a new folder. */
async function runCommands({ axis, size, build }: Case, directory: string): Promise<readonly Run[]> {
  const [site, output] = [mkdtempSync(join(directory, 'site')), join(directory, 'output')]
  writeFiles(site, axis.describe(size))
  let folder = site
  const toArgv = (command: string): readonly string[] => [
    ...['env', '-C', folder, `XDG_CACHE_HOME=${nameCacheFolder(directory, build.program)}`],
    ...[process.execPath, build.program, ...command.split(' ')],
  ]
  const runs: Run[] = []
  try {
    for (const command of axis.commands) {
      const cost = await measureCommand(toArgv(command), output)
      const text = readFileSync(output, 'utf8')
      if (cost.code !== 0) throw new Error(`${command} ended with ${cost.code}: ${text.slice(-1000)}`)
      runs.push({ axis, size, build, command, ...cost, lines: text.trimEnd().split('\n').length })
      if (command.startsWith('apply')) axis.afterApply?.(folder, size)
      if (!command.startsWith('sandbox up') || command === axis.commands.at(-1)) continue
      // The measurement has ended the sandbox's server. One that is started here does not count for later commands.
      folder = join(site, 'sandbox')
      await must(toArgv('sandbox up'))
    }
  } finally {
    if (folder !== site) await must(toArgv('sandbox down'))
    rmSync(site, { recursive: true })
  }
  return runs
}

function selectRuns(runs: readonly Run[], axis: Axis, command: string, factor: number, buildId = OWN_BUILD) {
  return runs.filter(
    run =>
      run.axis === axis &&
      run.command === command &&
      run.size === factor * axis.usual &&
      run.build.id === buildId,
  )
}

/** Divides the processor time of each run by that of the other list's run in the same round. */
const divide = (runs: readonly Run[], references: readonly Run[]): readonly number[] =>
  references
    .slice(0, runs.length)
    .map((reference, round) => (runs[round]?.cpuSeconds ?? Number.NaN) / reference.cpuSeconds)

function compareBuilds(runs: readonly Run[], builds: readonly Build[]): readonly Row[] {
  return [
    {
      title: '`plan --offline`, 10 hosts × 1,000 steps ÷ 1,000 hosts × 10 steps',
      values: divide(
        selectRuns(runs, MANY_STEPS, 'plan --offline', 10),
        selectRuns(runs, MANY_HOSTS, 'plan --offline', 10),
      ),
    },
    {
      title: '`sandbox up`, 1,000 hosts ÷ 100 hosts',
      values: divide(
        selectRuns(runs, MANY_HOSTS, 'sandbox up', 10),
        selectRuns(runs, MANY_HOSTS, 'sandbox up', 1),
      ),
    },
    ...builds.slice(1).flatMap(build =>
      ['plan', 'status'].map(command => ({
        title: `\`${command}\`, 50 stacks of 5 services ÷ ${readVersion(build)}`,
        values: divide(
          selectRuns(runs, MANY_STACKS, command, 10),
          selectRuns(runs, MANY_STACKS, command, 10, build.id),
        ),
      })),
    ),
  ]
}

function renderGrowthTable(axes: readonly Axis[], runs: readonly Run[]): string {
  const rows = axes.flatMap(axis =>
    listGrowingCommands(axis).map((command, i) => {
      const getMedians = (key: 'cpuSeconds' | 'largestMiB' | 'lines') =>
        [1, 10].map(
          factor =>
            computeSpread(selectRuns(runs, axis, command, factor).map(run => run[key]))?.median ?? Number.NaN,
        )
      const format = (values: readonly number[], digits = 0): string =>
        values.map(value => value.toFixed(digits)).join(' → ')
      const [usual = 0, large = 0] = getMedians('cpuSeconds')
      return [
        i === 0 ? `${axis.usual} → ${(10 * axis.usual).toLocaleString('en')} ${axis.unit ?? axis.name}` : '',
        `\`${command}\``,
        format([usual, large], 2),
        (large / usual).toFixed(1),
        format(getMedians('largestMiB')),
        format(getMedians('lines')),
      ]
    }),
  )
  const head = ['size', 'command', 'seconds', 'ratio', 'MiB', 'lines']
  return [head, head.map(() => '---'), ...rows].map(markdownRow).join('\n')
}

/** Leaves out the commands that only prepare the others. */
function listGrowingCommands({ commands, afterApply }: Axis): readonly string[] {
  return commands.filter(
    command => command !== 'sandbox up --bare' && !(afterApply && command.startsWith('apply')),
  )
}
