/** Limits of plans. Those on what a playbook expands to are far above real use, and below the point where memory runs out. */

/** Number of a playbook's custom steps, counted once for each host and loop item. */
export const MAX_STEPS = 200_000
/** Including a file (`uses`) costs as much time as this number of steps, and counts as such. */
export const STEPS_PER_INCLUDE = 20
/** Size of the result of one expression, or of one text with expressions. */
export const MAX_VALUE_MB = 32
/** Size of all commands, checks and file contents of a playbook's custom steps. */
export const MAX_STEPS_MB = 400
/** Number of list items that one expression may make or go through. */
export const MAX_EXPRESSION_ITEMS = 5_000_000

/** Time for which the work of a backup or restore may stand still. It may take any time while it moves data. */
export const STALL_SECONDS = 12 * 3600

/** Thirty days leave enough time to get a new certificate signed or to buy a licence. */
const EXPIRY_WARNING_MS = 30 * 86_400_000

/** The times in ISO format between which a certificate or a licence is valid. The start is not always known. */
export type Validity = {
  readonly starts?: string
  readonly expires: string
}

/** True in the last third of a lifetime, but at most in its last 30 days. So a short-lived certificate is fine while it is new. */
export function isEndingSoon({ starts, expires }: Validity, nowMs: number): boolean {
  const endMs = Date.parse(expires)
  const lifetimeMs = starts === undefined ? Infinity : Math.max(0, endMs - Date.parse(starts))
  return endMs - nowMs < Math.min(lifetimeMs / 3, EXPIRY_WARNING_MS)
}
