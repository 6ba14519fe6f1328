import { createFinding, type Finding } from '../../findings/finding.ts'
import type { Topology } from '../../playbook/topology.ts'
import { listStackScriptsToParse } from '../../steps/language/stackScripts.ts'
import { createUncheckedPipesError, withStopAtFirstError } from '../../steps/language/stopAtFirstError.ts'

/**
 * Reports stack scripts in which runbook cannot detect the failure of a piped command. This check is separate from the other
 * rules, because it needs the shell parser, which is loaded after they have run.
 */
export function checkStackScripts({ stacks }: Topology): readonly Finding[] {
  const findings: Finding[] = []
  for (const { script, path } of listStackScriptsToParse(stacks))
    withStopAtFirstError(script, problem => {
      const { code, message, help } = createUncheckedPipesError(problem, path)
      findings.push(createFinding(code, path, message, help))
    })
  return findings
}
