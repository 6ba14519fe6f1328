import { downgradeAcceptedFindings } from '../../compile/accept.ts'
import { isWiped } from '../../diagnosis/contradictions.ts'
import { diagnoseHost } from '../../diagnosis/hosts.ts'
import {
  type PlaybookVersion,
  findAgreedRecord,
  getRecordPath,
  listDissentingHosts,
  listEditedKeys,
  listRecordHosts,
  readRecordCopies,
  type RecordCopies,
} from '../../diagnosis/record.ts'
import { createFinding, type Finding } from '../../findings/finding.ts'
import { checkHolds } from '../../plan/check.ts'
import { type Facts, lookUpAnswer } from '../../plan/fact.ts'
import { comesFromPlaybook } from '../../plan/only.ts'
import type { HostName } from '../../plan/step.ts'
import type { Topology } from '../../playbook/topology.ts'
import { listStacksNeedingNewRelease } from '../../procedures/apply/stacks/rollout.ts'
import { sanitizeOutput } from '../../views/clean.ts'
import { formatUtcTime } from '../../views/layout.ts'
import { isCheckoutOlder } from './headCommit.ts'
import type { ValidPlaybook } from './load.ts'
import type { Observation } from './observation.ts'

type AnswersOfHosts = Pick<Observation, 'firstRound' | 'facts'>

export function getRecordOfLastApplyByHost(
  { topology }: Pick<ValidPlaybook, 'topology'>,
  { firstRound: prefetched, facts }: AnswersOfHosts,
): RecordCopies {
  const recordFiles: Facts = prefetched?.facts ?? new Map()
  const copies = readRecordCopies(topology.name, listRecordHosts(topology), recordFiles)
  return withWipedHostsMarked(copies, topology, facts)
}

export function withWipedHostsMarked(copies: RecordCopies, topology: Topology, facts: Facts): RecordCopies {
  const recordByHost = new Map(copies)
  for (const [host, record] of recordByHost) {
    const hasNoSay =
      record === null && (isWiped(topology, facts, host) || awaitsPromotion(topology, facts, host))
    if (hasNoSay) recordByHost.set(host, 'wiped')
  }
  return recordByHost
}

/**
 * True for a worker that is about to be promoted to manager. It cannot have the managers' copy of the cluster description yet.
 */
function awaitsPromotion(topology: Topology, facts: Facts, host: HostName): boolean {
  const withoutManagers = { ...topology, roles: { ...topology.roles, manager: [] } }
  return diagnoseHost(facts, host).is === 'worker' && !listRecordHosts(withoutManagers).includes(host)
}

export const describeRun = ({ at, by }: PlaybookVersion): string => `on ${formatUtcTime(at)} by ${by}`

/**
 * Checks the cluster description that the hosts have stored from the last apply. Warns about each host whose copy is unusable.
 * Refuses `runbook apply` if the playbook comes from an older git commit than the last applied playbook.
 */
export function checkRecord(
  playbook: ValidPlaybook,
  observation: Observation,
  isApply: boolean,
): readonly Finding[] {
  const copies = getRecordOfLastApplyByHost(playbook, observation)
  const path = getRecordPath(playbook.topology.name)
  const findings: Finding[] = []
  for (const [host, recordOrDefect] of copies) {
    const isUnusable = typeof recordOrDefect === 'string' && recordOrDefect !== 'wiped'
    if (!isUnusable) continue
    const defect = `${path} is ${recordOrDefect}, and is not used`
    findings.push(createFinding('RB1282', [], defect, undefined, host))
  }
  const dissent = `${path} differs from the other hosts' copies, and is not used`
  for (const host of listDissentingHosts(copies))
    findings.push(createFinding('RB1283', [], dissent, undefined, host))
  const record = findAgreedRecord(copies)
  const lastVersion = record?.begun ?? record?.applied
  const outdated = lastVersion ? checkCommitIsNotOlder(playbook, lastVersion, observation) : []
  const isRefused = isApply && !playbook.topology.toleratesRisks
  const rated = isRefused ? outdated : outdated.map((one): Finding => ({ ...one, severity: 'warning' }))
  return [...findings, ...downgradeAcceptedFindings(playbook.topology, rated)]
}

function checkCommitIsNotOlder(
  { cluster, folder, topology }: ValidPlaybook,
  playbookVersion: PlaybookVersion,
  { plan, facts }: Observation,
): readonly Finding[] {
  const { sections, commit } = playbookVersion
  if (!cluster || !commit) return []
  const stackKeys = listStacksNeedingNewRelease(topology, facts).map(({ spec }) => `stacks.${spec.name}`)
  // When `--only` selects stacks, ignore differences in the rest of the playbook, which this run does not apply.
  const sectionKeys = topology.only?.stacks ? [] : listEditedKeys(sections, cluster.sections)
  const customSteps = plan.steps.filter(comesFromPlaybook)
  const changesByCustomStep = customSteps.some(step =>
    step.goal.some(check => lookUpAnswer(check, facts) !== undefined && !checkHolds(check, facts)),
  )
  const edits = [
    ...sectionKeys,
    ...stackKeys,
    ...(changesByCustomStep && !topology.toleratesRisks ? ['steps'] : []),
  ]
  if (edits.length === 0 || !isCheckoutOlder(folder, commit)) return []
  const message = `this checkout is older than commit ${commit.id.slice(0, 8)}, which was applied ${describeRun(playbookVersion)}, and differs in ${edits.join(', ')}`
  return [
    createFinding(
      'RB1281',
      [],
      sanitizeOutput(message),
      'run `git pull`. To go back, revert the change in a new commit',
    ),
  ]
}
