import { posix, resolve } from 'node:path'
import { requireClusterName } from '../../adapters/terminal/consent.ts'
import { exits, CommandError } from '../../adapters/terminal/exit.ts'
import type { Io } from '../../adapters/terminal/io.ts'
import { allowInventoryAsPlaybook } from '../../workflow/observe/inventories.ts'
import { getClusterSpec } from '../../compile/clusterSpec.ts'
import { suggestName } from '../../plan/nearest.ts'
import { warnOfQuorumLoss } from '../../procedures/backup/rules.ts'
import type { RestoreSource } from '../../procedures/restore/steps.ts'
import { summarizeRestore } from '../../procedures/restore/summary.ts'
import { listBackedUpServices } from '../../products/customServices/data.ts'
import { listTrackedVolumes } from '../../products/volumes/declared.ts'
import { sanitizeOutput } from '../../views/clean.ts'
import { formatUtcTime, wrapText } from '../../views/layout.ts'
import { listPendingSteps } from '../../views/overview.ts'
import type { PlanReport } from '../../views/planReport.ts'
import { buildRestoreCommand } from '../../workflow/planning/commands.ts'
import { openRestore } from '../../workflow/backups/openRestore.ts'
import { gatherBackups } from '../../workflow/apply/fetchBackups.ts'
import { planAndRun, requireRunnable } from '../../workflow/apply/planAndRun.ts'
import type { RunArgs, PlanRequest } from '../../workflow/apply/planRequest.ts'
import { type BackupHold, createBackupHold } from '../../workflow/backups/inUse.ts'
import { describeBackupAge, readBackupsQuietly, requireBackupSpec } from '../../workflow/backups/backups.ts'
import { loadValidPlaybook, type ValidPlaybook } from '../../workflow/observe/load.ts'
import type { Topology } from '../../playbook/topology.ts'
import { formatAge } from '../../workflow/plans/snapshot.ts'
import { isCutOff } from '../../procedures/copy/restore.ts'
import { isBackupOf } from '../../diagnosis/backupOwner.ts'
import { labelMachine } from '../../diagnosis/machines.ts'
import { observeMachinesOfBackup } from '../../workflow/observe/formerMachines.ts'
import { reportingRisks } from '../../workflow/apply/reportRisks.ts'

export interface RestoreArgs extends RunArgs {
  readonly file: string
  readonly set?: string
  /** The playbook of another environment, such as production, whose backup is restored onto this environment. */
  readonly from?: string | undefined
  /** Comma-separated volumes. If set, only these volumes are restored instead of the whole cluster. */
  readonly volume?: string
  readonly to?: string
  readonly path?: string
  readonly service?: string
  readonly repository?: string
  /** The cluster's name, given to confirm without a prompt. */
  readonly yesName?: string
}

type HeldArgs = RestoreArgs & { readonly only: RestoreSource['only']; readonly hold?: BackupHold }

/** Rebuilds a cluster from a backup. The backup is verified first; then we show the plan and ask for confirmation. */
export const restore = (args: RestoreArgs, io: Io): Promise<number> =>
  reportingRisks('the restore', args, io, holdAndRestore)

async function holdAndRestore(typed: RestoreArgs, io: Io): Promise<number> {
  requireRunnable(typed, io)
  const playbook = await loadValidPlaybook(typed, io)
  if (typed.from !== undefined) allowInventoryAsPlaybook(typed.from, playbook.path, io.cwd)
  if (typed.from === undefined) requireBackupSpec(playbook)
  else if ((typed.repository ?? typed.service) !== undefined)
    throw new CommandError(
      'usage',
      '--from cannot be combined with --repository or --service',
      'restore the whole backup, or single volumes with --volume',
    )
  const only = parseScopeFlags(typed, playbook)
  // Copy any missing backups into the backup store first. `runbook repair` has already done this. With `--from`, we cannot do it,
  // because we must not contact the other environment's hosts.
  const mustListStores = !typed.stage && typed.from === undefined
  const fetchArgs = { ...typed, namedBackup: typed.set, yes: typed.yesName === playbook.topology.name }
  const backupFolder = mustListStores ? await gatherBackups(playbook, fetchArgs, io) : typed.backupFolder
  const args = { ...typed, only, backupFolder }
  if (args.dryRun) return verifyAndRestore(args, io)
  const hold = createBackupHold(io)
  const release = () =>
    readBackupsQuietly(args.from ?? args, args.from === undefined ? io : { ...io, set: [] }, ({ store }) =>
      hold.release(store),
    ).catch(() => undefined)
  const code = await verifyAndRestore({ ...args, hold }, io).catch(async (error: unknown) => {
    if (hold.isTaken()) await release()
    throw error
  })
  // Remove the backup's "in use" flag only after success. A restore that has stopped may be resumed, and then needs the backup
  // again.
  if (code === exits.ok) await release()
  return code
}

