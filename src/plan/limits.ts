/** Size and time limits. The size limits are far above what real playbooks need, but too low to exhaust the memory. */

/** Maximum number of user-written steps in a playbook. A step counts once for each host and loop item. */
export const MAX_STEPS = 200_000
/** Each included file (`uses`) counts as this many steps towards `MAX_STEPS`, because it takes as long to process. */
export const STEPS_PER_INCLUDE = 20
/** Size of the result of one expression, or of one text with expressions. */
export const MAX_VALUE_MB = 32
/** Maximum total size of the commands, checks and file contents in a playbook's user-written steps. */
export const MAX_STEPS_MB = 400
/** Number of list items that one expression may make or go through. */
export const MAX_EXPRESSION_ITEMS = 5_000_000

/** A backup or restore times out after this long without progress. While data is flowing, there is no time limit. */
export const STALL_SECONDS = 12 * 3600

/** Warn 30 days before an expiry, which leaves enough time to get a new certificate signed or to buy a licence. */
const EXPIRY_WARNING_MS = 30 * 86_400_000

/** The times in ISO format between which a certificate or a licence is valid. The start is not always known. */
export type Validity = {
  readonly starts?: string
  readonly expires: string
}

/**
 * True if a certificate or licence expires soon, which normally means within 30 days. For a short-lived certificate, "soon" is
 * the last third of its lifetime, so that a new certificate causes no warning.
 */
export function isEndingSoon({ starts, expires }: Validity, nowMs: number): boolean {
  const endMs = Date.parse(expires)
  const lifetimeMs = starts === undefined ? Infinity : Math.max(0, endMs - Date.parse(starts))
  return endMs - nowMs < Math.min(lifetimeMs / 3, EXPIRY_WARNING_MS)
}
