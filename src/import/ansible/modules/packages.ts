import type { ModuleArgs } from '../args.ts'
import { fromPlaybookValue, stringifyValue } from '../celValue.ts'
import {
  type ConvertedStep,
  type ConvertedTask,
  type ModuleConverter,
  type ModuleTable,
  runUnless,
  shellScript,
  type TaskContext,
  requireRootUser,
  omitUndefined,
} from '../task.ts'
import { UnsupportedError } from '../unsupported.ts'

const PACKAGE_STATES: { readonly [state: string]: 'present' | 'latest' | 'absent' | undefined } = {
  present: 'present',
  installed: 'present',
  latest: 'latest',
  absent: 'absent',
  removed: 'absent',
}

const PACKAGE_NAME = /^[A-Za-z0-9][A-Za-z0-9.+:_-]*(=[A-Za-z0-9.+:~_-]+)?$/

const APT_UPDATE: ConvertedStep = {
  purpose: 'read the source',
  followsChange: true,
  command: { argv: ['apt-get', '-q', 'update'] },
}

const createPackageConverter =
  (mayBeApt: boolean): ModuleConverter =>
  (args, task) => {
    requireRootUser(task)
    args.ignore('update_cache', 'update-cache', 'cache_valid_time', 'lock_timeout', 'use', 'use_backend')
    args.ignore('update_cache_retries', 'update_cache_retry_max_delay', 'force_apt_get')
    args.requireDefaults({
      autoclean: false,
      clean: false,
      only_upgrade: false,
      security: false,
      bugfix: false,
    })
    for (const key of ['force', 'allow_unauthenticated', 'allow_downgrade', 'disable_gpg_check'])
      if (args.flag(key) === true)
        task.scope.warn(`'${key}' is left out: the step fails where it would be needed`)
    for (const key of ['enablerepo', 'disablerepo', 'default_release'])
      if (args.choice(key))
        task.scope.warn(`'${key}' is left out: packages come from the sources that the host prefers`)
    if (args.take('dpkg_options') !== undefined)
      task.scope.warn("'dpkg_options' are left out: changed configuration files are kept")
    const recommends = args.flag(['install_recommends', 'install-recommends'])
    const upgrade = args.choice('upgrade') ?? 'no'
    const names = args.list('name', 'package', 'pkg')
    const given = args.choice('state') ?? 'present'
    const state = PACKAGE_STATES[given]
    if (state === undefined) throw new UnsupportedError(`'state: ${given}'`)
    const purges = args.flag('purge') === true
    const cleanUp = args.flag('autoremove') === true ? [createAutoremoveStep(purges, task)] : []
    if (!/^(no|false)$/i.test(upgrade) || (names?.join() === '*' && state === 'latest')) {
      if (names !== undefined && names.join() !== '*')
        throw new UnsupportedError("'upgrade' of some packages")
      task.scope.warn('all packages are upgraded in one way, whichever kind of upgrade the task names')
      return [{ package: { upgrade: 'all' } }, ...cleanUp]
    }
    if (names === undefined)
      return cleanUp.length > 0
        ? cleanUp
        : { unneeded: 'package sources are read where something is installed' }
    if (state !== 'absent' && recommends !== false && mayBeApt)
      task.scope.warn(
        'packages that Debian only recommends are not installed here: name those that are needed',
      )
    if (state === 'absent' && purges)
      task.scope.warn("'purge' is left out: the configuration files of the packages stay")
    const packages = { names: [...names], ...(state !== 'present' && { state }) }
    return [{ ...buildNonEmptyPackagesCondition(names, task), package: packages }, ...cleanUp]
  }

