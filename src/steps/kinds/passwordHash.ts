import { comparisonShellCheck } from './shellChecks.ts'
import { hash } from 'node:crypto'
import { embedScript } from '../../embed/script.ts'
import { exit } from '../../os/exit.ts'
import {
  parseComparisonScriptOutput,
  parseScriptCall,
  simulateComparison,
  type InstantSimulator,
} from '../../os/scriptCall.ts'
import { getProperty, requireStringArg } from '../../os/text.ts'
import type { Fact } from '../../plan/fact.ts'
import type { Check, Json, Op, Value } from '../../plan/step.ts'
import { StepError, type KeyPath } from '../errors.ts'
import { getMutableSimulatedHostState, readSimulatedHostState } from './simulatedState.ts'

const CHECK_SCRIPT_NAME = 'runbook-step-password'
const SET_SCRIPT_NAME = 'runbook-step-password-set'

const CHECK_SCRIPT = embedScript('steps/kinds/passwordHash.sh')

const SET_SCRIPT = `read -r hash || [ -n "$hash" ] || exit 3
case $hash in
*:*) ;;
\\$*\\$* | '!'* | '*') printf '%s:%s\\n' "$1" "$hash" | chpasswd -e; exit ;;
esac
echo "the password of $1 was not changed: supply a hash, as printed by 'openssl passwd -6'" >&2
exit 1`

/** Reports whether a user has the given password hash. Requires root. */
export const passwordFact: Fact<'same' | 'other'> = {
  name: 'step.password',
  about:
    "Whether the password of the user args {name} has the hash args {hash}: 'same' or 'other'; null if there is no such user.",
  scope: 'host',
  probe: args => ({
    argv: ['sh', '-c', CHECK_SCRIPT, CHECK_SCRIPT_NAME, requireStringArg(args, 'name')],
    stdin: (getProperty(args, 'hash') ?? '') as unknown as Value,
  }),
  parse: parseComparisonScriptOutput,
  shellCheck: comparisonShellCheck,
}

export function draftPasswordHash(
  host: string,
  name: string,
  value: Value,
  keyPath: KeyPath,
): { readonly check: Check; readonly op: Op } {
  const isReference = typeof value === 'string' && /^(env:[A-Za-z_]\w*|(file|age|cmd|prompt):.+)$/.test(value)
  const hash = isReference ? { secret: value } : value
  if (typeof hash !== 'object' || !('secret' in hash || 'fact' in hash))
    throw new StepError(
      'RB0906',
      keyPath,
      'a password hash is a secret, and must not be written in the playbook',
      "refer to where the hash is stored, as in 'env:ANN_PASSWORD_HASH' or 'age:ann.age'",
    )
  return {
    check: { fact: passwordFact.name, host, args: { name, hash: hash as unknown as Json }, is: 'same' },
    op: { exec: { argv: ['sh', '-c', SET_SCRIPT, SET_SCRIPT_NAME, name], stdin: hash }, timeoutSeconds: 30 },
  }
}

/** Simulates passwords by storing a digest of each hash. */
export const simulatePasswords: InstantSimulator = (line, host, simulation) => {
  const script = parseScriptCall(line)
  if (script?.name !== CHECK_SCRIPT_NAME && script?.name !== SET_SCRIPT_NAME) return undefined
  const [name = ''] = script.args
  const user = readSimulatedHostState(simulation, host).users[name]
  const digest = hash('sha256', line.stdin ?? '')
  if (script.name === CHECK_SCRIPT_NAME) return simulateComparison(user && (user.password ?? ''), digest)
  if (user === undefined) return exit(1, '', `chpasswd: (user ${name}) pam_chauthtok() failed\n`)
  const users = getMutableSimulatedHostState(simulation, host).users
  users[name] = { ...user, password: digest }
  return exit(0)
}
