import schema from '../../../schemas/drill.schema.json' with { type: 'json' }
import { digest } from '../../plan/canonical.ts'
import type { Finding } from '../../plan/finding.ts'
import type { Digest } from '../../plan/step.ts'
import { type Diagnostic, diagnosticAt, diagnosticOfFile, sorted } from '../../playbook/diagnostic.ts'
import type { DrillFile } from '../../playbook/drill.gen.ts'
import { linesOf } from '../../playbook/lines.ts'
import { severityOf } from '../../playbook/pages.ts'
import { type Placed, placeOf } from '../../playbook/placed.ts'
import { readText } from '../../playbook/read.ts'
import type { Schema } from '../../playbook/schemaAt.ts'
import { shapeProblems } from '../../playbook/shape.ts'
import validate from '../../playbook/validateDrill.gen.js'
import { parseYaml } from '../../playbook/yaml.ts'

/** Result of parsing a drill file. `file` is set only if all values have the right types. */
export interface ReadDrill {
  readonly path: string
  readonly diagnostics: readonly Diagnostic[]
  readonly file?: DrillFile
  /** Hash of the parsed values. Comments and key order do not affect it. */
  readonly digest?: Digest
  /** Adds file positions to findings from later checks, such as unknown host names. */
  readonly place: (findings: readonly Finding[]) => readonly Diagnostic[]
}

const kind = { schema: schema as unknown as Schema, name: 'drill' }
const nowhere: Placed = { value: null, range: { start: 0, end: 0 } }

/** Reads a drill file. Problems are returned as diagnostics, never thrown. */
export function loadDrill(path: string): ReadDrill {
  const text = readText(path, 'name a drill; `playbooks/drills/lb-loss.yml` is an example')
  if (typeof text === 'string') return readDrill(text, path)
  return {
    path,
    diagnostics: [diagnosticOfFile(path, { severity: 'error', ...text })],
    place: findings => findings.map(finding => diagnosticOfFile(path, finding)),
  }
}

export function readDrill(source: string, path: string): ReadDrill {
  const at = { file: path, source, lines: linesOf(source) }
  const { root, problems } = parseYaml(source)
  const isValid = root !== undefined && validate(root.value)
  const shape =
    root === undefined || isValid
      ? { problems: [], isTyped: isValid }
      : shapeProblems(validate.errors ?? [], root, source, kind)
  const diagnostics = sorted(
    [...problems, ...shape.problems].map(problem =>
      diagnosticAt(at, problem.range, { ...problem, severity: severityOf(problem.code) }),
    ),
  )
  const place = (findings: readonly Finding[]) =>
    sorted(findings.map(finding => diagnosticAt(at, placeOf(root ?? nowhere, finding.path), finding)))
  if (root === undefined || !shape.isTyped) return { path, diagnostics, place }
  const file = root.value as DrillFile
  return { path, diagnostics, place, file, digest: digest(file) }
}
