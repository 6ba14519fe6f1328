import { exit } from '../../os/exit.ts'
import { type InstantSimulator, parseScriptCall, scriptCommand } from '../../os/scriptCall.ts'
import { getProperty, objectOrEmpty, requireStringArg } from '../../os/text.ts'
import { type Fact, factQuery, lookUpAnswer } from '../../plan/fact.ts'
import type { UserSpec } from '../../playbook/steps.ts'
import type { Caveat, ForecastContext } from './caveat.ts'

const LOGIN_SCRIPT_NAME = 'runbook-step-login'

/** Prints the sshd settings that can block a login. Falls back on the config files, because `sshd -T` fails without host keys. */
const LOGIN_SCRIPT = `[ -r /etc/ssh/sshd_config ] || exit
settings=$({ sshd -T || cat /etc/ssh/sshd_config.d/*.conf /etc/ssh/sshd_config; } 2>/dev/null | grep -iE '^(usepam|allowusers|allowgroups) ')
echo "$settings"
echo "$settings" | grep -qi '^usepam  *yes' || awk -F: '$2 ~ /^!/ { print "locked", $1 }' /etc/shadow`

type LoginRules = {
  readonly pam: boolean
  readonly locked: readonly string[]
  readonly allowUsers: readonly string[]
  readonly allowGroups: readonly string[]
}

export const loginFact: Fact<LoginRules> = {
  name: 'step.login',
  about:
    'Which users sshd allows to log in: {pam, locked, allowUsers, allowGroups}. locked: the accounts that it refuses without PAM. Used only for warnings and errors.',
  scope: 'host',
  volatile: true,
  probe: () => scriptCommand(LOGIN_SCRIPT, LOGIN_SCRIPT_NAME, []),
  parse({ code, stdout }) {
    if (code !== 0) return undefined
    const lines = stdout.split('\n').map(line => line.trim().split(/\s+/))
    const listValues = (key: string): readonly string[] =>
      lines.flatMap(([name = '', ...values]) => (name.toLowerCase() === key ? values : []))
    return {
      pam: listValues('usepam').includes('yes'),
      locked: listValues('locked'),
      allowUsers: listValues('allowusers'),
      allowGroups: listValues('allowgroups'),
    }
  },
}

export const simulateLoginRules: InstantSimulator = line =>
  parseScriptCall(line)?.name === LOGIN_SCRIPT_NAME ? exit(0, 'usepam yes\n') : undefined

/**
 * True if sshd's `AllowUsers` or `AllowGroups` list might allow any of the names. An entry with a wildcard is assumed to match,
 * and the host part of `USER@HOST` is ignored.
 */
function mayAllow(list: readonly string[], names: readonly string[]): boolean {
  const entries = list.map(entry => entry.replace(/@.*/, ''))
  return entries.length === 0 || entries.some(entry => /[*?]/.test(entry) || names.includes(entry))
}

/**
 * Warns if a step gives SSH keys to a user whom sshd's configuration would not let in. We skip the warning if the plan also
 * changes sshd's configuration, because that change may fix the problem.
 */
export function warnIfSshdWillRefuseUser(spec: UserSpec, context: ForecastContext): readonly Caveat[] {
  const { step, facts, listPendingSteps } = context
  const rules = lookUpAnswer(factQuery(loginFact, step.host), facts)
  const [check, account] = step.goal
  if (!rules || !check || spec.authorizedKeys === undefined || spec.state === 'absent') return []
  const name = requireStringArg(check.args, 'name')
  const user = lookUpAnswer(check, facts)
  const groups = [check.is, user].flatMap(one => Object.keys(objectOrEmpty(getProperty(one, 'groups'))))
  const primaryGroup = getProperty(account?.is, 'group')
  const refusals = [
    !rules.pam &&
      spec.password === undefined &&
      (user === null || rules.locked.includes(name)) && {
        why: "an account without a password is locked, and sshd has 'UsePAM no'",
        help: `set 'UsePAM yes', or unlock the account without giving it a password: usermod -p '*' ${name}`,
      },
    !mayAllow(rules.allowUsers, [name]) && {
      why: "the user is not in sshd's AllowUsers",
      help: 'add the user in /etc/ssh/sshd_config',
    },
    !mayAllow(rules.allowGroups, [typeof primaryGroup === 'string' ? primaryGroup : name, ...groups]) && {
      why: "none of the user's groups is in sshd's AllowGroups",
      help: `add an allowed group to 'groups': ${rules.allowGroups.join(', ')}`,
    },
  ].filter(refusal => refusal !== false)
  const changesSshd = (): boolean =>
    listPendingSteps().some(({ goal }) => JSON.stringify(goal).includes('"/etc/ssh/sshd_config'))
  if (refusals.length === 0 || changesSshd()) return []
  return refusals.map(({ why, help }) => ({ code: 'RB1274', message: `${name} cannot log in: ${why}`, help }))
}
