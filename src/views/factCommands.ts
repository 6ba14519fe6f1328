import { showCommand } from '../plan/show.ts'
import { escapeToOneLine } from '../plan/visible.ts'
import { formatHostRanges } from './hostRanges.ts'
import { groupBy } from './lists.ts'
import type { PlanReport } from './planReport.ts'

export const FACT_COMMANDS_HEADING = "Commands of the playbook's facts"

export function listFactCommandsWithTheirHosts({
  plan,
  facts,
  describer,
}: PlanReport): readonly { readonly hosts: string; readonly command: string }[] {
  return groupBy(describer?.factCommands(plan, facts) ?? [], ({ command }) => showCommand(command)).map(
    group => ({
      hosts: escapeToOneLine(formatHostRanges([...new Set(group.map(({ host }) => host))])),
      command: showCommand(group[0].command),
    }),
  )
}
