/** Formats the first line of `runbook status`, which sums up the cluster's health, for terminals and for monitoring systems. */
import type { Members, ServiceReport, Verdict } from '../compile/endpoint.ts'
import { joinFirstNames } from '../plan/collections.ts'
import type { StatusReport } from './status.ts'

/** The wording that differs between the terminal and the monitoring output. The monitoring text must never change. */
interface VerdictWording {
  readonly failedTestRestore: string
  readonly tasksRun: string
  readonly lacksSpare: (members: Members) => boolean
}

/** Formats the cluster's health for monitoring systems, such as 'shop: DOWN. Nobody can push to registry.example.com.' */
export function formatVerdict(report: StatusReport): string {
  return describeVerdict(report, Infinity, {
    failedTestRestore: 'The trial restore failed',
    tasksRun: 'The swarm says that the tasks run',
    lacksSpare: hasLostLastSpare,
  })
}

/**
 * Formats the cluster's health for the terminal. If failed members were removed and the remaining members cannot tolerate another
 * failure, this text still says "no … to spare", unlike the monitoring text.
 */
export function formatHeadline(report: StatusReport, maxNames: number): string {
  const hasUnreachableHost = ({ noun }: Members): boolean =>
    report.rows.some(({ item, host = '' }) => item.includes(noun) && Object.hasOwn(report.unreachable, host))
  const isSingleByDesign = (members: Members): boolean => members.of === 1 && !hasUnreachableHost(members)
  return describeVerdict(report, maxNames, {
    failedTestRestore: 'The test restore failed',
    tasksRun: 'The swarm reports that the tasks are running',
    lacksSpare: members => hasLostLastSpare(members) || (members.spare === 0 && !isSingleByDesign(members)),
  })
}

function describeVerdict(
  { name, verdict, services, data, rows, unreachable, causes, risks, backupFlaws = [] }: StatusReport,
  maxNames: number,
  wording: VerdictWording,
): string {
  if (verdict === 'ok') return `${name}: ok`
  const lost = data.filter(({ state }) => state === 'lost').map(dataItem => dataItem.name)
  const loss = lost.length === 0 ? '' : ` Gone: ${joinFirstNames(lost, maxNames)}.`
  const listUnder = (label: string, flaw: string): string => {
    const affected = backupFlaws.filter(({ is: kind }) => kind === flaw).map(one => one.data)
    const names = affected.flatMap(dataName => (dataName && !lost.includes(dataName) ? dataName : []))
    return names.length === 0 ? '' : ` ${label}: ${joinFirstNames(names, maxNames)}.`
  }
  const backupShowsDataLoss = listUnder('The backup is marked', 'marked')
  const failedRestoreTrials = listUnder(wording.failedTestRestore, 'trial')
  const hasAnswers = rows.some(({ host }) => host !== undefined && !(host in unreachable))
  const areHostsWell = verdict === 'at risk' && risks?.length === causes.length
  const impact =
    areHostsWell && !services.some(({ hasClients }) => hasClients)
      ? 'The hosts are healthy.'
      : describeImpactOnClients(services, verdict, lost, hasAnswers, wording)
  return `${name}: ${verdict.toUpperCase()}.${loss} ${impact}${backupShowsDataLoss}${failedRestoreTrials}`
}

function describeImpactOnClients(
  bottomUp: readonly ServiceReport[],
  verdict: Verdict,
  lost: readonly string[],
  hasAnswers: boolean,
  { tasksRun, lacksSpare }: VerdictWording,
): string {
  const clientFacing = bottomUp.toReversed().filter(({ hasClients }) => hasClients)
  const impossibleActions = clientFacing.flatMap(({ refused, impact }) => (impact ? [] : (refused ?? [])))
  const forEverybody = impossibleActions.length > 0 ? [`Nobody can ${impossibleActions.join(', or ')}.`] : []
  const impacts = [...forEverybody, ...clientFacing.flatMap(({ impact }) => impact ?? [])]
  if (impacts.length > 0) return impacts.join(' ')
  const inUnknownState = clientFacing.filter(({ state }) => state === 'unknown').map(({ name }) => name)
  if (inUnknownState.length > 0) return `Clients may or may not be served by ${inUnknownState.join(', ')}.`
  if (verdict === 'cannot tell') return hasAnswers ? 'A check got no answer.' : 'No host answers.'
  if (clientFacing.length === 0) return 'Some hosts need attention.'
  // Do not claim that all images are lost. A single missing tag is enough to report them as lost.
  if (lost.includes('images')) return 'Clients cannot get the part that is missing.'
  if (verdict === 'data lost') return 'No client can get that data.'
  const groups = bottomUp.flatMap(service => service.members ?? [])
  const rolesWithoutSpare = groups.filter(lacksSpare).map(({ noun }) => noun)
  const state = clientFacing.some(({ client }) => client === 'none') ? tasksRun : 'Clients are served'
  if (rolesWithoutSpare.length === 0) return `${state}.`
  return `${state}, with no ${rolesWithoutSpare.join(' or ')} to spare.`
}

const hasLostLastSpare = ({ up, of: total, spare }: Members): boolean => up < total && spare <= 0
