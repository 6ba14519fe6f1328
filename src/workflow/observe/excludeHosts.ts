import { CommandError } from '../../adapters/terminal/exit.ts'
import { type Finding, means, createFinding } from '../../findings/finding.ts'
import { nameQuorums } from '../../plan/quorumNames.ts'
import { joinFirstNames } from '../../plan/collections.ts'
import { listInvolvedHosts } from '../../plan/namedHosts.ts'
import { findClosestMatch } from '../../plan/nearest.ts'
import { listMissingHosts } from '../../plan/only.ts'
import type { HostName, Plan, StepId, Step } from '../../plan/step.ts'
import { planWithoutHosts } from '../../plan/without.ts'
import type { Topology } from '../../playbook/topology.ts'
import type { Observation } from './observation.ts'
import { getEffects } from '../../products/stepEffects.ts'
import { isWaitOnlyStep } from '../../run/waitFor.ts'
import { isGoalMet } from '../../plan/check.ts'

/** Maximum number of skipped steps to name in a warning. The full list is in the plan's `without.left`. */
const MOST_NAMED_STEPS = 6

/** Resolves `--without` (hosts or sites, separated by commas) to host names. @throws CommandError for an unknown name */
export function parseWithoutFlag(
  text: string | undefined,
  { hosts }: Topology,
  flag = '--without',
): readonly HostName[] {
  if (text === undefined) return []
  const sites = new Set(Object.values(hosts).flatMap(host => host.site ?? []))
  const names = text.split(',').map(name => name.trim())
  const excluded = names.flatMap(name => {
    if (Object.hasOwn(hosts, name)) return [name]
    const siteHosts = Object.values(hosts).filter(host => host.site === name)
    if (siteHosts.length > 0) return siteHosts.map(host => host.name)
    const suggestion = findClosestMatch(name, [...Object.keys(hosts), ...sites])
    const help =
      suggestion === undefined
        ? `known hosts: ${Object.keys(hosts).join(', ')}`
        : `did you mean ${suggestion}?`
    throw new CommandError('usage', `${flag}: the playbook has no host or site named '${name}'`, help)
  })
  if (Object.keys(hosts).every(name => excluded.includes(name)))
    throw new CommandError(
      'usage',
      `${flag} excludes every host`,
      `remove at least one host or site from ${flag}`,
    )
  return [...new Set(excluded)].sort()
}

/** Removes the steps that need an excluded host from a plan, and reports which steps were removed. */
export function excludeHosts<
  S extends Pick<Observation, 'plan' | 'facts' | 'findings' | 'refs' | 'excludedHostsHelp' | 'givenUp'>,
>(observed: S, excluded: readonly HostName[]): S {
  const { only } = observed.plan
  if (excluded.length === 0 && only === undefined) return observed
  const { plan, endangered, blockers } = planWithoutHosts(observed.plan, excluded, observed.facts)
  const dropped = plan.without?.left ?? []
  const missingHosts = listMissingHosts(plan)
  const flags = nameFlagsThatSelectHosts(only?.chosen)
  const isBySelection = only !== undefined && missingHosts.length === 0
  const droppedAndBlockers = dropped.flatMap(({ step }) => [step, blockers.get(step)])
  const needed = isBySelection
    ? listNeededUnselectedHosts(observed.plan, droppedAndBlockers).join(', ') || 'other hosts'
    : ''
  const leavesOut = `${flags} ${flags.includes(' ') ? 'leave' : 'leaves'} out`
  const help =
    observed.excludedHostsHelp ??
    (isBySelection
      ? `run it without ${flags}`
      : 'when the hosts are back, run the command again without --without')
  const reasons = dropped.map(({ step, why }) => `${step} (${why})`)
  const droppedText = isBySelection
    ? dropped.map(({ step }) => step).join(', ')
    : joinFirstNames(reasons, MOST_NAMED_STEPS)
  const summary: Finding = {
    code: 'RB0860',
    severity: 'warning',
    path: [],
    message: isBySelection
      ? `left undone, as ${leavesOut} ${needed}: ${droppedText}`
      : `${describeMissingHosts(missingHosts, observed.givenUp)}${dropped.length === 0 ? '' : `; left undone: ${droppedText}`}`,
    help,
  }
  // Find the errors that `--only` or `--limit` has caused by excluding a host that a step needs.
  // They are reworded to name the flag.
  const findRefusedStep = (finding: Finding) =>
    isBySelection ? dropped.find(({ step }) => step === finding.step)?.step : undefined
  const findings = observed.findings.flatMap(finding => {
    // Excluded hosts are never queried, so remove the errors which say that they did not answer.
    if (means(finding, 'unanswered') && excluded.includes(finding.host ?? '')) return []
    const step = findRefusedStep(finding)
    return step === undefined
      ? finding
      : { ...finding, message: `${step} needs ${needed}, which ${leavesOut}`, help }
  })
  const needsSummary = missingHosts.length + dropped.length > 0 && !observed.findings.some(findRefusedStep)
  const quorumErrors = endangered.map(({ quorum, up, voters, step }): Finding => {
    const message = `${only === undefined ? `without ${excluded.join(', ')}` : 'with only the selected hosts'} at most ${up} of ${voters} members of ${nameQuorums([quorum])} can be up, and ${step} would change its membership`
    const help =
      only === undefined
        ? 'bring back enough hosts, or list the permanently lost hosts under `absent:`'
        : `run it without ${flags}, or select only custom steps`
    return createFinding('RB0861', [], message, help)
  })
  return {
    ...observed,
    plan,
    refs: observed.refs.filter(ref => !excluded.includes(ref.host)),
    findings: [...findings, ...(needsSummary ? [summary] : []), ...quorumErrors],
  }
}

