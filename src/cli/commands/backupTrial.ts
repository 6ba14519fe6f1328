import { confirmPlan } from '../../adapters/terminal/consent.ts'
import { exits, CommandError } from '../../adapters/terminal/exit.ts'
import { formatCommand } from '../../adapters/terminal/formatCommand.ts'
import type { Io } from '../../adapters/terminal/io.ts'
import { hasSnapshots, type RestoreSource } from '../../procedures/restore/steps.ts'
import { productsForTrial } from '../../procedures/restore/trial.ts'
import { listServicesWithRestoreTrial, nameServiceData } from '../../products/customServices/data.ts'
import { listTrackedVolumes, nameVolumeData } from '../../products/volumes/declared.ts'
import { planAndRun, requireRunnable } from '../../workflow/apply/planAndRun.ts'
import type { PlanRequest, RunArgs } from '../../workflow/apply/planRequest.ts'
import { describePartsWithoutRestoreTrial } from '../../workflow/backups/afterTrial.ts'
import {
  describeRestoreSource,
  findNamedOrBestBackup,
  openBackups,
  failOnStoreError,
} from '../../workflow/backups/backups.ts'
import { loadValidPlaybook, type ValidPlaybook } from '../../workflow/observe/load.ts'
import { parseVolumeFlags } from './restore.ts'

export interface TrialArgs extends RunArgs {
  readonly file: string
  readonly set?: string
  /**
   * Comma-separated volumes to test-restore. If neither `volume` nor `service` is given, all volumes and services in the backup
   * are tested.
   */
  readonly volume?: string
  readonly service?: string
}

interface DataToRestore {
  readonly volumes: readonly string[]
  readonly services: readonly string[]
}

const isEmpty = ({ volumes, services }: DataToRestore): boolean => volumes.length + services.length === 0

/**
 * Tests a backup: restores its volumes and services as temporary copies next to the live data, checks the copies, and deletes
 * them.
 */
export async function trialRestoreBackupSet(args: TrialArgs, io: Io): Promise<number> {
  requireRunnable(args, io)
  const { playbook, source } = await loadCompleteBackupSet(args, io)
  const restorable = listRestorableData(playbook, source)
  const named = parseVolumeAndServiceFlags(args, playbook)
  const chosen = isEmpty(named) ? restorable : named
  const missing = [
    ...chosen.volumes.filter(name => !restorable.volumes.includes(name)).map(name => `volume ${name}`),
    ...chosen.services.filter(name => !restorable.services.includes(name)).map(name => `service ${name}`),
  ]
  if (isEmpty(chosen) || missing.length > 0) {
    io.err(describePartsWithoutRestoreTrial(playbook.topology, source.set, []))
    const help = `${formatCommand({ verb: 'backup list', file: args.file })} shows what each backup has`
    throw new CommandError(
      'refused',
      `backup ${source.set.set} has no ${missing.join(', ') || 'volume or service'} to test-restore`,
      help,
    )
  }
  return planAndRunTrialRestore(playbook, source, chosen, args, io)
}

export async function trialRestoreNewBackupSet(
  args: TrialArgs & { readonly set: string },
  io: Io,
): Promise<number> {
  try {
    return await trialRestoreIfPlaybookAsks(args, io)
  } catch (error) {
    if (!(error instanceof CommandError) || error.exit === 'failed') throw error
    const message = `backup ${args.set} is complete, but its test restore could not be run: ${error.message}`
    const help = error.help?.replace(/^nothing was changed;?\s*/, '')
    const retry = formatCommand({ verb: 'backup trial', file: args.file, flags: { backup: args.set } })
    const helpLines = [`\`${retry}\` runs the test restore later`, help].filter(Boolean)
    throw new CommandError(error.exit, message, helpLines.join('\n'))
  }
}

async function trialRestoreIfPlaybookAsks(args: TrialArgs, io: Io): Promise<number> {
  const quietIo = { ...io, err: () => undefined }
  const { topology } = await loadValidPlaybook(args.file, quietIo)
  const wantsTrialAfterEachBackup = topology.backup?.isTried
  if (!wantsTrialAfterEachBackup) return exits.ok
  const { playbook, source } = await loadCompleteBackupSet(args, quietIo)
  const restorable = listRestorableData(playbook, source)
  if (!isEmpty(restorable))
    return planAndRunTrialRestore(playbook, source, restorable, { ...args, yes: true }, io)
  io.err(describePartsWithoutRestoreTrial(playbook.topology, source.set, []))
  return exits.ok
}

function parseVolumeAndServiceFlags({ volume, service }: TrialArgs, playbook: ValidPlaybook): DataToRestore {
  return {
    volumes: volume ? (parseVolumeFlags({ volume }, playbook)?.volumes ?? []) : [],
    services: service ? service.split(',') : [],
  }
}

/**
 * Loads a backup's metadata, and throws if the backup is incomplete. The archives' content is not checked here, because each
 * archive is verified later, when the restore downloads it.
 */
async function loadCompleteBackupSet({ file, set: name }: TrialArgs, io: Io) {
  await using backups = await openBackups(file, io)
  const log = (text: string): void => io.err(`${text}\n`)
  const summary = await failOnStoreError(findNamedOrBestBackup(backups, name, log, { retriesDamaged: true }))
  if (summary.set && summary.missing.length === 0)
    return { playbook: backups.playbook, source: describeRestoreSource(backups.spec, summary, summary.set) }
  const help = `${formatCommand({ verb: 'backup create', file })} makes another`
  throw new CommandError(
    'refused',
    `backup ${summary.name} is incomplete: ${summary.missing.join('; ')}`,
    help,
  )
}

function listRestorableData({ topology }: ValidPlaybook, { data = [] }: RestoreSource): DataToRestore {
  const parts = data.map(({ name }) => name)
  const dumps = data.filter(({ how }) => how === 'dump').map(({ name }) => name)
  const volumes = listTrackedVolumes(topology).filter(volume => parts.includes(nameVolumeData(volume)))
  const services = listServicesWithRestoreTrial(topology).filter(service =>
    dumps.includes(nameServiceData(service)),
  )
  return { volumes: volumes.map(({ name }) => name), services: services.map(({ name }) => name) }
}

async function planAndRunTrialRestore(
  playbook: ValidPlaybook,
  source: RestoreSource,
  { volumes, services }: DataToRestore,
  args: TrialArgs,
  io: Io,
): Promise<number> {
  const { set: backupName } = source.set
  const request: PlanRequest = {
    playbook,
    command: {
      by: { verb: 'backup', set: backupName, trial: volumes, ...(services.length > 0 && { services }) },
      purpose: 'backup',
      products: productsForTrial({ ...source, only: { volumes } }, services),
      alsoNeeded: hasSnapshots(source) && source.restic,
      skipsUnneededHosts: true,
      excludedHostsHelp: 'this test restore does not need them',
    },
    introduce: () => `Test restore of backup ${backupName}\n\n`,
    requireApproval: report => (args.yes === true ? undefined : confirmPlan(report, io)),
  }
  return (await planAndRun(request, args, io)).code
}
