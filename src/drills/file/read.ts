import schema from '../../../schemas/drill.schema.json' with { type: 'json' }
import type { Finding } from '../../findings/finding.ts'
import { getFindingDoc } from '../../findings/registry.ts'
import { digest } from '../../plan/canonical.ts'
import type { Digest } from '../../plan/step.ts'
import {
  type Diagnostic,
  createDiagnostic,
  createFileDiagnostic,
  sortDiagnostics,
} from '../../playbook/diagnostic.ts'
import type { DrillFile } from '../../playbook/generated/drill.gen.ts'
import { findLineStarts } from '../../playbook/lines.ts'
import { type LocatedNode, findHighlightRangeForKeyPath } from '../../playbook/placed.ts'
import { readText } from '../../playbook/read.ts'
import type { Schema } from '../../playbook/schemaAt.ts'
import { describeSchemaErrors } from '../../playbook/shape.ts'
import { parseYaml } from '../../playbook/yaml.ts'
import validate from '../../playbook/generated/validateDrill.gen.js'

/** Result of parsing a drill file. The parsed content is absent if any value has the wrong type. */
export interface ParsedDrill {
  readonly path: string
  readonly diagnostics: readonly Diagnostic[]
  readonly file?: DrillFile
  /** Hash of the parsed values. Comments and key order do not affect it. */
  readonly digest?: Digest
  /** Adds file positions to findings from later checks, such as unknown host names. */
  readonly locateFindings: (findings: readonly Finding[]) => readonly Diagnostic[]
}

const drillSchema = { schema: schema as unknown as Schema, name: 'drill' }
const emptyDocument: LocatedNode = { value: null, range: { start: 0, end: 0 } }

const IS_PLAYBOOK = {
  code: 'RB0123',
  message: 'this file is a playbook, but the command needs a drill file',
  help: 'pass the path of a drill file, or create one with `runbook new drill`',
} as const

/** Reads a drill file. Problems are returned as diagnostics, never thrown. */
export function loadDrill(path: string): ParsedDrill {
  const text = readText(path, 'check the path; `runbook new drill` writes a first drill')
  const isPlaybook = typeof text === 'string' && /^runbook:/m.test(text) && !/^drill:/m.test(text)
  if (typeof text === 'string' && !isPlaybook) return readDrill(text, path)
  const problem = typeof text === 'string' ? IS_PLAYBOOK : text
  return {
    path,
    diagnostics: [createFileDiagnostic(path, { severity: 'error', ...problem })],
    locateFindings: findings => findings.map(finding => createFileDiagnostic(path, finding)),
  }
}

export function readDrill(source: string, path: string): ParsedDrill {
  const sourceFile = { file: path, source, lines: findLineStarts(source) }
  const { root, problems } = parseYaml(source)
  const isValid = root !== undefined && validate(root.value)
  const shape =
    root === undefined || isValid
      ? { problems: [], hasValidTypes: isValid }
      : describeSchemaErrors(validate.errors ?? [], root, source, drillSchema)
  const diagnostics = sortDiagnostics(
    [...problems, ...shape.problems].map(problem =>
      createDiagnostic(sourceFile, problem.range, {
        ...problem,
        severity: getFindingDoc(problem.code).severity,
      }),
    ),
  )
  const locateFindings = (findings: readonly Finding[]) =>
    sortDiagnostics(
      findings.map(finding =>
        createDiagnostic(
          sourceFile,
          findHighlightRangeForKeyPath(root ?? emptyDocument, finding.path),
          finding,
        ),
      ),
    )
  if (root === undefined || !shape.hasValidTypes) return { path, diagnostics, locateFindings }
  const file = root.value as DrillFile
  return { path, diagnostics, locateFindings, file, digest: digest(file) }
}
