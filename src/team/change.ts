import { exits } from '../adapters/terminal/exit.ts'
import type { Dbos } from './dbos.ts'
import { workflowNames } from './names.ts'

/** A requested change: the arguments for `runbook plan` and the requester. Never contains secrets. */
export interface ChangeRequest {
  readonly file: string
  readonly inventory?: string
  readonly by: string
  readonly prune?: true
  readonly without?: string
  readonly only?: string
  readonly reason?: string
  /** The commit that the requester had checked out. Absent outside a repository, and in requests of older versions. */
  readonly commit?: string
  /** A hash of the requester's version of the playbook and the files that it uses. Set together with `commit`. */
  readonly playbookDigest?: string
}

export type ChangeMessage =
  | {
      readonly kind: 'approval'
      readonly by: string
      /** The hash of the plan that the approver signed. The approval is not valid for any other plan. */
      readonly digest: string
      readonly signature: string
    }
  | { readonly kind: 'withdrawn'; readonly by: string }
export type Approval = Extract<ChangeMessage, { kind: 'approval' }>

export interface PlanResult extends StageResult {
  /** The saved plan as JSON. Absent if planning failed or there is nothing to change. */
  readonly plan?: string
  readonly digest?: string
}

export interface StageResult {
  readonly code: number
  readonly said: string
}

/** The stages of a change request. Another worker must be able to restart each stage safely after a crash. */
export interface ChangeStages {
  readonly plan: (id: string, request: ChangeRequest, round: number) => Promise<PlanResult>
  /** Checks a plan's approvals. Returns null if there are enough, or else a result that says which are missing. */
  readonly missing: (...args: ApprovedPlanArgs) => Promise<StageResult | null>
  readonly apply: (...args: ApprovedPlanArgs) => Promise<StageResult>
}

type ApprovedPlanArgs = [id: string, request: ChangeRequest, plan: string, approvals: readonly Approval[]]

/** An event in the life of a change request, used to notify the team. An event may be emitted more than once. */
export type ChangeEvent = {
  readonly id: string
  readonly request: ChangeRequest
  readonly plan: string | undefined
  readonly said: string
} & (
  | {
      readonly kind: 'waits'
      /** Number of earlier plans that were made for this change request. */
      readonly round: number
      readonly digest: string
      /** People who approved an earlier plan of this change request, and whose approval therefore no longer counts. */
      readonly voided: readonly string[]
    }
  | { readonly kind: 'ended'; readonly code: number; readonly isDropped: boolean }
)

const APPROVAL_TIMEOUT_SECONDS = 30 * 86_400
/** Maximum number of plans for one change request. A new plan is needed whenever the cluster changes before `apply`. */
const MAX_REPLANS = 20

/**
 * Creates the workflow that plans a change request, waits for approvals and applies the plan. Take care when adding a
 * step: the workflow engine (DBOS) stores each step's result by step number. Workflows already in progress would read the
 * wrong results.
 */
export function createChangeWorkflow(
  { DBOS }: Dbos,
  stages: ChangeStages,
  report: (event: ChangeEvent) => Promise<void>,
): (request: ChangeRequest) => Promise<StageResult> {
  return async request => {
    const id = DBOS.workflowID ?? ''
    let approvals: readonly Approval[] = []
    const end = async (
      { code, said: output }: StageResult,
      plan?: string,
      isDropped = false,
    ): Promise<StageResult> => {
      if (plan !== undefined || code !== exits.ok)
        await report({ kind: 'ended', id, request, plan, code, said: output, isDropped })
      return { code, said: output }
    }
    for (let round = 0; round < MAX_REPLANS; round++) {
      const planned = await DBOS.runStep(() => stages.plan(id, request, round), { name: workflowNames.plan })
      const { plan, digest = '' } = planned
      if (plan === undefined) return end(planned)
      const voided = approvals.filter(approval => approval.digest !== digest).map(({ by }) => by)
      const countApprovals = async (): Promise<StageResult | null> => {
        const missing = await stages.missing(id, request, plan, approvals)
        if (missing?.code === exits.unanswered)
          await report({ kind: 'waits', id, request, plan, said: missing.said, round, digest, voided })
        return missing
      }
      for (;;) {
        const missing = await DBOS.runStep(countApprovals, { name: workflowNames.approvals })
        if (missing === null) break
        if (missing.code !== exits.unanswered) return end(missing, plan)
        const message = await DBOS.recv<ChangeMessage>(workflowNames.heard, {
          timeoutSeconds: APPROVAL_TIMEOUT_SECONDS,
        })
        if (message?.kind !== 'approval') {
          const output =
            message === null
              ? `nobody answered for 30 days\n${missing.said}`
              : `withdrawn by ${message.by}; nothing was changed\n`
          return end({ code: exits.unanswered, said: output }, plan, true)
        }
        approvals = [...approvals.filter(({ by }) => by !== message.by), message]
      }
      const applied = await DBOS.runStep(() => stages.apply(id, request, plan, approvals), {
        name: workflowNames.apply,
      })
      if (applied.code !== exits.stale) return end(applied, plan)
    }
    return end({ code: exits.stale, said: `the cluster changed again after each of ${MAX_REPLANS} plans\n` })
  }
}

/**
 * True if the run of a change request has paused to wait for a person's answer. The exit code is not enough to tell, because a
 * missing secret or approval has the same code.
 */
export function hasOpenQuestion({ code, said }: StageResult): boolean {
  return code === exits.unanswered && /^waiting: /m.test(said)
}
