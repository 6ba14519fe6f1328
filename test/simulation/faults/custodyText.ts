import { decodeJournalCopy } from '../../../src/run/replicate.ts'
import type { SimulatedHost } from '../../../src/simulator/simulation.ts'

/** All that runs leave on a pretended host beside their work, as text: what is pressed there is opened. */
export function custodyText({ custody }: Pick<SimulatedHost, 'custody'>): string {
  const kept = Object.values(custody?.kept ?? {}).map(file => decodeJournalCopy(Buffer.from(file)).toString())
  return [JSON.stringify(custody ?? {}), ...kept].join('\n')
}