async function verifyAndRestore(args: HeldArgs, io: Io): Promise<number> {
  const { playbook, source: restoreSource } = await openRestore(args, io)
  const from = args.from && resolve(io.cwd, args.from)
  const { set: backupName } = restoreSource.set
  const { only } = restoreSource
  const brief = !args.dryRun && args.commands !== true && args.verbose !== true
  const hint = brief ? ' (--dry-run lists every step)' : ''
  const takesPlaceOfCluster = !only && !from && isBackupOf(playbook.topology, restoreSource.set, 'name')
  const lostMachines = takesPlaceOfCluster ? await findLostMachines(playbook, restoreSource, args, io) : []
  const request: PlanRequest = {
    playbook,
    command: buildRestoreCommand({ ...restoreSource, isStage: args.stage !== undefined }, from),
    formerMachines: args.stage ? lostMachines : [],
    introduce: report => describeRestore(playbook, restoreSource, report, args, io),
    brief,
    async afterApproval() {
      const { hold } = args
      if (hold && !from)
        await readBackupsQuietly(args, io, ({ store }) => hold.noteRunOn(store, playbook.topology))
    },
    requireApproval: report =>
      requireClusterName(
        report,
        `This restores backup ${backupName}, ${describeBackupAge(restoreSource.keptAt, io)}${hint}`,
        { ...args, brief },
        io,
      ),
  }
  let skippedHosts: readonly string[] = []
  const onPlan = (report: PlanReport): void => {
    skippedHosts = report.plan.without?.hosts ?? []
    args.onPlan?.(report)
  }
  const { code, steps } = await planAndRun(request, { ...args, onPlan }, io)
  const isPartial = (only?.repository ?? only?.path) !== undefined
  if (code !== exits.ok || steps === 0 || args.dryRun || isPartial || from) return code
  io.err(
    playbook.topology.ucp && !only
      ? 'Watch the cluster for 15 minutes, then make a new backup.\n'
      : adviseNewBackup(playbook, skippedHosts),
  )
  return code
}

/**
 * Returns the backed-up cluster's machines that are gone. We test each machine over SSH from here, because NAT or a firewall may
 * hide it from the new hosts. When in doubt, a machine does not count as gone: the user may be restoring a copy of a live
 * cluster.
 */
async function findLostMachines(
  playbook: ValidPlaybook,
  { set }: RestoreSource,
  { memory }: RunArgs,
  io: Io,
) {
  const { serving, refusing, gone } = await observeMachinesOfBackup(playbook, set, io, memory)
  for (const machine of [...serving, ...refusing]) {
    const state = serving.includes(machine) ? 'still runs' : 'refuses the login, so it may still run'
    io.err(
      `warning[RB0591] ${labelMachine(playbook.topology, machine)} of the backed-up cluster ${state}, and may have newer data. List it in the playbook again, or switch it off\n`,
    )
  }
  return gone
}

function adviseNewBackup({ topology }: ValidPlaybook, skippedHosts: readonly string[]): string {
  const managers = getClusterSpec(topology)?.managers ?? []
  const lost = managers.filter(host => skippedHosts.includes(host))
  const wouldCostMajority = lost.length > 0 && warnOfQuorumLoss(managers.length - lost.length).length > 0
  if (!wouldCostMajority) return 'After your last restore, make a new backup.\n'
  return `After your last restore, replace manager ${lost.join(' and ')}. Then make a new backup.\nUntil then, the swarm loses its quorum during each backup (RB0524).\n`
}

function describeRestore(
  { topology }: ValidPlaybook,
  source: RestoreSource,
  report: PlanReport,
  { nesting: { isBrief = false } = {} }: RestoreArgs,
  io: Io,
): string {
  const { set: backupSet, keptAt } = source
  const made = `made ${keptAt === undefined ? 'at an unknown time' : formatUtcTime(keptAt)}`
  const summary = summarizeRestore(topology, source, listPendingSteps(report), isBrief).map(
    line => `  ${line}`,
  )
  const lines = isBrief
    ? summary.with(0, `${summary[0]} (backup ${made})`)
    : [
        `Restore of backup ${backupSet.set}, ${made}`,
        ...describeForeignSet(topology, source, io),
        ...summary,
        '',
      ]
  return `${lines.flatMap(line => wrapText(sanitizeOutput(line), io.outStyle.columns, '    ')).join('\n')}\n`
}

