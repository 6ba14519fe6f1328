import { exit } from '../../os/exit.ts'
import { scriptOp, createScriptProbe, parseScriptCall, type InstantSimulator } from '../../os/scriptCall.ts'
import { getProperty } from '../../os/text.ts'
import type { Fact } from '../../plan/fact.ts'
import type { Touches } from '../../plan/sideEffects.ts'
import type { Op } from '../../plan/step.ts'
import type { UserSpec } from '../../playbook/steps.ts'
import { invalidValue, type KeyPath } from '../errors.ts'
import {
  additionsFact,
  buildAdditionsOp,
  droppedAdditionsFact,
  formatKeyItem,
  sharedAdditionsFact,
  simulateAdditions,
} from './additions.ts'
import { simulateAuthorizedKeys, draftAuthorizedKeys, keysFact } from './authorizedKeys.ts'
import { simulatePasswords, passwordFact, draftPasswordHash } from './passwordHash.ts'
import { validateAccountName, readAccountName, readPath } from './paths.ts'
import { getMutableSimulatedHostState, readSimulatedHostState } from './simulatedState.ts'
import { loginFact, warnIfSshdWillRefuseUser, simulateLoginRules } from './sshLogin.ts'
import { userShellCheck, accountShellCheck } from './shellChecks.ts'
import { listCheckedValues, type StepKind, type StepDraft, type HostContext } from './stepKind.ts'

const READ_USER_SCRIPT =
  'getent passwd "$1"; rc=$?; [ $rc = 2 ] && { echo none; exit 0; }; [ $rc = 0 ] && id -nG -- "$1"'
/** Creates a user. If a group of the same name exists, useradd fails unless it is told to use that group. */
const ADD_USER_SCRIPT = `name=$1
shift
getent passwd "$name" >/dev/null && exit
if getent group "$name" >/dev/null; then set -- --gid "$name" "$@"; fi
exec useradd "$@" "$name"`

/** A user's uid, shell, home and groups (including the primary group), or null if the user does not exist. */
export const userFact: Fact = {
  name: 'step.user',
  about: 'A user account on the host, args {name}: null, or {uid, shell, home, groups: {name: true}}.',
  scope: 'host',
  probe: createScriptProbe(READ_USER_SCRIPT, 'runbook-step-user', ['name']),
  shellCheck: userShellCheck,
  parse({ code, stdout }) {
    if (code !== 0) return undefined
    if (stdout.trim() === 'none') return null
    const [line = '', groups = ''] = stdout.trimEnd().split('\n')
    const fields = line.split(':')
    const [, , uidText = '', , , home = '', shell = ''] = fields
    const uid = Number(uidText)
    if (fields.length !== 7 || uidText === '' || !Number.isInteger(uid)) return undefined
    const groupNames = groups.split(' ').filter(name => name !== '')
    return { uid, home, shell, groups: Object.fromEntries(groupNames.map(name => [name, true])) }
  },
}

const READ_ACCOUNT_SCRIPT =
  'user=$(getent passwd "$1"); rc=$?; [ $rc = 2 ] && { echo none; exit 0; }; [ $rc = 0 ] && echo "$user" && id -gn -- "$1"'

export const accountFact: Fact<{ readonly group: string; readonly comment: string }> = {
  name: 'step.account',
  about: 'The primary group and the comment of a user on the host, args {name}: null, or {group, comment}.',
  scope: 'host',
  probe: createScriptProbe(READ_ACCOUNT_SCRIPT, 'runbook-step-account', ['name']),
  shellCheck: accountShellCheck,
  parse({ code, stdout }) {
    if (code !== 0) return undefined
    if (stdout.trim() === 'none') return null
    const [line = '', group = ''] = stdout.trimEnd().split('\n')
    const fields = line.split(':')
    return fields.length === 7 && group !== '' ? { group, comment: fields[4] ?? '' } : undefined
  },
}

