/**
 * When a plan replaces a file on a host, it does not show the old lines. The plan stores a keyed digest ("seal") of the old file
 * instead, so that an approval of the plan becomes invalid if those lines change.
 */
import { embedScript } from '../embed/script.ts'
import { createScriptProbe } from './scriptCall.ts'
import { getProperty, objectOrEmpty, requireStringArg } from './text.ts'
import { checkHolds } from '../plan/check.ts'
import { type Fact, factKey, factQuery, type Facts, isFact } from '../plan/fact.ts'
import type { Check, FactRef, Json, Step } from '../plan/step.ts'

export const sealFact: Fact<{ readonly seal: string }> = {
  name: 'os.seal',
  about:
    'A keyed hash of the file at args {path}: null, or {seal}. The key stays on the host. The hash detects edits made after planning, even in lines that the plan does not show.',
  scope: 'host',
  probe: createScriptProbe(embedScript('os/fileSeal.sh'), 'runbook-os-seal', ['path']),
  parse({ code, stdout }) {
    if (code !== 0) return undefined
    if (stdout.trim() === 'none') return null
    const [seal] = /^[0-9a-f]{64}\b/.exec(stdout) ?? []
    return seal === undefined ? undefined : { seal }
  },
}

/** Returns a query for the keyed digest ("seal") of each existing file that the steps will change. */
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

/**
 * Blanks a file's checksum before it is stored in a saved plan, because a password in the file could be brute-forced from it. A
 * checksum that one of the plan's checks expects is kept, since the plan contains it anyway.
 */
export function concealChecksum(answer: Json, expected: readonly Json[]): Json {
  const isExpected = expected.some(is => getProperty(is, 'sha256') === getProperty(answer, 'sha256'))
  return isExpected ? answer : { ...objectOrEmpty(answer), sha256: '' }
}
