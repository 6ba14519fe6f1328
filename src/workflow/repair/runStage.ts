import { CommandError, exits } from '../../adapters/terminal/exit.ts'
import type { Io } from '../../adapters/terminal/io.ts'
import { means } from '../../findings/finding.ts'
import type { PlanReport } from '../../views/planReport.ts'
import type { RunArgs } from '../apply/planRequest.ts'
import { type Consent, needsConsentToLoss, requireConsent } from './consent.ts'
import { closeRun } from './closeRun.ts'
import { converge } from './converge.ts'
import { listForeseenStages, type Stage } from './stages.ts'
import { giveUpReplacedMachines, stopReturnedMachines } from './formerMachines.ts'
import type { RepairArgs, RepairSituation, StageCommands } from './request.ts'
import { runRecipe } from './runRecipe.ts'

export async function runRepairStage(
  stage: Stage,
  status: RepairSituation,
  args: RepairArgs,
  consent: Consent,
  commands: StageCommands,
  io: Io,
): Promise<number> {
  const { repair, say, heading = say } = stage
  const { playbook, assessment } = status
  const { silent: silentHosts, hostsWithoutData = [] } = status.diagnosis
  const knownFindings = [...(playbook.findings ?? []), ...assessment.findings]
  const isShownAgain = (code: string) => repair.verb === 'restore' && means({ code }, 'editTaken')
  const ask = (plan?: PlanReport) =>
    requireConsent(stage, listForeseenStages(assessment), plan, playbook, consent, io, {
      sources: status.sources,
      hostsWithoutData,
    })
  const stageArgs = {
    ...args,
    yes: true,
    stage: {
      knownCodes: knownFindings.map(({ code }) => code).filter(code => !isShownAgain(code)),
      isUnagreed: !io.interactive && needsConsentToLoss(stage, consent),
      requireConsent: ask,
    } satisfies RunArgs['stage'],
  }
  const without = silentHosts.length > 0 && { without: silentHosts.join() }
  if (repair.verb === 'recover') return runRecipe(repair.recipe, { ...stageArgs, ...without }, io)
  if (repair.verb === 'converge') return converge({ ...stageArgs, ...without }, io)
  if (args.plan ?? args.out)
    throw new CommandError(
      'usage',
      `the first stage cannot be saved as a plan: ${heading}`,
      'leave the flag out',
    )
  if (repair.verb === 'backup fetch') return commands.fetchBackups(stageArgs, io)
  if (repair.verb === 'restore') {
    if (args.approvalsFrom !== undefined)
      throw new CommandError('usage', 'a restore cannot be approved', 'leave --approvals-from out')
    const volume = repair.volumes && { volume: repair.volumes.join() }
    return commands.restore({ ...stageArgs, ...volume, set: repair.set, yesName: playbook.topology.name }, io)
  }
  if (args.dryRun) return exits.ok
  await ask()
  if (repair.verb === 'replace') return giveUpReplacedMachines(status, args, io)
  if (repair.verb === 'stopReturned') return stopReturnedMachines(status, args, io)
  if (repair.verb === 'closeRun') args.onClosed?.(await closeRun(repair, silentHosts, args, commands, io))
  return exits.ok
}
