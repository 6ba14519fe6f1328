import type { Problem } from '../../compile/endpoint.ts'
import { describeClosedNode } from '../../diagnosis/closedNodes.ts'
import { IMAGES_LOST } from '../../findings/backups.ts'
import { means } from '../../findings/finding.ts'
import { type Facts, lookUpAnswer } from '../../plan/fact.ts'
import type { HostName } from '../../plan/step.ts'
import type { Topology } from '../../playbook/topology.ts'
import { listWantedProducts } from '../../procedures/catalog/products.ts'
import { sanitizeOutput } from '../../views/clean.ts'
import { groupBy } from '../../views/lists.ts'
import {
  type Advice,
  type Cause,
  chooseAdviceToShow,
  type MachineReport,
  type ReportedFinding,
} from '../../views/status.ts'
import { readMissingFacts } from '../observe/knownLoss.ts'
import { isLoginRefused } from '../../hosts/session.ts'
import type { StatusContext } from './observeCluster.ts'
import { describeFormerMachines } from './machines.ts'
import { listDiskProblems } from './runningOut.ts'
import type { StatusRow } from '../../compile/product.ts'
import { listProblems } from '../../procedures/catalog/status.ts'

/** Lists the reasons why the cluster is unhealthy. Only the first problem of each host is included. */
export async function findCauses(
  context: StatusContext,
  machines: MachineReport,
  advice: readonly Advice[],
): Promise<readonly Cause[]> {
  const { playbook, facts, connection, unreachable } = context
  const { topology } = playbook
  const productProblems = listProblems(topology, facts, context.diagnosis.groups)
  // Below, only the first problem of each host is shown. Expiring certificates and full disks are unrelated to a host's other
  // problems, so they are listed separately and always shown.
  const ending = machines.rows.filter(({ state, endsAt, source }) => state !== 'ok' && endsAt && !source)
  const hasEnded = ({ endsAt = '' }: StatusRow): boolean => Date.parse(endsAt) < Date.parse(machines.at)
  const { closedNodes } = context.diagnosis
  const isOfClosedNode = ({ host, detail }: StatusRow): boolean =>
    closedNodes.some(node => node.host === host) && /ready, (drain|pause)$/.test(detail)
  const otherRows = machines.rows.filter(
    row => !ending.includes(row) && row.item !== 'disk' && !isOfClosedNode(row),
  )
  const shownProblems = chooseProblems(context, productProblems, { ...machines, rows: otherRows }, advice)
  const problems = [
    ...ending.filter(hasEnded).map(rowToProblem),
    ...groupBy(shownProblems, ({ host, text }) => host ?? text).map(([first]) => first),
    ...(await listDiskProblems(context.diagnosis, connection)),
    ...ending.filter(row => !hasEnded(row)).map(rowToProblem),
    // A drained or paused swarm node that blocks no replica is not the cause of any other problem, so list it last.
    ...closedNodes
      .filter(({ host }) => !shownProblems.some(problem => problem.host === host))
      .map(node => ({ host: node.host, text: describeClosedNode(node) })),
  ]

  const queries = problems.some(({ host }) => host !== undefined)
    ? listWantedProducts(topology).flatMap(product => product.listDowntimeQueries?.(topology, facts) ?? [])
    : []
  const answers: Facts = await readMissingFacts(queries, new Map(), [...unreachable.keys()], connection)
  const downtimes = queries.flatMap(query => Object.entries(lookUpAnswer(query, answers) ?? {}))
  return groupBy(problems, ({ text }) => text).map(group => {
    const hosts = group.flatMap(({ host }) => host ?? []).sort()
    const seconds = downtimes.filter(([host]) => hosts.includes(host)).map(([, time]) => time)
    return {
      problem: sanitizeOutput(group[0].text),
      hosts,
      ...findAddressOrSite(hosts, topology),
      ...(seconds.length > 0 && { seconds: Math.max(...seconds) }),
    }
  })
}

/**
 * Chooses the problems that `runbook status` lists as causes.
 * Most errors are left out as duplicates. The exceptions are errors about lost data, and errors that the advice refers to.
 */
function chooseProblems(
  context: StatusContext,
  productProblems: readonly Problem[],
  { findings, rows }: MachineReport,
  advice: readonly Advice[],
): readonly Problem[] {
  const errors = findings.filter(({ severity }) => severity === 'error')
  const losses = context.losses.map(({ finding }) => finding)
  const lossCodes: readonly string[] = [IMAGES_LOST, ...losses.map(({ code }) => code)]
  const advisedCommands = chooseAdviceToShow(advice).flatMap(({ next }) => next)
  const isAdvised = ({ code }: ReportedFinding) => advisedCommands.some(command => command.endsWith(code))
  const repeatsLoss = ({ text }: Problem) => losses.some(({ message }) => message.startsWith(text))
  const causes = [
    ...errors.filter(({ code }) => lossCodes.includes(code)).map(errorToProblem),
    ...findings.filter(finding => means(finding, 'setsNotFetched')).map(errorToProblem),
    ...describeFormerMachines(context),
    ...listUnreachableHostProblems(context),
    ...errors.filter(error => isAdvised(error) && !means(error, 'shownAsProblem')).map(errorToProblem),
    ...productProblems.filter(problem => !problem.isSymptom && !repeatsLoss(problem)),
    ...context.unchecked.map(errorToProblem),
  ]
  const symptoms = productProblems.filter(problem => problem.isSymptom)
  const isExplained = causes.some(({ host }) => host !== undefined) || context.diagnosis.data.is === 'lost'
  const problems = isExplained ? causes : [...symptoms, ...causes, ...errors.map(errorToProblem)]
  if (problems.length > 0) return problems
  return rows.filter(row => row.state !== 'ok').map(rowToProblem)
}

function errorToProblem({ code, message }: ReportedFinding): Problem {
  return { text: `${message} (${code})` }
}

function rowToProblem({ item, host, detail }: MachineReport['rows'][number]): Problem {
  const text = `${item}: ${detail}`
  return host === undefined ? { text } : { host, text }
}

function listUnreachableHostProblems({ unreachable, diagnosis }: StatusContext): readonly Problem[] {
  const [firstError] = unreachable.values()
  const presumedCommonCause = diagnosis.areAllSilent ? firstError : undefined
  return [...unreachable].map(([host, error]) => {
    if (isLoginRefused(error)) return { host, text: `runs, but SSH fails: ${dropHostLabel(error)}` }
    if (presumedCommonCause) return { host, text: `no answer (${dropHostLabel(presumedCommonCause)})` }
    return { host, text: 'no answer' }
  })
}

/** Removes a prefix such as 'm1 (root@192.0.2.1:22): ' from an error message. */
function dropHostLabel({ message }: Error): string {
  return message.replace(/^\S+ \([^)]*\): /, '')
}

/** Returns the address if there is a single host, or the site's name if the hosts make up a whole site. */
function findAddressOrSite(hosts: readonly HostName[], topology: Topology): Pick<Cause, 'address' | 'site'> {
  const { address, site } = topology.hosts[hosts[0] ?? ''] ?? {}
  if (hosts.length === 1 && address !== undefined) return { address }
  const hostsOfSite = Object.values(topology.hosts).filter(host => host.site === site)
  const isWholeSite =
    hostsOfSite.length === hosts.length && hostsOfSite.every(({ name }) => hosts.includes(name))
  return site !== undefined && isWholeSite ? { site } : {}
}
