/** The safety checks that run after a plan is shown and before it is approved. Each check throws before anything is changed. */
import {
  fetchAndMaskSecrets,
  listSecretReferences,
  listUnmaskedSecrets,
} from '../../adapters/secrets/secrets.ts'
import { requireWorkingDecryptionKey } from '../../adapters/stores/tryIdentity.ts'
import { countPendingSteps } from '../../adapters/terminal/consent.ts'
import { CommandError } from '../../adapters/terminal/exit.ts'
import { formatCommand } from '../../adapters/terminal/formatCommand.ts'
import { parseDurationFlag } from '../../adapters/terminal/seconds.ts'
import { downgradeAcceptedFindings } from '../../compile/accept.ts'
import { createFinding, type Finding } from '../../findings/finding.ts'
import { getClusterSpec } from '../../compile/clusterSpec.ts'
import { isPlaceholderCommand, PLACEHOLDER_TAG } from '../../plan/placeholder.ts'
import { SOPS_REFERENCE } from '../../plan/sopsFile.ts'
import type { Step } from '../../plan/step.ts'
import type { Topology } from '../../playbook/topology.ts'
import { findBackupThatPlanReliesOn } from '../../procedures/backup/backupRequired.ts'
import { hasErrors } from '../../views/findings.ts'
import { listPendingSteps } from '../../views/overview.ts'
import type { PlanReport } from '../../views/planReport.ts'
import {
  createFreezeExemption,
  listLocksInSnapshot,
  listRunsLeftOnFormerHosts,
  requireNoBlockingLease,
  requireUnlocked,
} from '../runs/lock.ts'
import { listHostsToLock } from '../runs/runLocked.ts'
import { requireNoErrorFindings, requireNoErrors, guardPlan } from '../observe/readHosts.ts'

import { choosePlanStream, type PlannedRun } from './planRequest.ts'
import type { Observation } from '../observe/observation.ts'
import { collectFindings } from '../../compile/compile.ts'
import { factKey } from '../../plan/fact.ts'
import { checkStoreOutlastsJob } from './storeInCheckout.ts'

/**
 * Throws if the plan itself is faulty, for example if it has errors or differs from the saved plan. A dry run fails with the same
 * error.
 */
export async function requireValidPlan(planned: PlannedRun): Promise<void> {
  const { request, saved, args, io } = planned
  await requirePlanWithoutErrors(planned)
  request.compareWithSavedPlan?.(saved, choosePlanStream(args, io))
  if (!args.dryRun) requireEncryptedVariables(planned)
  await requireReadableBackups(planned)
}

/**
 * Decrypts the SOPS-encrypted variables that the pending steps use, and throws if that fails. This has to wait for the finished
 * plan, because some steps are known only after the hosts have been queried. Decrypting all variables up front would require the
 * keys of files that no step uses.
 */
function requireEncryptedVariables({ hosts, report }: PlannedRun): void {
  for (const reference of listSecretReferences(listPendingSteps(report)))
    if (SOPS_REFERENCE.test(reference)) hosts.runtime.secret(reference)
}

export function checkSecretsCanBeMasked(steps: readonly Step[], topology: Topology): readonly Finding[] {
  const findings = listUnmaskedSecrets(steps).map(reference => {
    const message = `the secret ${reference} has fewer than four characters, so it cannot be masked`
    return createFinding(
      'RB0973',
      [],
      message,
      'choose a longer one, or make it a variable if it is no secret',
    )
  })
  return downgradeAcceptedFindings(topology, findings)
}

/**
 * Repeats the plan's safety checks after the hosts have been locked and queried again. The same steps may have become dangerous
 * since the plan was made, or a host may report a danger that it did not report before.
 */
export async function requireGuardsStillAgree(
  { request, hosts, io }: PlannedRun,
  read: Pick<Observation, 'plan' | 'facts' | 'unanswered'>,
): Promise<void> {
  const { playbook, command } = request
  const { plan, refs, unreachable, findingFacts = [], knownLoss, record } = hosts.observation
  // Reuse the earlier answers to the safety checks' own queries, which saves a round trip on a healthy cluster.
  const rereadKeys = new Set(refs.map(factKey))
  const kept = [...findingFacts, ...(knownLoss?.facts ?? [])].filter(([key]) => !rereadKeys.has(key))
  const facts = new Map([...kept, ...read.facts])
  const current = {
    ...read,
    facts,
    refs,
    unreachable,
    record,
    findings: collectFindings(playbook.topology, command.products, facts),
  }
  const without = plan.without?.hosts ?? []
  requireNoErrorFindings(await guardPlan(current, { ...playbook, without }, command.purpose, hosts, io))
}

/** Throws if a valid plan cannot run right now, for example because another run has locked the hosts. */
export async function requireReadyToRun(planned: PlannedRun): Promise<void> {
  const { playbook } = planned.request
  const { report, io } = planned
  requireRunnablePlan(report, playbook.file)
  requireUnlockedBeforePrompt(planned)
  if (playbook.topology.bundle)
    await (await import('../bundle/verify.ts')).verifyBundleFiles(playbook, report, io)
  await requireBackupThatPlanReliesOn(planned)
  requireUnlockKeyIfNeeded(planned)
}

/** Runs the safety checks that need nothing but the plan, so that the review of a pull request can run them too. */
export function requireRunnablePlan(report: PlanReport, file: string): void {
  requireNoPlaceholders(report)
  requireClusterSeen(report, file)
}

