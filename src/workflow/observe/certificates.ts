import { downgradeAcceptedFindings } from '../../compile/accept.ts'
import type { Finding } from '../../findings/finding.ts'
import { toUtf8 } from '../../plan/encoding.ts'
import { createLocalFileReader } from '../../playbook/read.ts'
import type { Topology } from '../../playbook/topology.ts'
import { checkCertificates } from '../../products/customCertificates.ts'

export const CERTIFICATE_SECTIONS = ['ucp', 'dtr', 'registry'] as const

/** Checks the playbook's TLS certificates without contacting hosts. Reads no secrets except private key files. */
export function checkCustomCertificates(
  topology: Topology,
  folder: string,
  lookUpSecret: (reference: string) => string | undefined = () => undefined,
): readonly Finding[] {
  if (CERTIFICATE_SECTIONS.every(section => topology[section]?.certificates === undefined)) return []
  const readLocalFile = createLocalFileReader(folder)
  const file = (name: string): string | undefined => {
    const content = readLocalFile(name)
    const isErrorMessage = typeof content === 'string'
    return isErrorMessage ? undefined : toUtf8(content).toString('latin1')
  }
  const secret = (reference: string): string | undefined =>
    lookUpSecret(reference) ??
    (reference.startsWith('file:') ? file(reference.slice('file:'.length)) : undefined)
  return downgradeAcceptedFindings(topology, checkCertificates(topology, { file, secret }, Date.now()))
}