function draftUserStep(spec: UserSpec, context: HostContext, keyPath: KeyPath): StepDraft {
  const { host, read } = context
  const name = readAccountName(read, spec.name, [...keyPath, 'name'])
  const takes = { p50Seconds: 1, p90Seconds: 5 }
  if (spec.state === 'absent') {
    if (name === 'root') throw invalidValue([...keyPath, 'name'], "'root' is protected and cannot be removed")
    return {
      goal: [{ fact: userFact.name, host, args: { name }, is: null }],
      run: [{ exec: { argv: ['userdel', name] }, timeoutSeconds: 60 }],
      withinSeconds: 5,
      takes,
    }
  }
  const uid = spec.uid === undefined ? undefined : read.number(spec.uid, [...keyPath, 'uid'])
  const groups = read
    .list(spec.groups ?? [], [...keyPath, 'groups'])
    .map((group, i) => validateAccountName(group, [...keyPath, 'groups', i]))
  const shell = spec.shell === undefined ? undefined : readPath(read, spec.shell, [...keyPath, 'shell'])
  const home = spec.home === undefined ? undefined : readPath(read, spec.home, [...keyPath, 'home'])
  const group =
    spec.group === undefined ? undefined : readAccountName(read, spec.group, [...keyPath, 'group'])
  const comment = spec.comment === undefined ? undefined : read.text(spec.comment, [...keyPath, 'comment'])
  if (comment !== undefined && /[:\r\n]/.test(comment))
    throw invalidValue([...keyPath, 'comment'], "a comment cannot contain ':' or a line break")
  const credentials = draftSshKeysAndPassword(spec, name, context, keyPath)
  const commonOptions = [
    ...(uid === undefined ? [] : ['--uid', String(uid)]),
    ...(shell === undefined ? [] : ['--shell', shell]),
    ...(home === undefined ? [] : ['--home', home]),
    ...(group === undefined ? [] : ['--gid', group]),
    ...(comment === undefined ? [] : ['--comment', comment]),
  ]
  const groupOptions = groups.length === 0 ? [] : ['--groups', groups.join(',')]
  const create = [spec.system ? '--system' : '--create-home', ...commonOptions, ...groupOptions]
  const modify = [...commonOptions, ...(groupOptions.length === 0 ? [] : ['--append', ...groupOptions])]
  const groupItems = groups.map(one => `group ${one}`)
  const keyItems = read.list(spec.authorizedKeys ?? [], [...keyPath, 'authorizedKeys']).map(formatKeyItem)
  const record = draftRecordOfAdditions(name, groupItems, keyItems, context)
  // Record the SSH keys after `usermod`, which may change the home folder and with it the path of authorized_keys.
  const run: readonly Op[] = [
    ...record.noteGroups,
    scriptOp(ADD_USER_SCRIPT, 'runbook-step-user-add', [name, ...create], 60),
    ...(modify.length === 0 ? [] : [{ exec: { argv: ['usermod', ...modify, name] }, timeoutSeconds: 60 }]),
    ...record.noteKeys,
    ...credentials.map(({ op }) => op),
  ]
  const user = {
    ...(uid !== undefined && { uid }),
    ...(shell !== undefined && { shell }),
    ...(home !== undefined && { home }),
    ...(groups.length > 0 && { groups: Object.fromEntries(groups.map(group => [group, true])) }),
  }
  const account = { ...(group !== undefined && { group }), ...(comment !== undefined && { comment }) }
  const goal = [
    { fact: userFact.name, host, args: { name }, is: user },
    ...(Object.keys(account).length === 0
      ? []
      : [{ fact: accountFact.name, host, args: { name }, is: account }]),
    ...credentials.map(({ check }) => check),
    ...record.goal,
  ]
  return { goal, run, withinSeconds: 5, takes }
}

/**
 * Builds the operations that record which groups and SSH keys a user was given, so that they can be removed later.
 * A one-off playbook (`procedure: true`) records nothing, because its additions are meant to stay.
 */
function draftRecordOfAdditions(
  name: string,
  groups: readonly string[],
  keys: readonly string[],
  { host, playbookName: playbook, isProcedure }: HostContext,
) {
  if (isProcedure || groups.length + keys.length === 0) return { noteGroups: [], noteKeys: [], goal: [] }
  const toArgs = (items: readonly string[]) => ({ playbook, name, items: items.join('\n') })
  const note = (items: readonly string[]) =>
    items.length === 0 ? [] : [buildAdditionsOp('note', toArgs(items))]
  const check = { fact: sharedAdditionsFact.name, host, args: toArgs([...groups, ...keys]), is: 'same' }
  return { noteGroups: note(groups), noteKeys: note(keys), goal: [check] }
}

function draftSshKeysAndPassword(
  spec: UserSpec,
  name: string,
  { host, read }: HostContext,
  keyPath: KeyPath,
) {
  const keysPath = [...keyPath, 'authorizedKeys']
  const passwordPath = [...keyPath, 'password']
  const { authorizedKeys: keys, password } = spec
  return [
    ...(keys === undefined ? [] : [draftAuthorizedKeys(host, name, read.list(keys, keysPath), keysPath)]),
    ...(password === undefined
      ? []
      : [draftPasswordHash(host, name, read.value(password, passwordPath), passwordPath)]),
  ]
}

