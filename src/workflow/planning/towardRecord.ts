import { listSpareHosts, usedHosts } from '../../compile/usedHosts.ts'
import { findAgreedRecord, listRecordHosts } from '../../diagnosis/record.ts'
import { createFinding, type Finding, means } from '../../findings/finding.ts'
import { listInvolvedHosts } from '../../plan/namedHosts.ts'
import type { StackSpec } from '../../playbook/stacks.ts'
import { withStorageStillInUse } from '../../procedures/backup/openRegistry.ts'
import {
  chooseBaseline,
  type Planned,
  readPlaybookWithoutUnappliedEdits,
} from '../observe/appliedPlaybook.ts'
import { getRecordOfLastApplyByHost } from '../observe/checkRecord.ts'
import type { ValidPlaybook } from '../observe/load.ts'
import type { Purpose } from '../observe/readHosts.ts'
import type { Look } from '../observe/look.ts'
import type { Command } from './command.ts'

const TOWARD_BASELINE: readonly Purpose[] = ['converge', 'recover', 'restore', 'backup', 'collect']

const isRefused = ({ hosts }: Planned): boolean =>
  hosts.observation.findings.some(({ severity }) => severity === 'error')

const rejoinsNoHost = ({ by }: Command, { hosts }: Planned): boolean =>
  by?.verb === 'recover' &&
  by.recipe === 'site-rejoin' &&
  hosts.observation.findings.some(finding => means(finding, 'mayBeStale'))

/**
 * Reads the hosts and makes a command's plan.
 * Repairs, restores, backups and garbage collections use the last applied playbook, and so ignore pending edits.
 * All other commands use the playbook as it is written.
 */
export async function planTowardBaseline(command: Command, look: Look): Promise<Planned> {
  const { by, purpose } = command
  const read = (version: ValidPlaybook) => look.read(version, command)
  const { io } = look
  const asWritten = await read(
    purpose === 'converge' ? withStacksToRedeployAsIs(look.playbook) : look.playbook,
  )
  const movesVolume = by?.verb === 'restore' && by.only?.to !== undefined
  if (!TOWARD_BASELINE.includes(purpose) || movesVolume) return asWritten
  const { playbook, hosts } = asWritten
  // A backup queries only the hosts with data. If an edit has replaced those hosts, none of them knows the last applied playbook,
  // so read it from the other hosts.
  const mayHaveMissedRecord =
    purpose === 'backup' &&
    isRefused(asWritten) &&
    !findAgreedRecord(getRecordOfLastApplyByHost(playbook, hosts.observation))
  const mayHaveRecord = [listRecordHosts, listSpareHosts].flatMap(list => list(playbook.topology))
  const chosen = await (mayHaveMissedRecord
    ? readPlaybookWithoutUnappliedEdits(playbook, io, mayHaveRecord)
    : chooseBaseline(playbook, hosts.observation, hosts, io))
  const baseline =
    purpose === 'backup'
      ? { ...chosen, topology: withStorageStillInUse(chosen.topology, hosts.observation.facts) }
      : chosen
  if (baseline.topology === playbook.topology) {
    const findings = baseline.findings?.filter(finding => !playbook.findings?.includes(finding)) ?? []
    return withFindings({ playbook: baseline, hosts }, findings)
  }
  const neededEdit = warnIfRestoreNeedsEdit(command, look.playbook, baseline)
  if (neededEdit) return withFindings(asWritten, [neededEdit])
  const planned = withLockAgainstConcurrentApply(await read(baseline), asWritten)
  // Fall back to the edited playbook if the plan for the last applied playbook is refused. This helps in two cases:
  // - An old backup needs hosts or ids that appear only in the edited playbook.
  // - An edit adds a removed host back, and that host must rejoin before `runbook apply` is allowed.
  const mayNeedEdit = purpose === 'restore' || rejoinsNoHost(command, planned)
  const fitsOnlyPlaybook = mayNeedEdit && isRefused(planned) && !isRefused(asWritten)
  await (fitsOnlyPlaybook ? planned : asWritten).hosts.sessions.closeAll()
  return fitsOnlyPlaybook ? asWritten : planned
}

function withFindings({ playbook, hosts }: Planned, findings: readonly Finding[]): Planned {
  const observation = { ...hosts.observation, findings: [...hosts.observation.findings, ...findings] }
  return { playbook, hosts: { ...hosts, observation } }
}

/**
 * Warns if a restore has to apply a pending playbook edit.
 * That happens when the backup has data for a component that is in the playbook, but was never installed on these hosts.
 */
function warnIfRestoreNeedsEdit(
  { listRestorable }: Command,
  playbook: ValidPlaybook,
  { topology, baseline }: ValidPlaybook,
): Finding | undefined {
  const added = listRestorable?.(playbook.topology).filter(data => !listRestorable(topology).includes(data))
  if (!added?.length) return undefined
  const message = `this plan also applies your edit of ${baseline?.edit?.keys.join(', ') ?? 'the playbook'}, in order to restore ${added.join(', ')}`
  return createFinding('RB1284', [], message, 'if a part of that edit should wait, revert that part first')
}

const requiringSecrets = ({ lacksSecrets: _mayDoWithoutSecrets, ...stack }: StackSpec): StackSpec => stack
const keepingDeployedValues = (stack: StackSpec): StackSpec => ({ ...stack, keepsReleasedValues: true })

/**
 * Prepares the stacks for being redeployed by a repair. Each stack keeps the variable values of its current release, such as
 * values set by a CI pipeline, and all of its secrets must be available.
 */
function withStacksToRedeployAsIs(playbook: ValidPlaybook): ValidPlaybook {
  const stacks = playbook.topology.stacks?.map(requiringSecrets).map(keepingDeployedValues)
  return stacks ? { ...playbook, topology: { ...playbook.topology, stacks } } : playbook
}

/**
 * Makes sure that the plan shares at least one host lock with `runbook apply`, so that the two cannot run at once.
 * They would share no host if an edit has replaced every cluster member. `runbook status` would then miss the run too.
 */
function withLockAgainstConcurrentApply(planned: Planned, asApplyPlansIt: Planned): Planned {
  const { playbook, hosts } = planned
  const { observation } = hosts
  const lockedByApply = usedHosts(asApplyPlansIt.playbook.topology)
  const wouldLocksCollide = listInvolvedHosts(observation.plan).some(host => lockedByApply.includes(host))
  if (wouldLocksCollide) return planned
  const { before: lockSnapshot } = asApplyPlansIt.hosts.observation
  const hasReportedItsLock = (host: string) => lockSnapshot?.leases.has(host)
  const plan = { ...observation.plan, alsoLocks: lockedByApply.filter(hasReportedItsLock) }
  return { playbook, hosts: { ...hosts, observation: { ...observation, plan } } }
}
