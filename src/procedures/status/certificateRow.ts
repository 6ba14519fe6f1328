import type { StatusRow } from '../../compile/product.ts'
import type { Validity } from '../../plan/limits.ts'
import type { HostName } from '../../plan/step.ts'

/** Builds the row of a served certificate. Whether it is ending is judged later, by the clock. */
export function buildCertificateRow(item: string, host: HostName, { starts, expires }: Validity): StatusRow {
  const detail = `ends ${expires.slice(0, 10)}`
  return { item, host, state: 'ok', detail, endsAt: expires, ...(starts && { startsAt: starts }) }
}
