import { fetchAndMaskSecrets, listSecretReferences } from '../../adapters/secrets/secrets.ts'
import { CommandError, exits } from '../../adapters/terminal/exit.ts'
import { formatCommand } from '../../adapters/terminal/formatCommand.ts'
import type { Io } from '../../adapters/terminal/io.ts'
import { packageVersion } from '../../adapters/terminal/package.ts'
import type { Exit } from '../../plan/exit.ts'
import { type Fact, factKey } from '../../plan/fact.ts'
import type { FactRef } from '../../plan/step.ts'
import { escapeToOneLine } from '../../plan/visible.ts'
import { products } from '../../procedures/catalog/products.ts'
import { LOGIN_REFUSED } from '../../products/ucp/scripts.ts'
import { readFactsFromHosts } from '../../run/observe.ts'
import { maskKnownSecrets } from '../../run/redact.ts'
import { openSessions } from '../../run/runtime.ts'
import { wrapText } from '../../views/layout.ts'
import { groupBy } from '../../views/lists.ts'
import { connectRuntime } from '../observe/connect.ts'
import type { ValidPlaybook } from '../observe/load.ts'
import { requireReachable } from '../observe/readHosts.ts'
import { savePlanOrSnapshot } from '../plans/planFile.ts'
import { createAnonymizer } from './anonymize.ts'
import { explainUnexpectedAnswer, listQuestions, NOTHING_THERE, QUESTIONS } from './questions.ts'

interface Answer extends FactRef {
  readonly definition: Fact
  readonly exit: Exit
  readonly problem: string | undefined
}

/**
 * Queries UCP and DTR, and reports which answers runbook understands.
 * It makes no plan, since a plan would depend on those answers.
 */
export async function checkVendorAnswers(
  playbook: ValidPlaybook,
  saveTo: string | undefined,
  io: Io,
): Promise<number> {
  const { file, topology } = playbook
  const status = formatCommand({ verb: 'status', file })
  if (!topology.ucp)
    throw new CommandError('usage', `${file} has neither UCP nor DTR, whose answers this checks`, status)
  const { answers, unreachable } = await readAnswers(playbook, io)
  if (answers.length === 0) requireReachable({ unreachable })
  if (answers.some(({ exit }) => exit.stderr.includes(LOGIN_REFUSED)))
    throw new CommandError('refused', LOGIN_REFUSED, 'check ucp.adminUsername and ucp.adminPassword')
  const hasNoUcp = answers
    .filter(({ fact }) => fact === 'ucp.node' || fact === 'ucp.ping')
    .every(({ problem }) => problem === NOTHING_THERE)
  const isBare = hasNoUcp && unreachable.size === 0
  const lines = isBare
    ? [`${topology.name}: no manager runs UCP, so there is nothing to check`]
    : describeAnswers(topology.name, answers)
  io.out(`${lines.flatMap(line => wrapText(line, io.outStyle.columns, '    ')).join('\n')}\n`)
  if (saveTo !== undefined) {
    savePlanOrSnapshot(saveTo, serializeAnswers(answers), io)
    io.err(`wrote ${saveTo}, without secrets, names and addresses. Read it, then attach it to a bug report\n`)
  }
  requireReachable({ unreachable })
  if (answers.every(({ problem }) => problem === undefined)) return exits.ok
  const save = formatCommand({ verb: 'inspect', file, flags: { saveAnswers: 'answers.json' } })
  if (saveTo === undefined && !isBare)
    io.err(
      `If the cluster is healthy and matches the playbook, this is a bug in runbook. For a bug report:\n  ${save}\n`,
    )
  io.err(`next: ${status}\n`)
  return exits.unsteady
}

async function readAnswers({ topology, folder }: ValidPlaybook, io: Io) {
  const { hosts, ssh } = topology
  const queries = listQuestions(topology)
  const secret = await fetchAndMaskSecrets(listSecretReferences([hosts, queries]), { env: io.env, folder })
  const runtime = connectRuntime({ hosts, ssh, folder, products, secret, may: 'look', io })
  const keepRaw: Fact['parse'] = ({ code, stdout, stderr }) => ({ code: code ?? null, stdout, stderr })
  const rawFacts = new Map([...runtime.facts].map(([name, fact]) => [name, { ...fact, parse: keepRaw }]))
  const sessions = openSessions(hosts, runtime.connect)
  const reading = readFactsFromHosts(queries, { ...runtime, facts: rawFacts }, sessions)
  const { facts, unreachable } = await reading.finally(() => sessions.closeAll())
  const answers = queries
    .filter(({ host }) => !unreachable.has(host))
    .map((query): Answer => {
      const definition = runtime.facts.get(query.fact) as Fact
      const exit = (facts.get(factKey(query)) ?? { stdout: '', stderr: '' }) as unknown as Exit
      return { ...query, definition, exit, problem: explainUnexpectedAnswer(definition, query.args, exit) }
    })
  return { answers, unreachable }
}

function describeAnswers(name: string, answers: readonly Answer[]): readonly string[] {
  const unexpected = answers.filter(({ problem }) => problem !== undefined)
  const asked = [...new Set(answers.map(({ fact }) => fact))]
  const understood = asked.filter(fact => !unexpected.some(answer => answer.fact === fact))
  const lines = [`${name}: ${understood.length} of ${asked.length} answers understood`]
  if (understood.length > 0) lines.push(`understood: ${understood.join(', ')}`)
  for (const group of groupBy(unexpected, ({ fact }) => QUESTIONS[fact]?.affects ?? '')) {
    lines.push(`unexpected answers, which affect ${QUESTIONS[group[0].fact]?.affects}:`)
    for (const alike of groupBy(group, ({ fact, problem }) => `${fact} ${problem}`)) {
      const [{ fact, problem = '' }] = alike
      lines.push(`  ${fact} on ${alike.map(({ host }) => host).join(', ')}: ${escapeToOneLine(problem)}`)
    }
  }
  return lines
}

function serializeAnswers(answers: readonly Answer[]): string {
  const anonymize = createAnonymizer(maskKnownSecrets)
  const hosts = [...new Set(answers.map(({ host }) => host))]
  const saved = answers.map(({ fact, host, definition, exit, problem, args: realArgs = null }) => {
    const args = anonymize.json(realArgs)
    const [stdout, stderr] = [anonymize.text(exit.stdout), anonymize.text(exit.stderr)]
    return {
      fact,
      host: hosts.indexOf(host) + 1,
      understood: problem === undefined,
      // True if the anonymized output gives the same result as the real output, and so can be used to reproduce it.
      // That is never so for the licence, because its parser needs the values that were anonymized.
      replays:
        fact !== 'ucp.license' &&
        explainUnexpectedAnswer(definition, args, { ...exit, stdout, stderr }) === problem,
      args,
      code: exit.code,
      stdout: stdout.split('\n'),
      stderr: stderr.split('\n'),
    }
  })
  return `${JSON.stringify({ format: 'runbook.answers/1', tool: packageVersion(), answers: saved }, null, 2)}\n`
}
