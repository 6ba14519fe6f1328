import { exit, exitWithLines } from '../../os/exit.ts'
import type { Exit } from '../../plan/exit.ts'

/** Returns the result for a docker command whose output is not simulated: exit code 0, with a note on stderr. */
export function reportOutputNotModelled(args: readonly string[]): Exit {
  return exit(0, '', `docker: not modelled: the output of docker ${args.join(' ')}\n`)
}

type Row = { readonly [field: string]: string | boolean }

/**
 * Formats the output of a command such as `docker ps`. Uses the `--format` argument if present, or else
 * prints a table of `fields`.
 */
export function printRows(args: readonly string[], rows: readonly Row[], fields: readonly string[]): Exit {
  const isKnownFlag = (arg: string): boolean => /^(-a|--all|--no-trunc|-f|--filter|--format)$/.test(arg)
  if (args.some(arg => arg.startsWith('-') && !isKnownFlag(arg))) return reportOutputNotModelled(args)
  if (!args.includes('--format')) return exitWithLines(formatTable(rows, fields))
  const format = args[args.indexOf('--format') + 1] ?? ''
  if (format === '{{json .}}') return exitWithLines(rows.map(row => JSON.stringify(row)))
  const fill = (row: Row): string =>
    format.replaceAll(/\{\{\.(\w+)\}\}/g, (placeholder, field: string) => String(row[field] ?? placeholder))
  const lines = rows.map(fill)
  const isUnknown = /^(table|json)/.test(format) || lines.some(line => line.includes('{{'))
  return isUnknown ? reportOutputNotModelled(args) : exitWithLines(lines)
}

function formatTable(rows: readonly Row[], fields: readonly string[]): readonly string[] {
  const headings = fields.map(field => field.replaceAll(/([a-z])([A-Z])/g, '$1 $2').toUpperCase())
  const table = [headings, ...rows.map(row => fields.map(field => String(row[field])))]
  const widths = fields.map((_, i) => Math.max(...table.map(cells => cells[i]?.length ?? 0)))
  return table.map(cells =>
    cells
      .map((cell, i) => cell.padEnd(widths[i] ?? 0))
      .join('   ')
      .trimEnd(),
  )
}

/**
 * For these docker commands, we simulate just one output format. Each entry is a command and the
 * argument that selects the format.
 */
const MODELLED_FORMS = [
  ['version', '{{json .}}'],
  ['info', '{{json .Swarm}}'],
  ['volume inspect', '{{json .}}'],
  ['node inspect', '{{json .Spec.Labels}}'],
  ['node ps', '{{.Name}}|{{.CurrentState}}'],
  ['swarm join-token', '--quiet'],
] as const

export function isOutputModelled(args: readonly string[]): boolean {
  return MODELLED_FORMS.every(([command, form]) => !args.join(' ').startsWith(command) || args.includes(form))
}
