import { readdirSync, readFileSync } from 'node:fs'
import { join } from 'node:path'

/** A summary of a V8 CPU profile. */
export interface Profile {
  /** Seconds during which the process was not idle. */
  readonly busy: number
  /** The functions with the most self time, largest first. */
  readonly most: readonly { readonly name: string; readonly share: number }[]
}

interface Samples {
  readonly nodes: readonly {
    readonly id: number
    readonly callFrame: { readonly functionName: string; readonly url: string; readonly lineNumber: number }
  }[]
  readonly samples: readonly number[]
  readonly timeDeltas: readonly number[]
}

const MOST = 8

export const profilerFlags = (folder: string): readonly string[] => ['--cpu-prof', `--cpu-prof-dir=${folder}`]

export function readProfile(folder: string): Profile | undefined {
  const [file] = readdirSync(folder).filter(name => name.endsWith('.cpuprofile'))
  if (file === undefined) return undefined
  const { nodes, samples, timeDeltas } = JSON.parse(readFileSync(join(folder, file), 'utf8')) as Samples
  const names = new Map(
    nodes.map(({ id, callFrame: { functionName, url } }) => {
      const from = url.startsWith('node:') ? ` of ${url}` : ''
      return [id, `${functionName === '' ? 'top level or unnamed' : functionName}${from}`]
    }),
  )
  const by = new Map<string, number>()
  for (const [i, sample] of samples.entries()) {
    const name = names.get(sample) ?? ''
    by.set(name, (by.get(name) ?? 0) + (timeDeltas[i] ?? 0) / 1e6)
  }
  by.delete('(idle)')
  const busy = [...by.values()].reduce((sum, seconds) => sum + seconds, 0)
  const most = [...by]
    .sort(([, a], [, b]) => b - a)
    .slice(0, MOST)
    .map(([name, seconds]) => ({ name, share: seconds / busy }))
  return { busy, most }
}
