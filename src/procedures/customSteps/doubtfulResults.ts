import { createFinding, type Finding } from '../../findings/finding.ts'
import type { Topology } from '../../playbook/topology.ts'
import { listGroupEntries, listStepEntries } from '../../steps/entries.ts'
import { abbreviateSource } from '../../steps/language/data.ts'
import { type Doubt, watchDoubts } from '../../steps/language/doubts.ts'
import type { Expansion } from './expansion.ts'

const WORDINGS = {
  comparedSecret: {
    code: 'RB0967',
    problem: 'compares a secret during planning, when secrets are not read',
    help: "compare the secret in a step's `when` or in an `assert`, or pass it to a command in `env`",
  },
  wordAsBoolean: {
    code: 'RB0115',
    problem: 'uses a word such as no or off as a truth value, but it is a string',
    help: 'set the value to true or false, or compare it as a string, for example with == "no"',
  },
} as const

/**
 * Calls `expand`, and adds an error for each expression or template that probably does not do what the user meant, such as an
 * expression that uses the string "no" as a boolean.
 */
export function withErrorsOfDoubtfulResults({ steps = [] }: Topology, expand: () => Expansion): Expansion {
  const { result: expansion, doubts } = watchDoubts(expand)
  const report = ({ about, source }: Doubt): Finding => {
    const escaped = JSON.stringify(source.trim()).slice(1, -1)
    const entries = [...listStepEntries(steps), ...listGroupEntries(steps)]
    const { path = ['vars'] } = entries.find(({ spec }) => JSON.stringify(spec).includes(escaped)) ?? {}
    const { code, problem, help } = WORDINGS[about]
    return createFinding(code, path, `'${abbreviateSource(source)}' ${problem}`, help)
  }
  return { ...expansion, findings: [...expansion.findings, ...doubts.map(report)] }
}