/** Skips the step if the package list is empty. Ansible accepts an empty list, but a runbook step does not. */
function buildNonEmptyPackagesCondition(
  packageNames: readonly string[],
  { scope }: TaskContext,
): Pick<ConvertedStep, 'when'> {
  const { cel } = fromPlaybookValue(packageNames)
  const possibleLists = scope.listValues(cel).map(value => [value].flat(2).map(stringifyValue))
  const invalid = possibleLists.flat().find(name => !PACKAGE_NAME.test(name))
  if (invalid !== undefined) throw new UnsupportedError(`'${invalid}' is not a valid package name`)
  const mayBeEmpty = possibleLists.length === 0 || possibleLists.some(list => list.length === 0)
  return mayBeEmpty && !/\bitem\b/.test(cel) ? { when: `size(flatten(${cel}, 1)) > 0` } : {}
}

function createAutoremoveStep(purges: boolean, task: TaskContext): ConvertedStep {
  const aptGet = ['env', 'DEBIAN_FRONTEND=noninteractive', 'apt-get', '-q', '-y']
  const argv = [...aptGet, ...(purges ? ['--purge'] : []), 'autoremove']
  return {
    purpose: 'remove unused packages',
    ...runUnless(task, argv, shellScript('plan=$(apt-get -s autoremove) && ! echo "$plan" | grep -q ^Remv')),
  }
}

