import { confirmPlan } from '../../adapters/terminal/consent.ts'
import { exits, Quit } from '../../adapters/terminal/exit.ts'
import { formatCommand } from '../../adapters/terminal/formatCommand.ts'
import type { Io } from '../../adapters/terminal/io.ts'
import type { RestoreSource } from '../../procedures/restore/steps.ts'
import { productsForTrial } from '../../procedures/restore/trial.ts'
import { listTrackedVolumes, nameVolumeData } from '../../products/volumes/declared.ts'
import {
  type PlanRequest,
  planAndRun,
  requireRunnable,
  type RunArgs,
} from '../../workflow/apply/planAndRun.ts'
import { describeUntried } from '../../workflow/backups/afterTrial.ts'
import {
  describeRestoreSource,
  findNamedOrBestSet,
  openBackups,
  quitOnStoreError,
} from '../../workflow/backups/backups.ts'
import { loadValidPlaybook, type ValidPlaybook } from '../../workflow/survey/load.ts'
import { parseVolumeFlags } from './restore.ts'

interface TrialArgs extends RunArgs {
  readonly file: string
  readonly set?: string
  /** The volumes to try, separated by commas. Default: all that the set has. */
  readonly volume?: string
}

/** Restores the volumes of a set beside the live ones, checks them, and removes them again. */
export async function tryBackupSet(args: TrialArgs, io: Io): Promise<number> {
  requireRunnable(args, io)
  const { playbook, source } = await openSet(args, io)
  const inSet = listVolumesInSet(playbook, source)
  const volumes = parseVolumeFlags(args, playbook)?.volumes ?? inSet
  const missing = volumes.filter(name => !inSet.includes(name))
  if (volumes.length === 0 || missing.length > 0) {
    io.err(describeUntried(source.set, []))
    const help = `${formatCommand({ verb: 'backup list', file: args.file })} shows what each set has`
    throw new Quit('refused', `set ${source.set.set} has no volume ${missing.join(', ') || 'to try'}`, help)
  }
  return runTrial(playbook, { ...source, only: { volumes } }, args, io)
}

/** Tries a set that has just been made, if the playbook asks for that. */
export async function tryNewBackupSet(args: TrialArgs, io: Io): Promise<number> {
  const quiet = { ...io, err: () => undefined }
  if (!(await loadValidPlaybook(args.file, quiet)).topology.backup?.isTried) return exits.ok
  const { playbook, source } = await openSet(args, quiet)
  const volumes = listVolumesInSet(playbook, source)
  if (volumes.length > 0)
    return runTrial(playbook, { ...source, only: { volumes } }, { ...args, yes: true }, io)
  io.err(describeUntried(source.set, []))
  return exits.ok
}

/** The archives are not read here, since each is verified when it is fetched. */
async function openSet({ file, set: name }: TrialArgs, io: Io) {
  const backups = await openBackups(file, io)
  try {
    const log = (text: string): void => io.err(`${text}\n`)
    const summary = await quitOnStoreError(findNamedOrBestSet(backups, name, log, { retriesDamaged: true }))
    if (summary.set && summary.missing.length === 0)
      return { playbook: backups.playbook, source: describeRestoreSource(backups.spec, summary, summary.set) }
    const help = `${formatCommand({ verb: 'backup create', file })} makes another`
    throw new Quit('refused', `set ${summary.name} is incomplete: ${summary.missing.join('; ')}`, help)
  } finally {
    await backups.sessions.closeAll()
  }
}

function listVolumesInSet({ topology }: ValidPlaybook, { data = [] }: RestoreSource): readonly string[] {
  const parts = data.map(({ name }) => name)
  const volumes = listTrackedVolumes(topology).filter(volume => parts.includes(nameVolumeData(volume)))
  return volumes.map(({ name }) => name)
}

async function runTrial(
  playbook: ValidPlaybook,
  source: RestoreSource,
  args: TrialArgs,
  io: Io,
): Promise<number> {
  const { set } = source.set
  const request: PlanRequest = {
    playbook,
    products: productsForTrial(source),
    by: { verb: 'backup', set, trial: source.only?.volumes ?? [] },
    skipsUnneededHosts: true,
    excludedHostsHelp: 'this trial does not need them',
    introduce: () => `Trial restore of set ${set}\n\n`,
    requireApproval: report => (args.yes === true ? undefined : confirmPlan(report, io)),
  }
  return (await planAndRun(request, args, io)).code
}
