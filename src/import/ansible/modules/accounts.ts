import type { ModuleArgs } from '../args.ts'
import { fromPlaybookValue, stringifyValue } from '../celValue.ts'
import { convertString } from '../strings.ts'
import {
  type ConvertedStep,
  omitUndefined,
  type ModuleConverter,
  type ModuleTable,
  checkedCommand,
  shellScript,
  type TaskContext,
  checkedScript,
  noBecomeUser,
} from '../task.ts'
import { UnsupportedError } from '../unsupported.ts'

function readId(args: ModuleArgs, key: string): number | string | undefined {
  const id = args.optionalText(key)
  return id !== undefined && /^\d+$/.test(id) ? Number(id) : id
}

/** Shell script that runs useradd, reusing an existing group of the user's name. Arguments: user name, useradd options. */
const ADD_USER_SCRIPT =
  'name=$1; shift; if getent group "$name" >/dev/null; then set -- --gid "$name" "$@"; fi; exec useradd "$@" "$name"'

/** Arguments: name, groups. */
const SET_GROUPS_SCRIPT = 'name=$1; shift; IFS=,; exec usermod --groups "$*" "$name"'
const HAS_GROUPS_SCRIPT = `name=$1; shift; [ "$(getent group | awk -F: -v name="$name" 'index("," $4 ",", "," name ",") { print $1 }' | sort)" = "$(printf '%s\\n' "$@" | sort -u)" ]`

const convertUser: ModuleConverter = (args, task) => {
  args.requireDefaults({ non_unique: false, local: false })
  const name = args.requireText('name', 'user')
  if (args.isStateAbsent()) {
    const options = ['force', 'remove'].filter(key => args.flag(key) === true).map(key => `--${key}`)
    args.ignore('groups', 'append', 'shell', 'uid', 'comment', 'home', 'group', 'system', 'password')
    args.ignore('update_password', 'create_home', 'createhome', 'move_home', 'generate_ssh_key')
    if (options.length === 0) return { user: { name, state: 'absent' } }
    const isAbsent = shellScript('getent passwd "$1"; [ $? = 2 ]', name)
    return checkedCommand(task, ['userdel', ...options, name], isAbsent)
  }
  args.ignore('remove', 'force')
  args.requireDefaults({ move_home: false, generate_ssh_key: false })
  const groups = args.list('groups')
  const appends = args.flag('append') === true
  const system = args.flag('system') === true
  const hasHome = args.flag(['create_home', 'createhome']) !== false
  const [group, shell, home, comment] = ['group', 'shell', 'home', 'comment'].map(key =>
    args.optionalText(key),
  )
  const account = omitUndefined({
    uid: readId(args, 'uid'),
    group,
    shell,
    home,
    comment: comment === '' ? undefined : comment,
  })
  if (comment === '') task.scope.warn('an existing account keeps its comment: Ansible clears it')
  if (hasHome) task.scope.warnOfRareCase('a missing home folder is not created for an existing account')
  if (group === undefined || group.includes('null'))
    task.scope.warn(
      "an existing group with a new account's name becomes its primary group; Ansible uses 'users'",
    )
  const added = appends && groups !== undefined && groups.length > 0 ? { groups: [...groups] } : {}
  const setGroups = checkedScript(task, SET_GROUPS_SCRIPT, HAS_GROUPS_SCRIPT, [name, ...(groups ?? [])])
  return [
    // runbook's `user` step creates a home folder for normal accounts only.
    // A system account with a home folder, or a normal account without one, must be created with useradd first.
    ...(system === hasHome ? [addUser(name, account, system, task)] : []),
    { user: { name, ...(system && { system }), ...account, ...added, ...readPassword(args, task) } },
    ...(groups === undefined || appends ? [] : [{ purpose: 'groups', ...setGroups }]),
  ]
}

function addUser(
  name: string,
  { uid, group, home }: { readonly [key in 'uid' | 'group' | 'home']?: string | number },
  system: boolean,
  task: TaskContext,
): ConvertedStep {
  const options = Object.entries(omitUndefined({ '--uid': uid, '--gid': group, '--home-dir': home })).flatMap(
    ([option, value]) => {
      const { cel } = fromPlaybookValue(value)
      return /\bnull\b/.test(cel)
        ? [`\${{ dyn(${cel}) == null ? [] : ["${option}", toText(${cel})] }}`]
        : [option, String(value)]
    },
  )
  const kind = system ? ['--system', '--create-home'] : ['--no-create-home']
  const useradd = shellScript(ADD_USER_SCRIPT, name, ...kind, ...options)
  return { purpose: 'create', ...checkedCommand(task, useradd, ['getent', 'passwd', name]) }
}

const PASSWORD_NOT_COPIED =
  "passwords are not imported: refer to the hash as a secret, as in password: 'env:HASH'"

