import { createHash } from 'node:crypto'
import { readFileSync } from 'node:fs'
import { join } from 'node:path'
import { parseArgs } from 'node:util'
import { type Case, isInSlice, isSampled, listCases } from './enumeration/cases.ts'
import { AS_PLAYER, type Batch, playBatches, serveAsPlayer } from './enumeration/players.ts'
import { tryWithoutRecipes } from './enumeration/recipes.ts'
import {
  formatFaults,
  formatTable,
  groupByFault,
  type Played,
  withShortestCases,
} from './enumeration/report.ts'
import { appendResult, readResults, type Result } from './enumeration/results.ts'
import { readNotes, readOpenList, readOpenTest, writeOpenList } from './openList.ts'
import { root } from './site.ts'

/** Plays every small failure as a life. README.md in this folder explains the options. */
const options = {
  group: { type: 'string' },
  match: { type: 'string', multiple: true },
  fault: { type: 'string' },
  wrong: { type: 'boolean' },
  'one-order': { type: 'boolean' },
  'every-order': { type: 'boolean' },
  sample: { type: 'string', default: '1' },
  turn: { type: 'string', default: '1' },
  slice: { type: 'boolean' },
  list: { type: 'boolean' },
  report: { type: 'boolean' },
  story: { type: 'boolean' },
  screens: { type: 'boolean' },
  update: { type: 'boolean' },
  'without-recipes': { type: 'boolean' },
  results: { type: 'string', default: join(root, '.test-results/enumeration.jsonl') },
  keep: { type: 'boolean' },
  again: { type: 'boolean' },
  show: { type: 'string', default: '3' },
  jobs: { type: 'string', default: '1' },
  /** Read by rewrite.mjs. */
  'no-cache': { type: 'boolean' },
} as const
type Values = ReturnType<typeof parseArgs<{ options: typeof options }>>['values']

const CASES_PER_BATCH = 100
const CASES_PER_PROGRESS_LINE = 250

function quit(message: string): never {
  console.error(message)
  process.exit(64)
}

function readCount(values: Values, name: 'jobs' | 'sample' | 'show' | 'turn'): number {
  const count = Number(values[name])
  return Number.isInteger(count) && count > 0 ? count : quit(`--${name} needs a whole number above 0`)
}

function chooseCases(values: Values, results: ReadonlyMap<string, Result>): readonly Case[] {
  const all = listCases(!values['every-order'])
  const groups = [...new Set(all.map(({ group }) => group))]
  const named = values.group?.split(',') ?? groups
  const unknown = named.find(name => !groups.includes(name))
  if (unknown !== undefined) quit(`there is no group '${unknown}'; one of ${groups.join(', ')}`)
  const patterns = values.match?.map(text => new RegExp(text)) ?? []
  const fault = values.wrong || values.fault !== undefined ? new RegExp(values.fault ?? '') : undefined
  const every = readCount(values, 'sample')
  const turn = readCount(values, 'turn')
  const chosen = all
    .filter(({ group, isReordered }) => named.includes(group) && !(values['one-order'] && isReordered))
    .filter(({ title, life }) => patterns.every(pattern => pattern.test(title) || pattern.test(life)))
    .filter(({ life }) => !fault || results.get(life)?.faults.some(words => fault.test(words)))
    .filter(one => isSampled(one, every, turn) && (!values.slice || isInSlice(one)))
  return chosen.length > 0 ? chosen : quit('no case fits these options; --list prints the cases')
}

/** Puts similar lives into one batch. A run that is stopped early has then played each combination in one order. */
function divide(cases: readonly Case[], jobs: number, tell: Batch['tell']): readonly Batch[] {
  const size = Math.min(CASES_PER_BATCH, Math.ceil(cases.length / jobs))
  return [false, true].flatMap(isReordered => {
    const some = cases.filter(one => one.isReordered === isReordered)
    const lives = [...new Set(some.map(({ group }) => group))].flatMap(name =>
      some.flatMap(({ group, life }) => (group === name ? life : [])).sort(),
    )
    return lives.flatMap((_, i) => (i % size === 0 ? { lives: lives.slice(i, i + size), tell } : []))
  })
}

