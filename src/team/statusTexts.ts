import { exits } from '../adapters/terminal/exit.ts'
import { hasOpenQuestion } from './change.ts'
import type { TeamChange } from './requests.ts'

export function describeChangeStage({
  stage,
  missing: missingApprovals,
  code,
  digest,
  said,
}: TeamChange & { readonly said?: string }): string {
  const plan = digest === undefined ? '' : ` plan ${digest.slice(0, 12)}`
  switch (stage) {
    case 'waiting':
      return 'is waiting for a worker, or for another change of this cluster'
    case 'planning':
      return 'is being planned'
    case 'to approve':
      return missingApprovals === undefined
        ? digest === undefined
          ? 'has been planned'
          : `approvals of${plan} are being checked`
        : missingApprovals.trim().replaceAll(/\s*\n\s*/g, '; ')
    case 'applying':
      return `is applying${plan}`
    case 'over':
      if (code === exits.ok) return digest === undefined ? 'nothing to do' : 'done'
      if (code === exits.unanswered && said?.startsWith('withdrawn by ')) return said.split(';')[0] ?? ''
      if (code !== undefined && hasOpenQuestion({ code, said: said ?? '' })) return 'is waiting for an answer'
      return `ended with exit code ${code ?? exits.bug}`
  }
}

/** Lists who submitted a signature for the change's current plan, without verifying the signatures. */
export function listSigners({ approvals, digest }: TeamChange): readonly string[] {
  return approvals.filter(approval => approval.digest === digest).map(({ by }) => by)
}
