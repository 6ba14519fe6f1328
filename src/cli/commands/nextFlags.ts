import { readFileSync } from 'node:fs'
import { resolve } from 'node:path'
import { CommandError } from '../../adapters/terminal/exit.ts'
import { decodeText, EncodingError } from '../../plan/encoding.ts'

export interface PlanScopeFlags {
  /** If true, the plan also removes cluster members that are no longer in the playbook. */
  readonly prune?: boolean
  /** Comma-separated hosts and sites to skip. */
  readonly without?: string
  /** Comma-separated hosts, roles and step names to restrict the plan to. */
  readonly only?: string
  readonly tags?: string
  readonly skipTags?: string
  readonly startAt?: string
  /** An Ansible host pattern, or '@FILE' with one pattern on each line. */
  readonly limit?: string
  /** Number of hosts on which user-defined steps may fail before the run stops. */
  readonly mayFail?: number
}

/** Picks the flags that must be repeated when we suggest a follow-up command, so that it acts on the same hosts and steps. */
export function pickScopeFlags({ prune, without, only, mayFail }: PlanScopeFlags) {
  return { prune, without, only, mayFail }
}

/**
 * Rewrites `--tags`, `--skip-tags`, `--start-at` and `--limit` as entries of `--only`, such as `tag:web`. Saved plans, resumed
 * runs and suggested commands all preserve `--only`, so they preserve these flags too.
 */
export function mergeSelectionFlags<Args extends PlanScopeFlags>(args: Args, cwd: string): Args {
  const split = (flag: string, list: string | undefined): readonly string[] => {
    const words = (list ?? '').split(/[,\n]/).flatMap(word => word.trim() || [])
    if (list === undefined || words.length > 0) return words
    throw new CommandError('usage', `--${flag} is empty`, 'list at least one name, or leave the flag out')
  }
  const hostPatterns = args.limit?.startsWith('@') ? readHostList(args.limit.slice(1), cwd) : args.limit
  const limit = split('limit', hostPatterns)
  const terms = [
    ...split('tags', args.tags).map(tag => `tag:${tag}`),
    ...split('skip-tags', args.skipTags).map(tag => `skip-tag:${tag}`),
    ...(args.startAt === undefined ? [] : [`start-at:${args.startAt}`]),
    ...(limit.length === 0 ? [] : [`limit:${limit.join(':')}`]),
  ]
  return terms.length === 0 ? args : { ...args, only: [args.only ?? [], terms].flat().join(',') }
}

function readHostList(file: string, cwd: string): string {
  try {
    return decodeText(readFileSync(resolve(cwd, file)), `the file '${file}'`)
  } catch (error) {
    throw new CommandError(
      'usage',
      `--limit: ${error instanceof EncodingError ? error.message : `the file '${file}' cannot be read`}`,
      'name a file with one host on each line',
    )
  }
}