/** Plays the cases that have no result of this code yet, and adds their results. */
async function playCases(
  chosen: readonly Case[],
  results: Map<string, Result>,
  values: Values,
): Promise<void> {
  // The bundle has the program, the simulator and the judge.
  const code = createHash('sha256')
    .update(readFileSync(process.argv[1] ?? ''))
    .digest('hex')
    .slice(0, 12)
  const tell = values.screens ? 'screens' : values.story ? 'story' : undefined
  const isDone = ({ life }: Case): boolean =>
    values.keep ? results.has(life) : results.get(life)?.code === code
  const due = values.again || tell ? chosen : chosen.filter(one => !isDone(one))
  const [jobs, isOpen, seen] = [readCount(values, 'jobs'), readOpenTest(), new Set<string>()]
  const counts = { played: 0, mended: 0, broken: 0 }
  console.log(`playing ${due.length} of ${chosen.length} cases into ${values.results}`)
  await playBatches(divide(due, jobs, tell), jobs, ({ story, ...outcome }) => {
    const { life, faults } = outcome
    const wasWrong = results.get(life)?.faults.some(Boolean)
    if (wasWrong === (faults.length === 0)) counts[wasWrong ? 'mended' : 'broken']++
    results.set(life, { ...outcome, code })
    appendResult(values.results, { ...outcome, code })
    if (story !== undefined) console.log(`${life}\n${story}`)
    for (const fault of faults.filter(one => tell ?? (!isOpen(one, life) && !seen.has(one)))) {
      console.log(`WRONG '${life}': ${fault}`)
      seen.add(fault)
    }
    if (++counts.played % CASES_PER_PROGRESS_LINE === 0)
      console.log(`played ${counts.played} of ${due.length}`)
  })
  if (counts.mended + counts.broken > 0)
    console.log(
      `since their last result, ${counts.mended} cases are mended, and ${counts.broken} are newly wrong`,
    )
}

/** Prints the open faults by their causes, and then the new ones. Returns true if none is new. */
function report(chosen: readonly Case[], played: readonly Played[], shown: number): boolean {
  const [isOpen, notes] = [readOpenTest(), readNotes()]
  const select = (areOpen: boolean) =>
    groupByFault(
      played.map(one => ({
        ...one,
        faults: one.faults.filter(fault => isOpen(fault, one.life) === areOpen),
      })),
    )
  const [open, news] = [select(true), select(false)]
  const findCause = (fault: string): string => notes.get(fault)?.cause ?? 'not named in open.yml'
  for (const cause of new Set([...open.keys()].map(findCause))) {
    const faults = new Map([...open].filter(([fault]) => findCause(fault) === cause))
    console.log(formatFaults(`CAUSE: ${cause}`, faults, shown))
  }
  if (news.size > 0) console.log(formatFaults('NEW: not explained by open.yml', news, shown))
  console.log(`\n${formatTable(chosen, played)}\n\n${open.size} open faults, and ${news.size} new ones`)
  if (open.size + news.size > 0) console.log("see a case with: npm run lives -- --replay 'CASE' --screens")
  return news.size === 0
}

async function enumerate(values: Values): Promise<void> {
  const results = readResults(values.results)
  const [chosen, shown] = [chooseCases(values, results), readCount(values, 'show')]
  if (values.list) {
    console.log(chosen.map(({ title, life }) => `${title}\t'${life}'`).join('\n'))
    return
  }
  if (!values.report && !values['without-recipes']) await playCases(chosen, results, values)
  const played = chosen.flatMap(one => {
    const result = results.get(one.life)
    return result ? { ...one, ...result } : []
  })
  if (played.length === 0) quit(`${values.results} has no result of these cases: play them first`)
  if (values['without-recipes']) return tryWithoutRecipes(played, readCount(values, 'jobs'))
  if (values.update) writeOpenList(withShortestCases(readOpenList(), played))
  process.exitCode = report(chosen, played, shown) ? 0 : 1
}

if (process.argv.includes(AS_PLAYER)) serveAsPlayer()
else await enumerate(parseArgs({ options }).values)
