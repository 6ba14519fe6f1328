import { resolve } from 'node:path'
import { exits } from '../../adapters/terminal/exit.ts'
import { formatCommand } from '../../adapters/terminal/formatCommand.ts'
import type { Io } from '../../adapters/terminal/io.ts'
import { rememberSetValues } from '../../adapters/terminal/setValues.ts'
import { diagnosticsToJson, hasErrors } from '../../playbook/diagnostic.ts'
import { formatDiagnosticCounts, renderDiagnostics } from '../../playbook/renderDiagnostics.ts'
import { pluralize } from '../../views/layout.ts'
import { checkPlaybook } from '../../workflow/survey/load.ts'

/** Reports all problems in the given playbooks. Contacts no host, and reads no secret except certificate keys. */
export async function validate(
  args: { readonly file: string; readonly more?: readonly string[]; readonly json: boolean },
  io: Io,
): Promise<number> {
  const files = [args.file, ...(args.more ?? [])]
  const checked = []
  for (const file of files) checked.push({ ...(await checkPlaybook(file, io.set)), file })
  const all = checked.flatMap(({ diagnostics }) => diagnostics)
  if (args.json) io.out(`${JSON.stringify(diagnosticsToJson(all))}\n`)
  else
    for (const { file, diagnostics, topology } of checked)
      io.out(
        diagnostics.length > 0
          ? `${renderDiagnostics(diagnostics, io.coloured.out)}\n`
          : `${file}: ${formatDiagnosticCounts(diagnostics)}, ${pluralize(Object.keys(topology?.hosts ?? {}).length, 'host')}\n`,
      )
  if (hasErrors(all)) return exits.invalid
  rememberSetValues(resolve(io.cwd, args.file), args.file, io.set)
  if (!args.json && files.length === 1) io.err(`next: ${formatCommand({ verb: 'plan', file: args.file })}\n`)
  return exits.ok
}
