import type { Exit } from '../../plan/exit.ts'
import { parsePathQueryCommand, type PathProbeType } from '../../plan/pathProbe.ts'
import type { CommandLine } from '../commandLine.ts'

/** A query about one path that can be combined with other queries into one command. */
export interface PathQuery {
  readonly asks: PathProbeType
  readonly path: string
}

export const MAX_PATHS_PER_CALL = 1_000
const PLAIN_ABSOLUTE_PATH = /^\/[\w@%+=:,./ -]*$/

/** Recognizes a path query that can be batched. Paths with special characters cannot, because `stat` prints them escaped. */
export function parseAsMergeableStatQuery({ argv, env, stdin }: CommandLine): PathQuery | undefined {
  const query = parsePathQueryCommand(argv)
  const hasNoInput = stdin === undefined && Object.keys(env).length === 0
  return hasNoInput && query !== undefined && PLAIN_ABSOLUTE_PATH.test(query.path) ? query : undefined
}

/** Splits the output of `stat` and `sha256sum` into a result per path. A path without a clear result gets undefined. */
export function splitPathResults(
  queries: readonly PathQuery[],
  { stdout, stderr }: Pick<Exit, 'stdout' | 'stderr'>,
): readonly (Exit | undefined)[] {
  const stats = new Map<string, string>()
  const sums = new Map<string, string>()
  for (const line of stdout.split('\n')) {
    const [, sum = '', checksumPath = ''] = /^([0-9a-f]{64}) [ *](\/.*)$/.exec(line) ?? []
    if (sum !== '') sums.set(checksumPath, sum)
    const [, stat = '', path = ''] = /^([a-z][^|]*\|[0-7]+\|[^|]+\|[^|]+)\|(\/.*)$/.exec(line) ?? []
    if (stat !== '') stats.set(path, stat)
  }
  const absent = new Map<string, string>()
  for (const line of stderr.split('\n')) {
    const [, path] = /^[^']*'(\/[^']*)': No such file or directory$/.exec(line) ?? []
    if (path !== undefined && !absent.has(path)) absent.set(path, line)
  }
  return queries.map(({ asks, path }) => {
    const stat = stats.get(path)
    const missing = absent.get(path)
    if (stat === undefined)
      return missing === undefined ? undefined : { code: 1, stdout: '', stderr: `${missing}\n` }
    const success = (stdout: string): Exit => ({ code: 0, stdout, stderr: '' })
    if (asks === 'there') return success('there\n')
    if (asks === 'path') return success(`${stat}\n`)
    const sum = sums.get(path)
    if (sum !== undefined) return success(`${stat}\n${sum}  -\n`)
    // The checksum is missing. If the path is a file or symlink, return undefined so that the caller queries it again separately.
    return /^(regular|symbolic)/.test(stat) ? undefined : success(`${stat}\n`)
  })
}
