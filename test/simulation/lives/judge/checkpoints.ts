import { exits } from '../../../../src/adapters/terminal/exit.ts'
import { listOutages } from '../damage.ts'
import { fileOf } from '../site.ts'
import { describeEnding } from '../story.ts'
import type { Terminal } from '../terminal.ts'
import { listDamagedBackupFiles } from './data.ts'
import { listDifferences } from './declared.ts'
import { listUnmetExpectations } from './expectations.ts'
import { listReturnedNodes } from './members.ts'
import { DeadEnd, typeCommand } from './operator.ts'
import { oweServedRows } from './rows.ts'
import { atEnd, whenWell } from './rules.ts'

/** Judges the hosts, the backups and a second apply, after `status` has reported no work. Returns true if the apply succeeds. */
export async function judgeWellCluster(terminal: Terminal): Promise<boolean> {
  const { site, witness, mishap } = terminal
  const cluster = {
    differences: [...listDifferences(site), ...listDifferences(site, ['backup.maxAgeHours'])],
    damagedBackupFiles: listDamagedBackupFiles(),
    returnedNodes: listReturnedNodes(site),
  }
  terminal.mishap = undefined
  // The rule for the second apply is the stricter one, so the rule for exit codes need not repeat it.
  witness.isDamaged = true
  const screen = await typeCommand(terminal, `runbook apply ${fileOf(site)}`)
  terminal.mishap = mishap
  witness.judge(whenWell, { ...cluster, secondApply: { ...screen, ending: describeEnding(screen) } })
  witness.isDamaged = listOutages(site).length > 0 || screen.code !== exits.ok
  witness.hadMishap &&= witness.isDamaged
  witness.traffic.isPaused = false
  site.wellPlaybook = site.playbook
  witness.noteWellCluster()
  oweServedRows(site)
  witness.keepRecords()
  return screen.code === exits.ok
}

/** Judges a life that has ended. @param error what ended it early */
export function judgeEnd(
  { witness, story }: Terminal,
  error: Error | undefined,
  expectations: readonly string[],
): void {
  witness.keepRecords()
  witness.judge(atEnd, {
    crash: error instanceof DeadEnd ? undefined : error?.message,
    deadEnd: error instanceof DeadEnd ? error.message : undefined,
    placesWithSecrets: witness.listPlacesWithSecrets(),
    unmetExpectations: listUnmetExpectations(
      story.map(({ line }) => line),
      expectations,
    ),
  })
}
