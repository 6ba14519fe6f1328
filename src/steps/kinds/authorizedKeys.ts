import { comparisonShellCheck } from './shellChecks.ts'
import { embedScript } from '../../embed/script.ts'
import { exit } from '../../os/exit.ts'
import {
  scriptCommand,
  scriptOp,
  parseComparisonScriptOutput,
  parseScriptCall,
  type InstantSimulator,
} from '../../os/scriptCall.ts'
import { requireStringArg } from '../../os/text.ts'
import type { Fact } from '../../plan/fact.ts'
import type { Check, Op } from '../../plan/step.ts'
import { invalidValue, type KeyPath } from '../errors.ts'
import { readSimulatedHostState } from './simulatedState.ts'

const KEYS_SCRIPT_NAME = 'runbook-step-keys'

const KEYS_SCRIPT = embedScript('steps/kinds/authorizedKeys.sh')

export const keysFact: Fact<'same' | 'other'> = {
  name: 'step.keys',
  about:
    "Whether the lines args {keys} are in ~/.ssh/authorized_keys of the user args {name}: 'same' or 'other'; null if there is no such user.",
  scope: 'host',
  probe: args =>
    scriptCommand(KEYS_SCRIPT, KEYS_SCRIPT_NAME, [
      'look',
      requireStringArg(args, 'name'),
      requireStringArg(args, 'keys'),
    ]),
  parse: parseComparisonScriptOutput,
  shellCheck: comparisonShellCheck,
}

export function draftAuthorizedKeys(
  host: string,
  name: string,
  lines: readonly string[],
  keyPath: KeyPath,
): { readonly check: Check; readonly op: Op } {
  const trimmed = lines.map(entry => entry.trim())
  for (const [i, entry] of trimmed.entries())
    if (!/^(\S.* )?[a-z][a-z0-9@.-]+ AAAA[A-Za-z0-9+/=]+( [^\r\n]*)?$/.test(entry))
      throw invalidValue(
        [...keyPath, i],
        'this line is not an SSH public key',
        "write one line, as in the .pub file: 'ssh-ed25519 AAAA… ann'",
      )
  const keys = trimmed.join('\n')
  return {
    check: { fact: keysFact.name, host, args: { name, keys }, is: 'same' },
    op: scriptOp(KEYS_SCRIPT, KEYS_SCRIPT_NAME, ['set', name, keys], 30),
  }
}

export const simulateAuthorizedKeys: InstantSimulator = (line, host, simulation) => {
  const script = parseScriptCall(line)
  if (script?.name !== KEYS_SCRIPT_NAME) return undefined
  const [operation, name = '', keys = ''] = script.args
  const user = readSimulatedHostState(simulation, host).users[name]
  if (user === undefined) return exit(0, 'none\n')
  const files = simulation.hosts[host]?.files ?? {}
  const path = `${user.home}/.ssh/authorized_keys`
  const lines = (files[path]?.content ?? '').split('\n').filter(entry => entry !== '')
  const keyOf = (entry: string): string => /AAAA\S+/.exec(entry)?.[0] ?? ''
  const wanted = keys.split('\n')
  if (operation === 'look')
    return exit(0, wanted.every(entry => lines.includes(entry)) ? 'same\n' : 'other\n')
  const others = lines.filter(entry => !wanted.some(other => keyOf(other) === keyOf(entry)))
  files[path] = { content: [...others, ...wanted].map(entry => `${entry}\n`).join(''), mode: '0600' }
  return exit(0)
}