/**
 * Throws if a pending step needs the swarm's unlock key, and the key cannot be read. Unlike the other secrets, this key is not
 * read before connecting to the hosts.
 */
function requireUnlockKeyIfNeeded({ request, hosts, report }: PlannedRun): void {
  const reference = getClusterSpec(request.playbook.topology)?.unlockKey?.secret
  const { secret: readSecretOrThrow } = hosts.runtime
  if (reference !== undefined && listSecretReferences(listPendingSteps(report)).includes(reference))
    readSecretOrThrow(reference)
}

/** Throws if the plan has errors or cannot be run here. All problems are reported together, in one error. */
async function requirePlanWithoutErrors(planned: PlannedRun): Promise<void> {
  const { request, report, args, io } = planned
  // Report a lock first. If another run is in progress, its unfinished changes have probably caused the plan's errors.
  if (hasErrors(report) && !args.dryRun) await requirePlanHostsUnlocked(planned)
  const errorsOfRun = [
    ...checkSecretsCanBeMasked(listPendingSteps(report), request.playbook.topology),
    // A CI job's checkout is deleted when the job ends. `runbook repair` may write a backup there, since it needs its backup only
    // until the repair ends.
    ...(!args.stage && makesBackup(planned) ? checkStoreOutlastsJob(request.playbook, io) : []),
  ]
  requireNoErrors({ ...report, findings: [...report.findings, ...errorsOfRun.map(finding => ({ finding }))] })
}

function requirePlanHostsUnlocked(planned: PlannedRun): Promise<void> {
  const { observation, sessions } = planned.hosts
  const hosts = listHostsToLock(observation.plan)
  return requireUnlocked(hosts, sessions, listRunsToTakeOver(planned), getFreezeExemption(planned))
}

function requireClusterSeen(report: PlanReport, file: string): void {
  if (!report.unseen) return
  const help = `nothing was changed\nnext: ${formatCommand({ verb: 'status', file })}`
  throw new CommandError(
    'unreachable',
    'the plan was not run, because the state of the cluster could not be read',
    help,
  )
}

const makesBackup = ({ report }: PlannedRun): boolean =>
  listPendingSteps(report).some(({ kind }) => kind === 'backup.verify')

/** Throws if the plan makes an encrypted backup that the playbook's decryption key could not decrypt. */
async function requireReadableBackups(planned: PlannedRun): Promise<void> {
  const { request, hosts, args, io } = planned
  const { topology, folder } = request.playbook
  const { dryRun } = args
  const age = topology.backup?.store.age
  if (age === undefined || !makesBackup(planned)) return
  try {
    const secret = dryRun
      ? await fetchAndMaskSecrets([age.identity.secret], { env: io.env, folder })
      : hosts.runtime.secret
    await requireWorkingDecryptionKey(age, secret)
  } catch (error) {
    // A dry run must work even if the decryption key is not on this machine, so a missing secret is only a warning.
    if (!dryRun || !(error instanceof CommandError) || error.exit !== 'unanswered') throw error
    io.err(
      `the decryption key ${age.identity.secret} cannot be read on this machine, so decrypting backups was not tested\n`,
    )
  }
}

/** Throws if the plan has a task that the Ansible import could not convert. The run would fail there with its work half done. */
function requireNoPlaceholders(report: PlanReport): void {
  const first = listPendingSteps(report).find(({ run }) =>
    run.some(op => 'exec' in op && isPlaceholderCommand(op.exec.argv)),
  )
  if (first === undefined) return
  throw new CommandError(
    'invalid',
    `the plan has tasks that were not translated from Ansible, first '${first.title}'; nothing was done`,
    `rewrite these steps by hand (RB0965), or leave them out with --skip-tags ${PLACEHOLDER_TAG}`,
  )
}

function requireUnlockedBeforePrompt(planned: PlannedRun): void {
  const { hosts, report, args, io } = planned
  const { plan, before: lockSnapshot } = hosts.observation
  const willPrompt = io.interactive && countPendingSteps(report) > 0
  if (!willPrompt || lockSnapshot === undefined) return
  const willWaitForLock = parseDurationFlag(args.lockTimeout ?? '0s', '--lock-timeout') > 0
  if (willWaitForLock) return
  const locks = listLocksInSnapshot(lockSnapshot)
  const locksOnPlanHosts = listHostsToLock(plan).flatMap(host => locks.filter(lock => lock.host === host))
  requireNoBlockingLease(locksOnPlanHosts, listRunsToTakeOver(planned), getFreezeExemption(planned))
}

function listRunsToTakeOver({ request, hosts, args: { continues = [] } }: PlannedRun): readonly string[] {
  return [...continues, ...listRunsLeftOnFormerHosts(request.playbook.topology, hosts.observation.before)]
}

function getFreezeExemption({ request, args }: PlannedRun) {
  return createFreezeExemption({ ...args, backup: request.command.by?.verb === 'backup' })
}

async function requireBackupThatPlanReliesOn({ request, hosts, io }: PlannedRun): Promise<void> {
  const { playbook } = request
  const backupName = findBackupThatPlanReliesOn(playbook.topology, hosts.observation.findings)
  if (backupName !== undefined)
    await (await import('../backups/backups.ts')).requireBackupInStore(backupName, playbook, io)
}
