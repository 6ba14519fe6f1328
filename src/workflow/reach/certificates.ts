import { certificateFindings } from '../../catalog/ownCertificates.ts'
import { toUtf8 } from '../../plan/encoding.ts'
import type { Finding } from '../../plan/finding.ts'
import { preview } from '../../plan/preview.ts'
import { localReader } from '../../playbook/read.ts'
import type { Topology } from '../../playbook/topology.ts'
import { secretsIn } from './secrets.ts'
import type { Survey } from './survey.ts'

/** Those that may have a certificate of one's own. */
const sections = ['ucp', 'dtr', 'registry'] as const

/**
 * What is wrong with the certificates that a playbook brings, by its files alone: of the secrets only keys in files are read, and compared.
 * @param folder the playbook's
 * @param known secrets that were read already
 */
export function ownCertificates(
  topology: Topology,
  folder: string,
  known: (reference: string) => string | undefined = () => undefined,
): readonly Finding[] {
  if (sections.every(section => topology[section]?.certificates === undefined)) return []
  const read = localReader(folder)
  const file = (name: string): string | undefined => {
    const content = read(name)
    return typeof content === 'string' ? undefined : toUtf8(content).toString('latin1')
  }
  const secret = (reference: string): string | undefined =>
    known(reference) ?? (reference.startsWith('file:') ? file(reference.slice('file:'.length)) : undefined)
  return certificateFindings(topology, { file, secret }, Date.now())
}

/**
 * The same about a plan. Where no step installs the certificate it is only a warning: nobody is kept from repairing a cluster by what has been
 * in force there all along.
 */
export function withCertificates<S extends Pick<Survey, 'plan' | 'facts' | 'findings'>>(
  seen: S,
  { topology, folder }: { readonly topology: Topology; readonly folder: string },
  secret?: (reference: string) => string,
): S {
  const read = new Set(secret === undefined ? [] : secretsIn(seen.plan.steps))
  const found = ownCertificates(topology, folder, reference =>
    read.has(reference) ? secret?.(reference) : undefined,
  )
  if (found.length === 0) return seen
  const outlooks = preview(seen.plan, seen.facts)
  const moving = JSON.stringify(seen.plan.steps.filter((_, i) => outlooks[i]?.will !== 'hold'))
  const judged = found.map(finding => {
    const section = sections.find(one => one === finding.path[0])
    const spec = section && topology[section]?.certificates
    const isNew = spec !== undefined && moving.includes(spec.cert.sha256)
    return finding.severity === 'error' && !isNew ? { ...finding, severity: 'warning' as const } : finding
  })
  return { ...seen, findings: [...seen.findings, ...judged] }
}
