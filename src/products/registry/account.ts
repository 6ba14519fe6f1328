import { createScriptProbe } from '../../os/scriptCall.ts'
import { factQuery, type Fact, type TypedQuery } from '../../plan/fact.ts'
import type { HostName } from '../../plan/step.ts'

/**
 * Script that creates the registry's user and group with the numeric id `$1`. systemd needs both to exist, even for `User=1234`, and
 * so does `install -o 1234` of uutils [uutils/coreutils#14156].
 */
export const accountScript = `set -u
uid=$1 name=registry-$1
while getent passwd "$name" >/dev/null || getent group "$name" >/dev/null; do name=$name-x; done
getent group "$uid" >/dev/null || groupadd --gid "$uid" "$name" || exit
getent passwd "$uid" >/dev/null ||
  useradd --uid "$uid" --gid "$uid" --no-create-home --home-dir /nonexistent --shell /usr/sbin/nologin --comment 'Docker registry' "$name"`

export type Account = { readonly name: string; readonly hasShell: boolean }

export const accountFact: Fact<Account> = {
  name: 'registry.account',
  about:
    'The account that the registry runs as, args {uid}: null if there is none, or {name, hasShell}. Used only for warnings and errors.',
  scope: 'host',
  volatile: true,
  probe: createScriptProbe('exec getent passwd "$1"', 'runbook-registry-user', ['uid']),
  parse({ code, stdout }) {
    // getent exits with 2 if no such user exists.
    if (code === 2) return null
    const [name = '', ...fields] = stdout.trim().split(':')
    if (code !== 0 || fields.length !== 6) return undefined
    return { name, hasShell: !/(nologin|false)$/.test(fields.at(-1) ?? '') }
  },
}

export function accountQuery(host: HostName, uid: number): TypedQuery<Account> {
  return factQuery(accountFact, host, { uid })
}
