import type { AdvisedCommand } from '../../plan/advisedCommand.ts'
import { quote } from '../../plan/quote.ts'
import { findPlaybookOfInventory, formatInventoryFlag } from './inventoryFlag.ts'
import { COMMANDS_WITH_SET_FLAG, getSetFlagAssignments } from './setValues.ts'

/** Spells an option as it is typed: 'mayFail' as '--may-fail', and 'o' as '-o'. */
export const formatFlagName = (option: string): string =>
  `${option.length === 1 ? '-' : '--'}${option.replaceAll(/[A-Z]/g, '-$&').toLowerCase()}`

/**
 * Formats a runbook command to suggest to the user. If the command names a playbook, adds the `-i` and `--set` flags that the
 * playbook was loaded with.
 */
export function formatCommand(command: AdvisedCommand): string {
  const { verb, subject, file, omitsSet = false, flags = {} } = command
  const ofOtherEnvironment = file && findPlaybookOfInventory(file)
  const operands = [subject, ofOtherEnvironment ?? file]
    .filter(operand => operand !== undefined)
    .map(operand => quote(operand))
  const takesSetFlag = COMMANDS_WITH_SET_FLAG.some(name => `${verb} `.startsWith(`${name} `))
  const setValues = takesSetFlag && !omitsSet && file !== undefined ? getSetFlagAssignments(file) : []
  const playbook = file ?? flags['f']
  const inventory = ofOtherEnvironment ? file : typeof playbook === 'string' && formatInventoryFlag(playbook)
  if (inventory) operands.push('-i', quote(inventory))
  const words = ['runbook', verb, ...operands, ...setValues.map(value => `--set ${quote(value)}`)]
  for (const [name, value] of Object.entries(flags)) {
    if (value === undefined || value === false || String(value) === '') continue
    words.push(formatFlagName(name))
    if (value !== true) words.push(quote(String(value)))
  }
  return words.join(' ')
}

/** Replaces the placeholder FILE in suggested commands, such as `runbook apply FILE`, with the playbook's path. */
export function insertPlaybookPath(help: string, file: string): string {
  return help.replaceAll(/\brunbook (\S+(?: \S+){0,2}?) FILE\b/g, (_, verb: string) =>
    formatCommand({ verb, file }),
  )
}
