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

/** Lists the names under which signatures of the current plan arrived. Only the worker knows which of them are valid. */
export function listSigners({ approvals, digest }: TeamChange): readonly string[] {
  return approvals.filter(approval => approval.digest === digest).map(({ by }) => by)
}