/** Uses the same sources.list.d file name as Ansible, so that hosts set up by Ansible do not get the apt source twice. */
const convertAptRepository: ModuleConverter = (args, task) => {
  requireRootUser(task)
  args.ignore('validate_certs', 'update_cache_retries', 'install_python_apt')
  const state = args.choice('state', ['present', 'absent']) ?? 'present'
  const line = args.requireText('repo').trim().replaceAll(/\s+/g, ' ')
  const { cel } = fromPlaybookValue(line)
  if ([line, ...task.scope.listTextsOf(line)].some(text => text.startsWith('ppa:')))
    throw new UnsupportedError("a PPA: write a 'packageSource' with its address and key")
  const address = String.raw`^\S+ (?:\[[^\]]*\] )?(?:\w+://)?(?:\S*@)?[^A-Za-z0-9]*(\S*[A-Za-z0-9]).*`
  const fromAddress = `replaceMatches(replaceMatches(${cel}, ${JSON.stringify(address)}, "\\\\1"), "[^A-Za-z0-9]+", "_")`
  const [only, ...others] = task.scope.listValues(fromAddress)
  const name =
    args.text('filename') ??
    (others.length === 0 && !/^\S+ (\[.*\] )?\S*\$\{\{/.test(line)
      ? stringifyValue(only)
      : `\${{ ${fromAddress} }}`)
  const path = `/etc/apt/sources.list.d/${name || 'imported'}.list`
  const mode = args.text('mode') ?? '0644'
  task.scope.warn('the source is looked for in its own file only, and not in the other files of apt')
  const edit =
    state === 'absent' ? { path, line, state: 'absent' as const } : { path, line, create: true, mode }
  return [{ line: edit }, ...(args.flag(['update_cache', 'update-cache']) === false ? [] : [APT_UPDATE])]
}

const convertAptKey: ModuleConverter = (args, task) => {
  requireRootUser(task)
  args.requireDefaults({ state: 'present', validate_certs: true })
  if (args.take('id') !== undefined) task.scope.warn("the 'id' of the key is not checked: add 'sha256'")
  const url = args.choice('url')
  if (url === undefined || args.take('keyring') !== undefined)
    throw new UnsupportedError(
      "a key that is not simply fetched from a 'url': write a 'packageSource' with its key",
    )
  const name = url.replace(/^\w+:\/\//, '').replaceAll(/[^A-Za-z0-9]+/g, '_')
  task.scope.warn(
    "the key gets a file in /etc/apt/trusted.gpg.d, and must be ASCII-armored: a 'packageSource' takes any key, for one source only",
  )
  return { download: { url, path: `/etc/apt/trusted.gpg.d/${name}.asc`, mode: '0644' } }
}

const YUM_KEYS =
  'baseurl enabled exclude gpgcheck gpgkey includepkgs metadata_expire metalink mirrorlist module_hotfixes name priority repo_gpgcheck skip_if_unavailable sslverify'
const YUM_FLAGS = /^(enabled|(repo_)?gpgcheck|module_hotfixes|skip_if_unavailable|sslverify)$/

function convertYumRepository(args: ModuleArgs, task: TaskContext): ConvertedTask {
  requireRootUser(task)
  const id = args.requireText('name')
  const path = `/etc/yum.repos.d/${args.text('file') ?? id}.repo`
  const state = args.choice('state') ?? 'present'
  const lines = YUM_KEYS.split(' ').flatMap(key => {
    const flag = YUM_FLAGS.test(key) ? args.flag(key) : undefined
    const text = (): string | undefined =>
      key === 'gpgkey' ? args.list(key)?.join('\n\t') : args.text(key === 'name' ? 'description' : key)
    const value = flag === undefined ? text() : String(Number(flag))
    return value === undefined ? [] : [`${key} = ${value}\n`]
  })
  task.scope.warn('the file holds this source alone: Ansible keeps other sources in it')
  return {
    file:
      state === 'absent'
        ? { path, state }
        : { path, content: `[${id}]\n${lines.join('')}\n`, mode: args.text('mode') ?? '0644' },
  }
}

const convertDebconf: ModuleConverter = (args, task) => {
  requireRootUser(task)
  args.requireDefaults({ unseen: false })
  const name = args.requireText('name', 'pkg')
  const question = args.requireText('question', 'selection', 'setting')
  const type = args.choice('vtype')
  if (type === undefined || type === 'password')
    throw new UnsupportedError("'debconf' without a 'vtype', or with a password")
  const value =
    type === 'boolean' ? String(args.flag(['value', 'answer'])) : (args.text('value', 'answer') ?? '')
  return runUnless(
    task,
    shellScript('printf \'%s\\n\' "$1" | debconf-set-selections', `${name} ${question} ${type} ${value}`),
    shellScript(
      'debconf-show "$1" | cut -c 3- | grep -qxF -e "$2" -e "$2 "',
      name,
      `${question}: ${value}`.trimEnd(),
    ),
  )
}

const convertDpkgSelections: ModuleConverter = (args, task) => {
  requireRootUser(task)
  const values = [args.requireText('name'), args.requireText('selection')]
  return runUnless(
    task,
    shellScript('echo "$1 $2" | dpkg --set-selections', ...values),
    shellScript('[ "$(dpkg --get-selections "$1" | awk \'{ print $2 }\')" = "$2" ]', ...values),
  )
}

const convertPip: ModuleConverter = (args, task) => {
  args.requireDefaults({ state: 'present', editable: false })
  const [version, environment, program = 'pip3'] = ['version', 'virtualenv', 'executable'].map(key =>
    args.text(key),
  )
  const [names, requirements] = [args.list('name'), args.text('requirements')]
  if (environment !== undefined || names === undefined || requirements !== undefined)
    throw new UnsupportedError("'pip' with a virtual environment or a file of requirements")
  const wanted = names.map(name => (version === undefined ? name : `${name}==${version}`))
  // `pip install --no-index` succeeds only if all packages are already installed, which makes it a usable check.
  const check = [program, 'install', '--dry-run', '--no-index', ...wanted]
  const { command } = runUnless(task, [program, 'install', ...wanted], check)
  return { command: { ...command, ...omitUndefined({ user: task.user }) } }
}

const convertRpmKey: ModuleConverter = (args, task) => {
  requireRootUser(task)
  args.requireDefaults({ state: 'present', validate_certs: true })
  task.scope.warn('the key is imported in every run')
  return { command: { argv: ['rpm', '--import', args.requireText('key')] } }
}

export const packageModules: ModuleTable = {
  apt: createPackageConverter(true),
  package: createPackageConverter(true),
  yum: createPackageConverter(false),
  dnf: createPackageConverter(false),
  apt_repository: convertAptRepository,
  apt_key: convertAptKey,
  yum_repository: convertYumRepository,
  rpm_key: convertRpmKey,
  pip: convertPip,
  debconf: convertDebconf,
  dpkg_selections: convertDpkgSelections,
}
