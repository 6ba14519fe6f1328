import type { Problem } from '../../compile/offer.ts'
import { IMAGES_LOST } from '../../findings/backups.ts'
import { type Facts, lookUpAnswer } from '../../plan/fact.ts'
import type { HostName } from '../../plan/step.ts'
import type { Topology } from '../../playbook/topology.ts'
import { products } from '../../procedures/catalog/products.ts'
import { sanitizeOutput } from '../../views/clean.ts'
import { groupBy } from '../../views/lists.ts'
import { type Advice, type Cause, chooseAdvice, type MachineReport } from '../../views/status.ts'
import { readMissingFacts } from '../survey/knownLoss.ts'
import { isLoginRefused, type Look } from './look.ts'

/** Lists why the cluster is not well. Products come in the order of their dependencies, so a host's first problem is its cause. */
export async function findCauses(
  look: Look,
  machines: MachineReport,
  advice: readonly Advice[],
): Promise<readonly Cause[]> {
  const { playbook, facts, connection, unreachable } = look
  const { topology } = playbook
  const wantedProducts = products.filter(product => product.wanted(topology))
  const productProblems = wantedProducts.flatMap(product => product.listProblems?.(topology, facts) ?? [])
  const problems = groupBy(
    chooseProblems(look, productProblems, machines, advice),
    ({ host, text }) => host ?? text,
  ).map(([first]) => first)

  const queries = problems.some(({ host }) => host !== undefined)
    ? wantedProducts.flatMap(product => product.listDowntimeQueries?.(topology, facts) ?? [])
    : []
  const answers: Facts = await readMissingFacts(queries, new Map(), [...unreachable.keys()], connection)
  const downtimes = queries.flatMap(query => Object.entries(lookUpAnswer(query, answers) ?? {}))
  return groupBy(problems, ({ text }) => text).map(group => {
    const hosts = group.flatMap(({ host }) => host ?? []).sort()
    const seconds = downtimes.flatMap(([host, time]) => (hosts.includes(host) ? time : []))
    return {
      problem: sanitizeOutput(group[0].text),
      hosts,
      ...findAddressOrSite(hosts, topology),
      ...(seconds.length > 0 && { seconds: Math.max(...seconds) }),
    }
  })
}

/** Chooses the problems to show. Most errors repeat a problem, so one counts only if it is about lost data, or the advice names it. */
function chooseProblems(
  look: Look,
  productProblems: readonly Problem[],
  { findings, rows }: MachineReport,
  advice: readonly Advice[],
): readonly Problem[] {
  const listErrors = (isWanted: (code: string) => boolean): readonly Problem[] =>
    findings.flatMap(({ severity, code, message }) =>
      severity === 'error' && isWanted(code) ? { text: `${message} (${code})` } : [],
    )
  const advisedCommands = chooseAdvice(advice).flatMap(({ next }) => next)
  const causes = [
    ...listErrors(code => look.losses.some(({ finding }) => finding.code === code) || code === IMAGES_LOST),
    ...listUnreachableHostProblems(look),
    ...listErrors(code => advisedCommands.some(command => command.endsWith(code))),
    ...productProblems.filter(
      ({ text, isSymptom }) =>
        !isSymptom && !look.losses.some(({ finding }) => finding.message.startsWith(text)),
    ),
  ]
  const rowProblems = rows.flatMap(({ item, host, state, detail }): Problem | [] =>
    state === 'ok' ? [] : { ...(host !== undefined && { host }), text: `${item}: ${detail}` },
  )
  const isExplained = causes.some(({ host }) => host !== undefined) || look.diagnosis.data.is === 'lost'
  const problems = isExplained
    ? causes
    : [...productProblems.filter(({ isSymptom }) => isSymptom), ...causes, ...listErrors(() => true)]
  return problems.length > 0 ? problems : rowProblems
}

function listUnreachableHostProblems({ unreachable, diagnosis }: Look): readonly Problem[] {
  const [firstError] = unreachable.values()
  return [...unreachable].map(([host, error]) => {
    if (isLoginRefused(error)) return { host, text: `runs, but SSH fails: ${dropHostLabel(error)}` }
    return {
      host,
      text: diagnosis.areAllSilent && firstError ? `no answer (${dropHostLabel(firstError)})` : 'no answer',
    }
  })
}

/** Takes 'm1 (root@192.0.2.1:22): ' off a message. */
function dropHostLabel({ message }: Error): string {
  return message.replace(/^\S+ \([^)]*\): /, '')
}

/** Names the address of a single host, or the site whose hosts these all are. */
function findAddressOrSite(hosts: readonly HostName[], topology: Topology): Pick<Cause, 'address' | 'site'> {
  const { address, site } = topology.hosts[hosts[0] ?? ''] ?? {}
  if (hosts.length === 1 && address !== undefined) return { address }
  const hostsOfSite = Object.values(topology.hosts).filter(host => host.site === site)
  const isWholeSite =
    hostsOfSite.length === hosts.length && hostsOfSite.every(({ name }) => hosts.includes(name))
  return site !== undefined && isWholeSite ? { site } : {}
}
