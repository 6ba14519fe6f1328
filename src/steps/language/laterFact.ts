import { getProperty, requireStringArg } from '../../os/text.ts'
import type { Fact } from '../../plan/fact.ts'
import type { Json } from '../../plan/step.ts'
import { LATER_FACT } from './data.ts'
import { parseWithLargeIntegers } from './largeIntegers.ts'
import { playbookFact } from './playbookFacts.ts'

/** Runs the command of a `facts:` entry that has `after`. It runs during apply, just before its value is used. */
export const laterFact: Fact = {
  name: LATER_FACT,
  subject: (_, host) => `the output of a 'facts' command on ${host}`,
  about:
    'The output of a command under `facts` that has `after`, args {name, argv, format, default?}: {facts: {NAME: value}, json}, the value as JSON.',
  scope: 'cluster',
  picks: { json: 'cat' },
  probe: args => playbookFact.probe(args),
  parse(result, args, masked) {
    const answer = playbookFact.parse(result, args, masked) ?? undefined
    if (answer === undefined) return undefined
    const hasCommandFailed = 'exit' in answer && answer.exit !== 0
    const fallback = hasCommandFailed ? getProperty(args, 'default') : undefined
    const value = 'value' in answer ? answer.value : fallback
    if (value === undefined) return undefined
    const isJsonOutput = 'value' in answer && getProperty(args, 'format') === 'json'
    const json = isJsonOutput ? result.stdout : JSON.stringify(value)
    // Large integers become strings in `facts`, which is only used in text. They stay numbers in `json`, which expressions read.
    return {
      facts: { [requireStringArg(args, 'name')]: parseWithLargeIntegers(json, String) as Json },
      json: JSON.stringify(parseWithLargeIntegers(json, JSON.rawJSON)),
    }
  },
}
