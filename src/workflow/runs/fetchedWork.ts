// Commands normally come from the playbook. The only exception is a run that was downloaded from a host, which could have been
// tampered with, so the user is shown its commands before they run.
import { CommandError } from '../../adapters/terminal/exit.ts'
import type { Io } from '../../adapters/terminal/io.ts'
import { canonicalJson } from '../../plan/canonical.ts'
import { showOp } from '../../plan/show.ts'
import type { FactRef, Step } from '../../plan/step.ts'
import { escapeToOneLine } from '../../plan/visible.ts'
import type { PlanWithOrigin, StoredRun } from './runFolder.ts'

type Work = readonly Pick<Step, 'host' | 'run'>[]

/** Lists the queries at any depth of a value. Their arguments may have commands and secrets. */
function listFactRefs(value: unknown): readonly FactRef[] {
  if (typeof value !== 'object' || value === null) return []
  const inner = Object.values(value).flatMap(listFactRefs)
  return 'fact' in value && typeof value.fact === 'string' ? [value as FactRef, ...inner] : inner
}

/**
 * Lists what a downloaded run would do, for the user to review: its flags, its queries that take arguments, and the operations of
 * `stepsToRun`. Each query and operation is prefixed with the hosts that it runs on.
 */
export function describeCommandsForReview({ plan, origin }: PlanWithOrigin, stepsToRun: Work) {
  const queries = listFactRefs([plan.steps, plan.quorums, origin.inputs]).flatMap(({ fact, host, args }) =>
    args === undefined ? [] : { host, text: `query ${fact} ${canonicalJson(args)}` },
  )
  const ops = stepsToRun.flatMap(({ host, run }) =>
    run.flatMap(op => {
      // Use JSON for all other ops, because `showOp` omits a file's content and the login to a store or registry.
      const text = 'exec' in op ? showOp(op) : canonicalJson(op)
      return 'await' in op ? [] : { host: ('on' in op ? op.on : undefined) ?? host, text }
    }),
  )
  const linesWithHosts = [...Map.groupBy([...queries, ...ops], ({ text }) => text)].map(
    ([text, uses]) => `${[...new Set(uses.map(({ host }) => host))].join(', ')}: ${text}`,
  )
  const originLines = origin.by ? [`made by ${canonicalJson(origin.by)}`] : []
  const flagLines = (origin.set ?? []).map(assignment => `--set ${assignment}`)
  return [...originLines, ...flagLines, ...linesWithHosts]
}

/**
 * Shows the commands that a fetched run would send, and prompts at a terminal.
 * Without a terminal it continues, as earlier versions did.
 */
export async function confirmFetchedWork(run: StoredRun, steps: Work, isConfirmed: boolean, io: Io) {
  const { from } = run.origin.fetched ?? {}
  if (from === undefined) return
  const lines = describeCommandsForReview(run, steps).map(line => `  ${escapeToOneLine(line)}\n`)
  io.err(lines.join(''))
  io.err(
    `The commands above were not read from your playbook: host ${from} had saved them for run ${run.at.id}.\n`,
  )
  if (isConfirmed || !io.interactive) return
  if (!/^y(es)?$/i.test((await io.question('Run them? [y/N] ')).trim()))
    throw new CommandError('unanswered', 'the commands were not confirmed; nothing was changed')
}