function describeForeignSet(topology: Topology, source: RestoreSource, io: Io): readonly string[] {
  const { set: backupSet, keptAt } = source
  if (backupSet.cluster === topology.name) return []
  const age = keptAt === undefined ? '' : `, ${formatAge(keptAt, io.clock.now())} old`
  const owner = `  a backup of cluster ${backupSet.cluster}${age}, into ${topology.name}`
  if (topology.original && topology.ucp && !source.only)
    return [
      owner,
      `  UCP comes back with the accounts of ${backupSet.cluster}, so ucp.adminPassword must be that cluster's`,
    ]
  if (!topology.original || isCutOff(topology, source)) return [owner]
  return [owner, `  this restore does not isolate ${topology.name}, unless its playbook has \`copy: {}\``]
}

function parseScopeFlags(args: RestoreArgs, playbook: ValidPlaybook): RestoreSource['only'] {
  if (args.repository !== undefined) return parseRepositoryFlag(args.repository, args, playbook)
  const scope = parseServiceFlag(args, playbook) ?? parseVolumeFlags(args, playbook)
  if (args.path === undefined) return scope
  if (scope?.volumes.length !== 1)
    throw new CommandError(
      'usage',
      '--path names a file or folder of one volume',
      'name that volume with --volume',
    )
  const path = posix.normalize(args.path).replace(/^\/|\/$/g, '')
  if (/^(\.?$|\.\.(\/|$))/.test(path))
    throw new CommandError(
      'usage',
      `--path: '${sanitizeOutput(args.path)}' is no file or folder inside the volume`,
      "write the path from the volume's top, such as 2026/report.pdf",
    )
  return { ...scope, path }
}

function parseRepositoryFlag(
  repository: string,
  { volume, to, path, service }: RestoreArgs,
  { topology }: ValidPlaybook,
): RestoreSource['only'] {
  const refuse = (message: string, help: string) => new CommandError('usage', `--repository ${message}`, help)
  if ((volume ?? to ?? path ?? service) !== undefined)
    throw refuse('cannot be combined with --volume, --to, --path or --service', 'run separate restores')
  if (!topology.registry)
    throw refuse(
      'is for the open-source registry, which the playbook does not declare',
      'DTR keeps its tags in its database, which can only be restored as a whole. If DTR still lists the tags, `runbook restore FILE` restores the missing layers. If the tags were deleted, push the images again; to get the images, restore the backup into another environment with --from, and pull them there',
    )
  if (!/^[a-z0-9][\w.-]*(\/[a-z0-9][\w.-]*)*$/.test(repository))
    throw refuse(
      `takes one name without registry and tag, not '${sanitizeOutput(repository)}'`,
      'write it like team/app',
    )
  return { volumes: [], repository }
}

function parseServiceFlag(
  { service, volume, to }: RestoreArgs,
  { topology }: ValidPlaybook,
): RestoreSource['only'] {
  if (service === undefined) return undefined
  if (volume ?? to)
    throw new CommandError(
      'usage',
      '--service cannot be combined with --volume or --to',
      'run separate restores',
    )
  const names = listBackedUpServices(topology).map(({ name }) => name)
  if (names.includes(service)) return { volumes: [], service }
  throw new CommandError(
    'usage',
    `--service: no backup has a service '${service}'`,
    suggestName(service, names, 'services with data'),
  )
}

/** Parses the flags `--volume` and `--to`. A volume can be given by its full Docker name or by its key in the Compose file. */
export function parseVolumeFlags(
  { volume, to }: Pick<RestoreArgs, 'volume' | 'to'>,
  { topology }: ValidPlaybook,
): RestoreSource['only'] {
  if (volume === undefined && to !== undefined)
    throw new CommandError('usage', '--to needs a volume', 'name the volume with --volume')
  if (volume === undefined) return undefined
  const known = listTrackedVolumes(topology)
  const volumes = volume.split(',').map(wanted => {
    const byKey = known.filter(({ key }) => key === wanted)
    const found = known.find(({ name }) => name === wanted) ?? (byKey.length === 1 ? byKey[0] : undefined)
    if (found) return found.name
    const names = known.map(({ name }) => name)
    throw new CommandError(
      'usage',
      `--volume: the stacks keep no volume '${wanted}'`,
      suggestName(wanted, names, 'volumes'),
    )
  })
  return { volumes: [...new Set(volumes)], ...(to !== undefined && { to }) }
}
