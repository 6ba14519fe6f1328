import { exits } from '../workflow/terminal/exit.ts'
import type { Dbos } from './dbos.ts'
import { names } from './names.ts'

/** A requested change: the arguments for `runbook plan` and the requester. Never contains secrets. */
export interface Wanted {
  readonly file: string
  readonly by: string
  readonly prune?: true
  readonly without?: string
  readonly only?: string
}

/** A message sent to a change that is waiting for approval. */
export type Heard =
  | {
      readonly kind: 'approval'
      readonly by: string
      /** The digest of the signed plan. The approval is valid for that plan only. */
      readonly digest: string
      readonly signature: string
    }
  | { readonly kind: 'withdrawn'; readonly by: string }
export type Approval = Extract<Heard, { kind: 'approval' }>

export interface Planned {
  readonly code: number
  readonly said: string
  /** The saved plan as JSON. Absent if planning failed or there is nothing to change. */
  readonly plan?: string
  readonly digest?: string
}

/** The exit code and final output of a stage. */
export interface End {
  readonly code: number
  readonly said: string
}

/** The stages of a change. Each stage must be safe for another worker to restart after a crash. */
export interface Stages {
  readonly plan: (id: string, request: Wanted) => Promise<Planned>
  /** Returns a result that lists the missing approvals, or null if the plan is fully approved. */
  readonly missing: (
    id: string,
    request: Wanted,
    plan: string,
    approvals: readonly Approval[],
  ) => Promise<End | null>
  readonly apply: (id: string, request: Wanted, plan: string, approvals: readonly Approval[]) => Promise<End>
}

const APPROVAL_SECONDS = 30 * 86_400
/** Maximum number of times to plan when the cluster keeps changing before the plan is applied. */
const MOST_PLANS = 20

/**
 * Creates the durable workflow that plans a change, waits for approvals and applies the plan. DBOS stores each step's
 * result and reruns interrupted steps.
 */
export function changeOf({ DBOS }: Dbos, stages: Stages): (request: Wanted) => Promise<End> {
  return async request => {
    const id = DBOS.workflowID ?? ''
    let approvals: readonly Approval[] = []
    for (let plans = 0; plans < MOST_PLANS; plans++) {
      const planned = await DBOS.runStep(() => stages.plan(id, request), { name: names.plan })
      const { plan, code, said } = planned
      if (plan === undefined) return { code, said }
      for (;;) {
        const missing = await DBOS.runStep(() => stages.missing(id, request, plan, approvals), {
          name: names.approvals,
        })
        if (missing === null) break
        if (missing.code !== exits.unanswered) return missing
        const message = await DBOS.recv<Heard>(names.heard, { timeoutSeconds: APPROVAL_SECONDS })
        if (message === null)
          return { code: exits.unanswered, said: `nobody answered for 30 days\n${missing.said}` }
        if (message.kind === 'withdrawn')
          return { code: exits.unanswered, said: `withdrawn by ${message.by}; nothing was changed` }
        approvals = [...approvals.filter(({ by }) => by !== message.by), message]
      }
      const end = await DBOS.runStep(() => stages.apply(id, request, plan, approvals), {
        name: names.apply,
      })
      if (end.code !== exits.stale) return end
    }
    return { code: exits.stale, said: `the cluster changed again after each of ${MOST_PLANS} plans` }
  }
}
