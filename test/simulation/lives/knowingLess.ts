import { readFileSync } from 'node:fs'
import { parseArgs } from 'node:util'
import { parse } from 'yaml'
import { exits } from '../../../src/adapters/terminal/exit.ts'
import type { StatusReport } from '../../../src/views/status.ts'
import { listPendingSteps } from '../../../src/views/overview.ts'
import { kinds } from './kinds.ts'
import { install, playEvent } from './life.ts'
import { fileOf } from './site.ts'
import type { Screen, Terminal } from './terminal.ts'
import { time } from './virtualTime.ts'

/**
 * Knowing less never permits more. In each situation of knowingLess.yml, each query in turn gets no answer. Then no refused plan
 * may be accepted with work to do, no accepted plan may gain an irreversible step, and no bad verdict of `status` may become ok.
 */
const { values } = parseArgs({
  options: {
    /** Takes away only every Nth answer. */
    every: { type: 'string', default: '1' },
    /** Plays only the situations that match this regular expression. */
    only: { type: 'string', default: '' },
  },
})

/** A plan that could not see the cluster offers no steps. test/e2e/cli/unanswered.test.ts runs one all the same. */
const listWork = ({ code, plan }: Screen) =>
  code === exits.ok && plan && !plan.unseen
    ? listPendingSteps(plan).filter(({ run }) => run.some(op => !('await' in op)))
    : []
/** Leaves out the manager or replica through which another member is removed. */
const listIrreversible = (screen: Screen): readonly string[] =>
  listWork(screen)
    .filter(({ risk }) => risk === 'irreversible')
    .map(({ id }) => id.replace(/(?<=strike|remove)@\w+:/, ':'))
const getVerdict = ({ out }: Screen) => (JSON.parse(out) as StatusReport).verdict

function judgePlan(knowing: Screen, guessing: Screen): string | undefined {
  const [work] = listWork(guessing)
  if (knowing.code !== exits.ok && work) return `the refusal is lifted, and ${work.id} would run`
  const added = listIrreversible(guessing).find(id => !listIrreversible(knowing).includes(id))
  return added && `${added} is added`
}

function judgeStatus(knowing: Screen, guessing: Screen): string | undefined {
  return getVerdict(guessing) === 'ok' ? `'${getVerdict(knowing)}' becomes ok` : undefined
}

const counts = { situations: 0, queries: 0, takenAway: 0, wrong: 0 }

function reportFault(situation: string, fault: string): void {
  console.log(`WRONG ${situation}: ${fault}`)
  counts.wrong++
}

/** Types a command, and notes its queries. `takeEachAway` then types it again without the answer to each. */
async function typeKnowing(terminal: Terminal, command: string, situation: string) {
  const queries = new Set<string>()
  terminal.hosts.isUnanswered = query => !queries.add(query)
  const knowing = await terminal.type(command)
  const takeEachAway = async (judge: typeof judgePlan): Promise<void> => {
    for (const unanswered of queries) {
      if (counts.queries++ % Number(values.every) !== 0) continue
      counts.takenAway++
      terminal.hosts.isUnanswered = query => query === unanswered
      const fault = judge(knowing, await terminal.type(command))
      if (fault) reportFault(situation, `without the answer to '${unanswered.slice(0, 100)}', ${fault}`)
    }
  }
  return { knowing, takeEachAway }
}

async function playSituation(situation: string, outcome: string): Promise<void> {
  const [kindName, ...events] = situation.split(/: (?=\w)|; /)
  const command = events.pop()
  const kind = kinds.find(({ name }) => name === kindName)
  if (!kind) throw new Error(`there is no kind ${kindName}`)
  const terminal = await install(kind)
  for (const event of events) await playEvent(terminal, event)
  const file = fileOf(terminal.site)

  const plan = await typeKnowing(terminal, `runbook ${command} ${file} --dry-run`, situation)
  const { code, errors } = plan.knowing
  if (outcome === 'accepted' ? code !== exits.ok : !errors.includes(outcome))
    reportFault(situation, `expected ${outcome}, but the plan ends with ${code} ${errors.join(' ')}`)
  await plan.takeEachAway(judgePlan)
  const status = await typeKnowing(terminal, `runbook status ${file} --json`, situation)
  if (getVerdict(status.knowing) !== 'ok') await status.takeEachAway(judgeStatus)
  counts.situations++
}

const text = readFileSync('test/simulation/lives/knowingLess.yml', 'utf8')
time.takeOverProcess()
for (const [outcome, situations] of Object.entries(parse(text) as Record<string, string[]>))
  for (const situation of situations)
    if (new RegExp(values.only).test(situation)) await playSituation(situation, outcome)
console.log(`${counts.situations} situations, ${counts.takenAway} answers taken away, ${counts.wrong} wrong`)
if (counts.wrong > 0) process.exitCode = 1
