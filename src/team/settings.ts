import { existsSync } from 'node:fs'
import { join } from 'node:path'
import schema from '../../schemas/team.schema.json' with { type: 'json' }
import { createDiagnostic, sortDiagnostics } from '../playbook/diagnostic.ts'
import { formatDiagnosticCounts, renderDiagnostics } from '../playbook/renderDiagnostics.ts'
import { findLineStarts } from '../playbook/lines.ts'
import { getSeverity } from '../playbook/pages.ts'
import { readText } from '../playbook/read.ts'
import { describeSchemaErrors } from '../playbook/shape.ts'
import validate from '../playbook/validateTeam.gen.js'
import { parseYaml } from '../playbook/yaml.ts'
import { Quit } from '../workflow/terminal/exit.ts'
import type { Io } from '../workflow/terminal/io.ts'

export const TEAM_FILE = 'team.yml'

export interface Schedule {
  readonly name: string
  /** When to run, as a cron expression. */
  readonly at: string
  readonly does: 'drift' | 'readiness' | 'drills' | 'backup'
  /** The path of a playbook, a drill or a folder of drills. */
  readonly file: string
}

export interface TeamSettings {
  readonly tell?: readonly string[]
  readonly metrics?: string
  readonly schedules: readonly Schedule[]
}

/** Reads team.yml, or returns undefined if the file does not exist. Prints all errors and throws Quit if invalid. */
export function readTeamSettings(io: Pick<Io, 'cwd' | 'err' | 'coloured'>): TeamSettings | undefined {
  const path = join(io.cwd, TEAM_FILE)
  if (!existsSync(path)) return undefined
  const source = readText(path, 'docs/team.md shows one')
  if (typeof source !== 'string') throw new Quit('invalid', source.message, source.help)
  const { root, problems } = parseYaml(source)
  const isValid = root !== undefined && validate(root.value)
  const shape =
    root === undefined || isValid
      ? []
      : describeSchemaErrors(validate.errors ?? [], root, source, { schema, name: 'team' }).problems
  const all = [...problems, ...shape]
  if (root === undefined || !isValid || all.length > 0) {
    const at = { file: TEAM_FILE, source, lines: findLineStarts(source) }
    const diagnostics = sortDiagnostics(
      all.map(problem =>
        createDiagnostic(at, problem.range, { ...problem, severity: getSeverity(problem.code) }),
      ),
    )
    io.err(`${renderDiagnostics(diagnostics, io.coloured.err)}\n`)
    throw new Quit('invalid', `${TEAM_FILE}: ${formatDiagnosticCounts(diagnostics)}; nothing was done`)
  }
  const { tell, metrics, schedules = {} } = root.value
  return {
    ...(tell && { tell }),
    ...(metrics !== undefined && { metrics }),
    schedules: Object.entries(schedules).map(([name, { at, ...tasks }]) => {
      const [does, file] = Object.entries(tasks)[0] as [Schedule['does'], string]
      return { name, at, does, file }
    }),
  }
}
