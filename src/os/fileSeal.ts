/** A plan hides the lines of a host's file that it replaces. The file's seal is among its facts, so that an approval covers them too. */
import { embedScript } from '../embed/script.ts'
import { createScriptProbe } from './scriptCall.ts'
import { getProperty, objectOrEmpty, requireStringArg } from './text.ts'
import { checkHolds } from '../plan/check.ts'
import { type Fact, factKey, factQuery, type Facts, isFact } from '../plan/fact.ts'
import type { Check, FactRef, Json, Step } from '../plan/step.ts'

export const sealFact: Fact<{ readonly seal: string }> = {
  name: 'os.seal',
  about:
    'A digest of the file at args {path}, with a key that stays on the host: null, or {seal}. It makes a plan stale if lines change that the plan does not show.',
  scope: 'host',
  probe: createScriptProbe(embedScript('os/fileSeal.sh'), 'runbook-os-seal', ['path']),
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
    .filter(isAboutText)
    .filter(check => wouldReplaceText(check, facts))
    .map(({ fact, host, args }) => {
      const path = isFact(fact, 'step.mount') ? '/etc/fstab' : requireStringArg(args, 'path')
      return factQuery(sealFact, host, { path })
    })
}

function isAboutText({ fact, is }: Check): boolean {
  if (isFact(fact, 'os.file')) return getProperty(is, 'sha256') !== undefined
  return isFact(fact, 'step.file', 'step.same', 'step.line', 'step.mount')
}

function wouldReplaceText(check: Check, facts: Facts): boolean {
  const answer = facts.get(factKey(check))
  const oldText = isFact(check.fact, 'step.mount') ? getProperty(answer, 'boot') : answer
  return oldText !== undefined && oldText !== null && !checkHolds(check, facts)
}

/** A file's checksum stays in a saved plan only if the plan itself has it. From any other, a password in the file could be guessed. */
export function concealChecksum(answer: Json, expected: readonly Json[]): Json {
  const isExpected = expected.some(is => getProperty(is, 'sha256') === getProperty(answer, 'sha256'))
  return isExpected ? answer : { ...objectOrEmpty(answer), sha256: '' }
}
