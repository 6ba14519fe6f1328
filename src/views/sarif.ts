import { digest } from '../plan/canonical.ts'
import { type Annotation, buildAnnotations, type HostLocations } from './annotation.ts'
import { describePlanSource } from './overview.ts'
import type { PlanReport } from './planReport.ts'

export interface ReportOrigin {
  readonly playbook: string
  readonly places: HostLocations
  readonly tool: string
}

/** Renders SARIF 2.1.0 for code scanning, with one result per finding or risk. */
export function renderPlanSarif(report: PlanReport, { playbook, places, tool }: ReportOrigin): string {
  const results = buildAnnotations(report, playbook, places)
  const rules = [...new Map(results.map(annotation => [annotation.code, annotation])).values()].sort((a, b) =>
    a.code < b.code ? -1 : 1,
  )
  const occurrences = new Map<string, number>()
  const document = {
    $schema: 'https://json.schemastore.org/sarif-2.1.0.json',
    version: '2.1.0',
    runs: [
      {
        tool: {
          driver: {
            name: 'runbook',
            semanticVersion: tool,
            rules: rules.map(rule => ({
              id: rule.code,
              shortDescription: {
                text: rule.code.startsWith('risk.') ? 'A risky step that needs careful review' : rule.message,
              },
              help: { text: `runbook explain ${rule.code}` },
            })),
          },
        },
        columnKind: 'utf16CodeUnits',
        properties: { plan: report.digest, level: describePlanSource(report) },
        results: results.map(annotation => buildSarifResult(annotation, rules, occurrences)),
      },
    ],
  }
  return `${JSON.stringify(document, null, 1)}\n`
}

function buildSarifResult(
  annotation: Annotation,
  rules: readonly Annotation[],
  occurrences: Map<string, number>,
): object {
  // Leave the line number out of the fingerprint, so that a result keeps its identity when lines move.
  const identity = `${annotation.code} ${annotation.step ?? annotation.message}`
  const times = (occurrences.get(identity) ?? 0) + 1
  occurrences.set(identity, times)
  return {
    ruleId: annotation.code,
    ruleIndex: rules.findIndex(rule => rule.code === annotation.code),
    level: annotation.severity,
    message: {
      text: annotation.help === undefined ? annotation.message : `${annotation.message}. ${annotation.help}`,
    },
    locations: [
      {
        physicalLocation: {
          artifactLocation: { uri: pathToUri(annotation.file) },
          region: { startLine: annotation.line, startColumn: annotation.column },
        },
      },
    ],
    partialFingerprints: {
      'runbook/v1': identity,
      // GitHub reads only this fingerprint:
      // https://docs.github.com/en/code-security/code-scanning/integrating-with-code-scanning/sarif-support-for-code-scanning
      primaryLocationLineHash: `${digest(identity).slice(0, 16)}:${times}`,
    },
  }
}

function pathToUri(file: string): string {
  return file.split(/[\\/]/).map(encodeURIComponent).join('/')
}
