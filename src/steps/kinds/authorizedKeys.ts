import { exit } from '../../os/exit.ts'
import {
  scriptCommand,
  scriptOp,
  parseComparisonScriptOutput,
  parseScriptCall,
  type CommandSimulator,
} from '../../os/scriptCall.ts'
import { requireStringArg } from '../../os/text.ts'
import type { Fact } from '../../plan/fact.ts'
import type { Check, Op } from '../../plan/step.ts'
import { invalidValue, type KeyPath } from '../errors.ts'
import { readSimulatedHostState } from './simulatedState.ts'

const KEYS_SCRIPT_NAME = 'runbook-step-keys'

/**
 * Shell script that checks (`look`) or updates (`set`) a user's authorized_keys. An added key replaces older lines with that key.
 * It accesses the file as the user, not as root. Otherwise the user could plant a symlink and make root write to any file.
 * The awk program in the script exits with 10 if nothing changes.
 */
const KEYS_SCRIPT = `how=$1 name=$2 keys=$3
user=$(getent passwd "$name")
case $? in 0) ;; 2) echo none; [ "$how" = look ]; exit ;; *) exit 3 ;; esac
home=\${user%:*}
home=\${home##*:}
as() { if [ "$(id -un)" = "$name" ]; then "$@"; else runuser -u "$name" -- "$@"; fi; }
now=$(LC_ALL=C as cat -- "$home/.ssh/authorized_keys" 2>&1) || case $now in
*'No such file or directory'*) now= ;;
*) echo "$now" >&2; exit 3 ;;
esac
new=$(printf '%s' "$now" | keys=$keys awk '
function key(words) { return match(words, /AAAA[A-Za-z0-9+\\/=]+/) ? substr(words, RSTART, RLENGTH) : "" }
BEGIN { same = 1; count = split(ENVIRON["keys"], wanted, "\\n"); for (i = 1; i <= count; i++) line[key(wanted[i])] = wanted[i] }
{
  is = key($0)
  if (!(is in line)) { print; next }
  if (is in seen || $0 != line[is]) same = 0
  if (!(is in seen)) print line[is]
  seen[is] = 1
}
END {
  for (i = 1; i <= count; i++) { is = key(wanted[i]); if (!(is in seen)) { print line[is]; same = 0; seen[is] = 1 } }
  exit same ? 10 : 0
}')
case $how$? in
look0) echo other ;;
look10) echo same ;;
set0 | set10)
  printf '%s\\n' "$new" | as sh -c 'umask 077 && mkdir -p "$1" && cat >"$1/.runbook-keys" && mv -f "$1/.runbook-keys" "$1/authorized_keys"' sh "$home/.ssh" ;;
*) exit 3 ;;
esac`

export const keysFact: Fact<'same' | 'other'> = {
  name: 'step.keys',
  about:
    "Whether the lines args {keys} stand in ~/.ssh/authorized_keys of the user args {name}: 'same' or 'other'; null if there is no such user.",
  scope: 'host',
  probe: args =>
    scriptCommand(KEYS_SCRIPT, KEYS_SCRIPT_NAME, [
      'look',
      requireStringArg(args, 'name'),
      requireStringArg(args, 'keys'),
    ]),
  parse: parseComparisonScriptOutput,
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
        "one line, as in the file .pub: 'ssh-ed25519 AAAA… ann'",
      )
  const keys = trimmed.join('\n')
  return {
    check: { fact: keysFact.name, host, args: { name, keys }, is: 'same' },
    op: scriptOp(KEYS_SCRIPT, KEYS_SCRIPT_NAME, ['set', name, keys], 30),
  }
}

export const simulateAuthorizedKeys: CommandSimulator = (line, host, simulation) => {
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
