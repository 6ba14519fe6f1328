import { exits } from '../workflow/terminal/exit.ts'
import type { TeamChange } from './requests.ts'

export function describeStage({ stage, missing, code, digest }: TeamChange): string {
  const plan = digest === undefined ? '' : ` plan ${digest.slice(0, 12)}`
  switch (stage) {
    case 'waiting':
      return 'waits for a worker, or for another change of this cluster'
    case 'planning':
      return 'is being planned'
    case 'to approve':
      return missing === undefined
        ? `approvals of${plan} are counted`
        : missing.trim().replaceAll(/\s*\n\s*/g, '; ')
    case 'applying':
      return `applies${plan}`
    case 'over':
      return code === exits.ok ? 'done' : `ended with exit code ${code ?? exits.bug}`
  }
}

/**
 * Lists the names of those who submitted a signature for the current plan.
 * The signatures are not verified here; the worker does that.
 */
export function listSigners({ approvals, digest }: TeamChange): readonly string[] {
  return approvals.filter(approval => approval.digest === digest).map(({ by }) => by)
}