const ACCOUNT_FILES = ['passwd', 'shadow', 'group', 'gshadow', 'subuid', 'subgid'].map(name => `/etc/${name}`)

function listSideEffectsOfUserStep(draft: StepDraft): Touches {
  const [name = ''] = listCheckedValues(draft, 'name')
  const home = getProperty(draft.goal[0]?.is, 'home')
  const defaultHome = name === 'root' ? '/root' : `/home/${name}`
  return { names: [name], paths: [...ACCOUNT_FILES, typeof home === 'string' ? home : defaultHome] }
}

const simulateUsers: InstantSimulator = (line, host, simulation) => {
  const script = parseScriptCall(line)
  if (line.argv[0] === 'userdel') {
    const name = line.argv[1] ?? ''
    if (readSimulatedHostState(simulation, host).users[name] === undefined)
      return exit(6, '', `userdel: user '${name}' does not exist\n`)
    Reflect.deleteProperty(getMutableSimulatedHostState(simulation, host).users, name)
    return exit(0)
  }
  if (script?.name === 'runbook-step-user') {
    const [name = ''] = script.args
    const user = readSimulatedHostState(simulation, host).users[name]
    if (user === undefined) return exit(0, 'none\n')
    const passwdLine = `${name}:x:${user.uid}:${user.uid}::${user.home}:${user.shell}`
    return exit(0, `${passwdLine}\n${user.groups.join(' ')}\n`)
  }
  if (script?.name === 'runbook-step-account') {
    const user = readSimulatedHostState(simulation, host).users[script.args[0] ?? '']
    const fields = `x:${user?.uid}:${user?.uid}:${user?.comment ?? ''}:${user?.home}:${user?.shell}`
    return exit(0, user === undefined ? 'none\n' : `${script.args[0]}:${fields}\n${user.group}\n`)
  }
  const [program = '', ...rest] = line.argv
  // Simulate `groupadd` and `addgroup` as successful, without recording the new group.
  if (program === 'groupadd' || program === 'addgroup') return exit(0)
  const isUserCommand = program === 'useradd' || program === 'adduser'
  const isScript = script?.name === 'runbook-step-user-add'
  const isAdd = isScript || isUserCommand
  if (!isAdd && program !== 'usermod') return undefined
  const words = isScript ? script.args : rest
  const name = (isScript ? words[0] : words.at(-1)) ?? ''
  const before = readSimulatedHostState(simulation, host).users[name]
  if (isUserCommand && before !== undefined) return exit(9, '', `${program}: user '${name}' already exists\n`)
  if (isAdd && before !== undefined) return exit(0)
  if (!isAdd && before === undefined) return exit(6, '', `usermod: user '${name}' does not exist\n`)
  const { users } = getMutableSimulatedHostState(simulation, host)
  const option = (flag: string): string | undefined =>
    words.includes(flag) ? words[words.indexOf(flag) + 1] : undefined
  const uid = 999 + Object.keys(users).length
  const user = before ?? { uid, group: name, groups: [name], shell: '/bin/sh', home: `/home/${name}` }
  users[name] = {
    uid: Number(option('--uid') ?? user.uid),
    group: option('--gid') ?? user.group,
    ...(option('--comment') !== undefined && { comment: option('--comment') ?? '' }),
    groups: [...new Set([...user.groups, ...(option('--groups')?.split(',') ?? [])])],
    shell: option('--shell') ?? user.shell,
    home: option('--home') ?? user.home,
  }
  return exit(0)
}

export const userKind: StepKind<UserSpec> = {
  title: 'Create or remove a user',
  does: "Creates, changes or removes a user account, including its groups, SSH keys and password hash. If you later delete a group or key from the step, runbook removes it from the account. A new user's primary group defaults to the group with the user's name.",
  care: 'Removing an account keeps its home folder. Keys and groups that the user had before stay, as do keys and groups that a playbook with `procedure: true` added. To revoke such a key, remove its line from authorized_keys with `line`.',
  facts: [
    userFact,
    accountFact,
    keysFact,
    passwordFact,
    loginFact,
    additionsFact,
    sharedAdditionsFact,
    droppedAdditionsFact,
  ],
  draft: draftUserStep,
  forecast: warnIfSshdWillRefuseUser,
  warningFact: loginFact,
  touches: listSideEffectsOfUserStep,
  deletesData: spec => spec.state === 'absent',
  simulate: (line, host, simulation) =>
    simulateAuthorizedKeys(line, host, simulation) ??
    simulateAdditions(line, host, simulation) ??
    simulateLoginRules(line, host, simulation) ??
    simulatePasswords(line, host, simulation) ??
    simulateUsers(line, host, simulation),
}
