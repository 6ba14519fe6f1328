import { execFileSync } from 'node:child_process'
import { loadavg } from 'node:os'
import { join, resolve } from 'node:path'
import { bundle, say } from './machine.ts'
import { listRatios, type Timed } from './results.ts'
import { computeSpread, formatSpread } from './statistics.ts'

export interface Build {
  readonly id: string
  /** The path of its main.cjs. */
  readonly program: string
}

export const OWN_BUILD = 'runbook'

/** Returns this build, followed by those of `--builds`. */
export function listBuilds(programs: readonly string[]): readonly Build[] {
  const others = programs.map((program, i) => ({ id: `build-${i + 1}`, program: resolve(program) }))
  return [{ id: OWN_BUILD, program: bundle }, ...others]
}

export function readVersion({ program }: Build): string {
  return execFileSync(process.execPath, [program, '--version'], { encoding: 'utf8' }).trim()
}

/** Says which version the id of another build stands for. */
export const describeBuild = (build: Build): string => `${build.id} is runbook ${readVersion(build)}`

/** Each build needs a cache folder of its own, or the builds would overwrite each other's compiled code. */
export function nameCacheFolder(directory: string, program: string): string {
  return join(directory, `cache${program.replaceAll('/', '-')}`)
}

/** Prints the ratio of this build's figure to that of each other build. */
export function printBuildRatios(
  title: string,
  builds: readonly Build[],
  selectRuns: (buildId: string) => readonly Timed[],
): void {
  for (const { id } of builds.filter(build => build.id !== OWN_BUILD)) {
    const ratio = formatSpread(computeSpread(listRatios(selectRuns(OWN_BUILD), selectRuns(id))))
    say(`${title}: ${ratio} times that of ${id}, load ${loadavg()[0]?.toFixed(1)}`)
  }
}