function readPassword(args: ModuleArgs, { scope }: TaskContext): { readonly password?: string } {
  const given = args.take('password')
  const update = args.choice('update_password') ?? 'always'
  if (given === undefined) return {}
  const isLockMark = (text: string): boolean => /^[!*]+$/.test(text)
  const written = stringifyValue(given)
  if (!written.includes('{{') && !isLockMark(written)) throw new UnsupportedError(PASSWORD_NOT_COPIED)
  const password = convertString(written, scope)
  const values = scope.listValuesOf(password)
  const texts = values.filter(value => typeof value === 'string')
  const isTextOnSomeHostsOnly = texts.length > 0 && texts.length < values.length
  if (!texts.every(isLockMark) || isTextOnSomeHostsOnly) throw new UnsupportedError(PASSWORD_NOT_COPIED)
  if (texts.length > 0) {
    scope.warn("a new account gets no password, but an existing account's password is not locked")
    return {}
  }
  if (update !== 'always') scope.warn('the password is also set on an existing account')
  return password === '${{ null }}' ? {} : { password }
}

const convertGroup: ModuleConverter = args => {
  args.requireDefaults({ local: false, non_unique: false })
  const name = args.requireText('name')
  if (args.isStateAbsent()) {
    args.ignore('gid', 'system')
    return { group: { name, state: 'absent' } }
  }
  const id = omitUndefined({ gid: readId(args, 'gid') })
  return { group: { name, ...id, ...(args.flag('system') === true && { system: true }) } }
}

/**
 * Start of a shell script that finds a user's authorized_keys file.
 * Never run it as root: the user could replace that file with a symlink, and root would then write to the link's target.
 */
const FIND_KEYS = `file=$(getent passwd "$1" | cut -d: -f6)/.ssh/authorized_keys; shift; keys=$(printf '%s\\n' "$@" | grep -o 'AAAA[A-Za-z0-9+/=]*') || exit 3`

/**
 * Builds a step that checks that the `path` of an `authorized_key` task is the user's ~/.ssh/authorized_keys.
 * runbook's `user` step cannot manage any other file.
 */
function createStepAssertingKeysAreInHome(user: string, keysPath: string, task: TaskContext): ConvertedStep {
  if (!task.scope.listTextsOf(keysPath).every(text => text.endsWith('/.ssh/authorized_keys')))
    throw new UnsupportedError("a key file ('path') outside the home folder is not supported")
  const isInHome = '[ "$2" = "$(getent passwd "$1" | cut -d: -f6)/.ssh/authorized_keys" ]'
  const printErrorAndFail = '! echo "$2 is not in the home folder of $1"'
  const assertion = `${isInHome} || ${printErrorAndFail}`
  return { purpose: 'path', ...checkedScript(task, assertion, assertion, [user, keysPath]) }
}

const convertAuthorizedKey: ModuleConverter = (args, task) => {
  args.requireDefaults({ manage_dir: true, follow: false, validate_certs: true })
  const name = args.requireText('user')
  const key = args.requireText('key')
  const { cel, constant } = fromPlaybookValue(key)
  const texts = task.scope.listTexts(cel)
  if (texts.some(text => /^https?:/.test(text)))
    throw new UnsupportedError('SSH keys from a URL are not supported')
  const isKeyLine = (line: string): boolean => line !== '' && !line.startsWith('#')
  const mayBeSeveral = texts.length === 0 || texts.some(text => text.includes('\n'))
  const computedLines = `\${{ lines(toText(${cel})).filter(line, line.trim() != "" && !line.startsWith("#")) }}`
  const literalLines = key.split('\n').map(line => line.trim())
  const keys = constant === undefined ? [mayBeSeveral ? computedLines : key] : literalLines.filter(isKeyLine)
  const edit = (grep: string): ConvertedStep => {
    const filterKeys = `${FIND_KEYS}; kept=$(grep ${grep} -e "$keys" "$file"); printf '%s' "\${kept:+$kept\n}" >"$file"`
    const isFiltered = `${FIND_KEYS}; [ ! -e "$file" ] || [ "$(grep ${grep} -e "$keys" "$file")" = "$(cat "$file")" ]`
    const unless = { argv: shellScript(isFiltered, name, ...keys) }
    return { command: { argv: shellScript(filterKeys, name, ...keys), unless, user: name } }
  }
  task.scope.warnOfRareCase(
    'lines in authorized_keys keep their form and order; Ansible rewrites and reorders them',
  )
  task.scope.warnOfRareCase(
    'an existing .ssh folder keeps its mode, and a missing final newline is added; Ansible sets 0700, and appends the key to the last line',
  )
  const isExclusive = args.flag('exclusive') === true
  const path = args.text('path')
  const guard = path === undefined ? [] : [createStepAssertingKeysAreInHome(name, path, task)]
  if (args.isStateAbsent()) return [...guard, edit('-vF')]
  return [
    ...guard,
    { user: { name, authorizedKeys: keys } },
    ...(isExclusive ? [{ purpose: 'no other keys', ...edit('-F') }] : []),
  ]
}

export const accountModules: ModuleTable = {
  user: noBecomeUser(convertUser),
  group: noBecomeUser(convertGroup),
  authorized_key: convertAuthorizedKey,
}