/** Says whether the hosts given with `--without` are just skipped, or are removed from the cluster. */
function describeMissingHosts(hosts: readonly HostName[], givenUp: readonly HostName[] = []): string {
  const subject = (names: readonly HostName[]) => `${names.join(', ')} ${names.length === 1 ? 'is' : 'are'}`
  if (givenUp.length === 0) return `${subject(hosts)} skipped, not removed`
  const others = hosts.filter(host => !givenUp.includes(host))
  const ofOthers = others.length > 0 ? `; ${subject(others)} skipped` : ''
  return `${subject(givenUp)} declared lost, and removed from the cluster${ofOthers}`
}

const FLAG_BY_TERM_PREFIX = {
  'limit:': '--limit',
  'tag:': '--tags',
  'skip-tag:': '--skip-tags',
  'start-at:': '--start-at',
}

export function nameFlagsThatSelectHosts(selectionTerms: readonly string[] = []): string {
  const getTypedFlag = (term: string): string =>
    Object.entries(FLAG_BY_TERM_PREFIX).find(([prefix]) => term.startsWith(prefix))?.[1] ?? '--only'
  const typedFlags = [...new Set(selectionTerms.map(getTypedFlag))].sort()
  const flagsThatNameHosts = typedFlags.filter(flag => flag === '--limit' || flag === '--only')
  const areHostsImpliedByTags = flagsThatNameHosts.length === 0
  return (areHostsImpliedByTags ? typedFlags : flagsThatNameHosts).join(' and ')
}

/** Lists the hosts that the given steps run on or query, but that the user did not select with a flag such as `--only`. */
function listNeededUnselectedHosts(plan: Plan, ids: readonly (StepId | undefined)[]): readonly HostName[] {
  const steps = plan.steps.filter(({ id }) => ids.includes(id))
  return listInvolvedHosts({ hosts: plan.hosts, steps, quorums: [] })
    .filter(host => !plan.only?.hosts.includes(host))
    .sort()
}

/** Excludes the unreachable hosts from the plan, provided that none of the plan's steps needs them. */
export function excludeUnneededUnreachable(observed: Observation): Observation {
  const reduced = excludeHosts(observed, [...observed.unreachable.keys()].sort())
  return reduced.plan.without?.left.length === 0 ? reduced : observed
}

/**
 * Lets a full restore skip the unreachable hosts, provided that all data is still restored.
 * An unreachable manager or DTR replica is not skipped if it may still have the data that is about to be restored.
 */
export function excludeHostsThatRestoreCanSpare(observed: Observation, { roles }: Topology): Observation {
  const silent = [...observed.unreachable.keys()].sort()
  if (silent.length === 0) return observed
  const reduced = excludeHosts(observed, silent)
  const { plan, facts } = observed
  const restored = plan.steps.filter(step => !isGoalMet(step, facts)).map(step => getEffects(step).restores)
  const holders = [
    ...(restored.includes('cluster') ? (roles['manager'] ?? []) : []),
    ...(restored.includes('dtr') ? (roles['dtr'] ?? []) : []),
  ]
  const leftOut = plan.steps.filter(({ id }) => reduced.plan.without?.left.some(({ step }) => step === id))
  // Load balancer steps can wait. `runbook repair` runs them later, and leaves out the unreachable servers.
  const leadsClients = ({ kind }: Step): boolean =>
    /^(loadBalancer|acceptance)\.|^dtr\.balanceLogins$/.test(kind)
  const canWait = (step: Step): boolean =>
    !getEffects(step).restores && (silent.includes(step.host) || isWaitOnlyStep(step) || leadsClients(step))
  return leftOut.every(canWait) && !silent.some(host => holders.includes(host)) ? reduced : observed
}
