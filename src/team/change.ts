import { exits } from '../workflow/terminal/exit.ts'
import type { Dbos } from './dbos.ts'
import { workflowNames } from './names.ts'

/** A requested change: the arguments for `runbook plan` and the requester. Never contains secrets. */
export interface ChangeRequest {
  readonly file: string
  readonly by: string
  readonly prune?: true
  readonly without?: string
  readonly only?: string
}

/** A message sent to a change that is waiting for approval. */
export type ChangeMessage =
  | {
      readonly kind: 'approval'
      readonly by: string
      /** The digest of the signed plan. The approval is valid for that plan only. */
      readonly digest: string
      readonly signature: string
    }
  | { readonly kind: 'withdrawn'; readonly by: string }
export type Approval = Extract<ChangeMessage, { kind: 'approval' }>

export interface PlanResult {
  readonly code: number
  readonly said: string
  /** The saved plan as JSON. Absent if planning failed or there is nothing to change. */
  readonly plan?: string
  readonly digest?: string
}

/** The exit code and final output of a stage. */
export interface StageResult {
  readonly code: number
  readonly said: string
}

/** The stages of a change. Each stage must be safe for another worker to restart after a crash. */
export interface ChangeStages {
  readonly plan: (id: string, request: ChangeRequest) => Promise<PlanResult>
  /** Returns a result that lists the missing approvals, or null if the plan is fully approved. */
  readonly missing: (
    id: string,
    request: ChangeRequest,
    plan: string,
    approvals: readonly Approval[],
  ) => Promise<StageResult | null>
  readonly apply: (
    id: string,
    request: ChangeRequest,
    plan: string,
    approvals: readonly Approval[],
  ) => Promise<StageResult>
}

const APPROVAL_TIMEOUT_SECONDS = 30 * 86_400
/** Maximum number of times to plan when the cluster keeps changing before the plan is applied. */
const MAX_REPLANS = 20

/**
 * Creates the durable workflow that plans a change, waits for approvals and applies the plan. DBOS stores each step's
 * result and reruns interrupted steps.
 */
export function createChangeWorkflow(
  { DBOS }: Dbos,
  stages: ChangeStages,
): (request: ChangeRequest) => Promise<StageResult> {
  return async request => {
    const id = DBOS.workflowID ?? ''
    let approvals: readonly Approval[] = []
    for (let plans = 0; plans < MAX_REPLANS; plans++) {
      const planned = await DBOS.runStep(() => stages.plan(id, request), { name: workflowNames.plan })
      const { plan, code, said } = planned
      if (plan === undefined) return { code, said }
      for (;;) {
        const missing = await DBOS.runStep(() => stages.missing(id, request, plan, approvals), {
          name: workflowNames.approvals,
        })
        if (missing === null) break
        if (missing.code !== exits.unanswered) return missing
        const message = await DBOS.recv<ChangeMessage>(workflowNames.heard, {
          timeoutSeconds: APPROVAL_TIMEOUT_SECONDS,
        })
        if (message === null)
          return { code: exits.unanswered, said: `nobody answered for 30 days\n${missing.said}` }
        if (message.kind === 'withdrawn')
          return { code: exits.unanswered, said: `withdrawn by ${message.by}; nothing was changed` }
        approvals = [...approvals.filter(({ by }) => by !== message.by), message]
      }
      const end = await DBOS.runStep(() => stages.apply(id, request, plan, approvals), {
        name: workflowNames.apply,
      })
      if (end.code !== exits.stale) return end
    }
    return { code: exits.stale, said: `the cluster changed again after each of ${MAX_REPLANS} plans` }
  }
}
