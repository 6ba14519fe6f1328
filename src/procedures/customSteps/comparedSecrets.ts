import { createFinding, type Finding } from '../../findings/finding.ts'
import type { Topology } from '../../playbook/topology.ts'
import { listGroupEntries, listStepEntries } from '../../steps/entries.ts'
import { abbreviateSource } from '../../steps/language/data.ts'
import { watchSecretComparisons } from '../../steps/language/secretComparisons.ts'
import type { Expansion } from './expansion.ts'

/** Adds a warning for each expression or template that compares a secret while the steps are expanded. */
export function withWarningsOfComparedSecrets({ steps = [] }: Topology, expand: () => Expansion): Expansion {
  const { result: expansion, sources } = watchSecretComparisons(expand)
  const warn = (source: string): Finding => {
    const escaped = JSON.stringify(source.trim()).slice(1, -1)
    const entries = [...listStepEntries(steps), ...listGroupEntries(steps)]
    const { path = ['vars'] } = entries.find(({ spec }) => JSON.stringify(spec).includes(escaped)) ?? {}
    const message = `'${abbreviateSource(source)}' compares a secret, which is not read for that and always counts as different`
    const help = "if its real value matters, pass it in 'env' to a command that compares it"
    return createFinding('RB0967', path, message, help)
  }
  return { ...expansion, findings: [...expansion.findings, ...sources.map(warn)] }
}
