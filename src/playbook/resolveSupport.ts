import { getOwn } from '../plan/collections.ts'
import { suggestName } from '../plan/nearest.ts'
import type { ReportFinding } from './problem.ts'
import type { SupportOverride, SupportedProduct } from './topology.ts'

/** Maps product names to playbook sections. Includes the newer Mirantis names: MKE for UCP, MSR for DTR. */
const products: { readonly [name: string]: SupportedProduct } = {
  ucp: 'ucp',
  mke: 'ucp',
  dtr: 'dtr',
  msr: 'dtr',
  docker: 'docker',
  mcr: 'docker',
}

/** Parses end-of-support entries such as 'MSR 2.9: 2027-03-24'. Names are case-insensitive and '2.9.x' means 2.9. */
export function resolveSupport(
  dates: { readonly [line: string]: string },
  report: ReportFinding,
): readonly SupportOverride[] {
  return Object.entries(dates).flatMap(([key, ends]) => {
    const path = ['support', key]
    const [, name = '', line] = /^([a-z]+) +(\d+(?:\.\d+)?)(?:\.x)?$/i.exec(key.trim()) ?? []
    const product = getOwn(products, name.toLowerCase())
    if (product === undefined || line === undefined) {
      const productNames = Object.keys(products).map(productName => productName.toUpperCase())
      const help =
        line === undefined
          ? "write the product and its release series, as in 'MSR 2.9'"
          : suggestName(name.toUpperCase(), productNames, 'products')
      report('RB0125', path, `'${key}' is not a product's release series`, help)
      return []
    }
    // Detect impossible dates such as February 30, which JavaScript rolls over into the next month.
    const ms = Date.parse(`${ends}T00:00:00Z`)
    if (!Number.isNaN(ms) && !new Date(ms).toISOString().startsWith(ends))
      report('RB0125', path, `${ends} is not a valid date`, "write it as in '2027-03-24'")
    return [{ product, line, ends }]
  })
}
