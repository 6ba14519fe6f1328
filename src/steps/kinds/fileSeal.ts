/** A plan hides the lines of a host's file that it replaces. The file's seal is among its facts, so that an approval covers them too. */
import { embedScript } from '../../embed/script.ts'
import { exit } from '../../os/exit.ts'
import { createScriptProbe, type InstantSimulator, parseScriptCall } from '../../os/scriptCall.ts'
import { getProperty, requireStringArg } from '../../os/text.ts'
import { sha256Hex } from '../../plan/canonical.ts'
import { checkHolds } from '../../plan/check.ts'
import { type Fact, factKey, factQuery, type Facts, isFact } from '../../plan/fact.ts'
import type { Check, FactRef, Step } from '../../plan/step.ts'

const SCRIPT_NAME = 'runbook-step-seal'

export const sealFact: Fact<{ readonly seal: string }> = {
  name: 'step.seal',
  about:
    'A digest of the file at args {path}, with a key that stays on the host: null, or {seal}. It makes a plan stale if lines change that the plan does not show.',
  scope: 'host',
  probe: createScriptProbe(embedScript('steps/kinds/fileSeal.sh'), SCRIPT_NAME, ['path']),
  parse({ code, stdout }) {
    if (code !== 0) return undefined
    if (stdout.trim() === 'none') return null
    const [seal] = /^[0-9a-f]{64}\b/.exec(stdout) ?? []
    return seal === undefined ? undefined : { seal }
  },
}

/** Asks for the seals of the existing files that the steps will change. */
export function listSealQueries(steps: readonly Step[], facts: Facts): readonly FactRef[] {
  return steps
    .flatMap(({ goal }) => goal)
    .filter(check => isFact(check.fact, 'step.file', 'step.same', 'step.line', 'step.mount'))
    .filter(check => wouldReplaceText(check, facts))
    .map(({ fact, host, args }) => {
      const path = isFact(fact, 'step.mount') ? '/etc/fstab' : requireStringArg(args, 'path')
      return factQuery(sealFact, host, { path })
    })
}

function wouldReplaceText(check: Check, facts: Facts): boolean {
  const answer = facts.get(factKey(check))
  const oldText = isFact(check.fact, 'step.mount') ? getProperty(answer, 'boot') : answer
  return oldText !== undefined && oldText !== null && !checkHolds(check, facts)
}

export const simulateSeal: InstantSimulator = (line, host, simulation) => {
  const script = parseScriptCall(line)
  if (script?.name !== SCRIPT_NAME) return undefined
  const file = simulation.hosts[host]?.files[script.args[0] ?? '']
  return exit(0, file === undefined ? 'none\n' : `${sha256Hex(`seal ${file.content}`)}  -\n`)
}
