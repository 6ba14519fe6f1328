import { HAS_APT, RPM_TOOL } from '../../../os/rpm.ts'
import { splitShellWords } from '../../shellWords.ts'
import type { ModuleArgs } from '../args.ts'
import { fromPlaybookValue } from '../celValue.ts'
import {
  type ConvertedStep,
  type ModuleConverter,
  type ModuleTable,
  checkedCommand,
  shellScript,
  type TaskContext,
  checkedCommandAsUser,
  checkedScript,
  noBecomeUser,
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

/** Consumes the Ansible options that runbook's `package` step lacks, and warns about those that change the outcome. */
function consumeUnsupportedOptions(args: ModuleArgs, { scope }: TaskContext): void {
  args.ignore('cache_valid_time', 'lock_timeout', 'use', 'use_backend')
  args.ignore('update_cache_retries', 'update_cache_retry_max_delay', 'force_apt_get')
  args.requireDefaults({
    only_upgrade: false,
    security: false,
    bugfix: false,
    type: 'package',
    disable_recommends: true,
  })
  for (const key of ['force', 'allow_unauthenticated', 'allow_downgrade', 'disable_gpg_check'])
    if (args.flag(key) === true)
      scope.warn(`'${key}' is left out: the step fails if the installation needs that option`)
  for (const key of ['enablerepo', 'disablerepo', 'default_release'])
    if (args.take(key))
      scope.warn(`'${key}' is left out: packages come from the sources that the host prefers`)
  for (const key of ['autoclean', 'clean'])
    if (args.flag(key) === true) scope.warn(`'${key}' is left out: downloaded packages stay on the host`)
  if (args.take('dpkg_options') !== undefined)
    scope.warn("'dpkg_options' are left out: changed configuration files are kept")
}

const createPackageConverter =
  (mayBeApt: boolean): ModuleConverter =>
  (args, task) => {
    const refreshes =
      (args.take('update_cache', 'update-cache') ?? args.peek('cache_valid_time')) !== undefined
    consumeUnsupportedOptions(args, task)
    const recommends = args.flag(['install_recommends', 'install-recommends'])
    const upgrade = args.choice('upgrade') ?? 'no'
    const deb = args.text('deb')
    const names = deb === undefined ? args.list('name', 'package', 'pkg') : [deb]
    const given = args.choice('state') ?? 'present'
    const state = PACKAGE_STATES[given]
    if (state === undefined) throw new UnsupportedError(`'state: ${given}'`)
    const shouldPurge = args.flag('purge') === true
    const cleanUp = args.flag('autoremove') === true ? [createAptAutoremoveStep(shouldPurge, task)] : []
    if (!/^(no|false)$/i.test(upgrade) || (names?.join() === '*' && state === 'latest')) {
      if (names !== undefined && names.join() !== '*')
        throw new UnsupportedError("'upgrade' cannot be combined with package names")
      task.scope.warn('the step does the same upgrade of all packages, whichever upgrade type the task names')
      return [{ package: { upgrade: 'all' } }, ...cleanUp]
    }
    if (names !== undefined && cleanUp.length > 0)
      task.scope.warn('unused packages are removed even if the named packages need no change')
    if (refreshes && state === 'present')
      task.scope.warn(
        "package lists are only refreshed if an installation fails, so an older version may be installed: use 'state: latest' for the newest",
      )
    if (names === undefined)
      return cleanUp.length > 0
        ? cleanUp
        : { unneeded: 'steps that install packages refresh the package lists as needed' }
    if (recommends === true && state !== 'absent')
      task.scope.warnOfRareCase(
        "recommended packages are not installed if the host's apt configuration disables them",
      )
    if (mayBeApt && state !== 'absent')
      task.scope.warnOfRareCase(
        "a package first installed as a dependency stays marked as automatic, so apt's autoremove may remove it",
      )
    const listed = task.scope.listWordsOf(names)
    const special = deb ?? listed.find(name => !PACKAGE_NAME.test(name))
    if (special !== undefined) {
      const isInstallable = (name: string) => PACKAGE_NAME.test(name) || FILE_OR_VERSION_PATTERN.test(name)
      if (state !== 'present' || !listed.every(isInstallable))
        throw new UnsupportedError(`'${special}' is not a valid package name`)
      // Ansible installs the packages that a .deb file recommends only if asked to.
      if (deb !== undefined && recommends === undefined)
        task.scope.warn(
          'no recommended packages are installed; Ansible installs them for missing dependencies',
        )
      if (deb !== undefined)
        task.scope.warn(
          'new dependencies are marked as automatically installed; Ansible marks them as manual',
        )
      if (listed.some(name => name.includes('*')))
        task.scope.warn(
          'an installed version that matches the pattern is kept; Ansible upgrades to the newest match',
        )
      if (names.length > 1)
        task.scope.warn('installing a missing package also upgrades the other listed packages')
      return [createPackageInstallCommand(names, recommends ?? deb === undefined, task), ...cleanUp]
    }
    const condition = skipStepIfPackageListIsEmpty(names, task)
    if (task.ignoresErrors && state === 'present' && mayBeApt) {
      task.scope.warn('the step is skipped as long as apt cannot find one of the packages')
      const install = createPackageInstallCommand(names, recommends !== false, task, SKIP_UNKNOWN_PACKAGES)
      return [{ ...condition, ...install }, ...cleanUp]
    }
    const installsRecommended = mayBeApt && state !== 'absent' && recommends !== false
    const packages = {
      names: [...names],
      ...(state !== 'present' && { state }),
      ...(installsRecommended && { recommends: true }),
    }
    const purge =
      state === 'absent' && shouldPurge ? [{ ...condition, ...createDpkgPurgeStep(names, task) }] : []
    return [{ ...condition, package: packages }, ...purge, ...cleanUp]
  }

const FILE_OR_VERSION_PATTERN = /^(\/|https?:\/\/)|^[\w.+:-]+[=-][\d*][\w.+:~*-]*$/

/** Script prefix that downloads each package URL among its arguments, and replaces the URL with the downloaded file's path. */
const FETCH_URLS_AND_SET_ENDING = `folder=$(mktemp -d) && trap 'rm -rf "$folder"' EXIT || exit
${HAS_APT} && ending=deb || ending=rpm
for name; do
  case $name in http*://*) file=$folder/$((count += 1)).$ending; curl -fsSL -o "$file" "$name" && name=$file || exit ;; esac
  shift; set -- "$@" "$name"
done`

const ARE_INSTALLED = `${FETCH_URLS_AND_SET_ENDING}
for name; do
  case $ending:$name in
  deb:/*) name=$(dpkg-deb -W --showformat '\${Package}=\${Version}' "$name") || exit ;;
  rpm:/*) name=$(rpm -qp "$name") || exit ;;
  esac
  if [ $ending = rpm ]; then rpm -qa --qf '%{NAME}\\n%{NAME}-%{VERSION}\\n%{NAME}-%{VERSION}-%{RELEASE}\\n%{NEVRA}\\n%{NVRA}\\n'
  else dpkg-query -W -f '\${db:Status-Status} \${Package}\\n\${db:Status-Status} \${Package}=\${Version}\\n' | sed -n 's/^installed //p'; fi |
    { while read -r known; do case $known in $name) exit 0 ;; esac; done; exit 1; } || exit
done`

const SKIP_UNKNOWN_PACKAGES = `if ${HAS_APT}; then for name; do [ -n "$(apt-cache show -q -- "$name" 2>/dev/null)" ] || exit 0; done; fi\n`

/** Builds a command that installs packages from files, URLs or wildcard versions, which runbook's `package` step does not support. */
function createPackageInstallCommand(
  names: readonly string[],
  installsRecommended: boolean,
  task: TaskContext,
  scriptBeforeInstalledCheck = '',
): ConvertedStep {
  const apt = `DEBIAN_FRONTEND=noninteractive apt-get -qy -o Dpkg::Options::=--force-confold --no-remove${installsRecommended ? '' : ' --no-install-recommends'} install "$@"`
  const install = `${FETCH_URLS_AND_SET_ENDING}
${RPM_TOOL}
install() { ${apt}; }
if [ $ending = deb ]; then install "$@" || { apt-get -q update && install "$@"; }; else rpm_tool install "$@"; fi`
  return checkedScript(task, install, scriptBeforeInstalledCheck + ARE_INSTALLED, names)
}

function createDpkgPurgeStep(names: readonly string[], task: TaskContext): ConvertedStep {
  const listLeftovers = `${HAS_APT} || exit 0; left=$(dpkg-query -W -f '\${db:Status-Status} \${binary:Package}\\n' "$@" 2>/dev/null | sed -n '/^not-installed/!s/.* //p')`
  const isPurged = `${listLeftovers}; [ -z "$left" ]`
  const purge = `${isPurged} || DEBIAN_FRONTEND=noninteractive dpkg --purge $left`
  return { purpose: 'purge', risk: 'irreversible', ...checkedScript(task, purge, isPurged, names) }
}

/** Skips the step if the package list is empty. Ansible accepts an empty list, but a runbook step does not. */
function skipStepIfPackageListIsEmpty(
  packageNames: readonly string[],
  { scope }: TaskContext,
): Pick<ConvertedStep, 'when'> {
  const { cel } = fromPlaybookValue(packageNames)
  const listsKnownAtImport = scope.listValues(cel).map(nestedList => [nestedList].flat(2))
  const isNeverEmpty = listsKnownAtImport.length > 0 && listsKnownAtImport.every(list => list.length > 0)
  const getsPackageFromLoop = /\bitem\b/.test(cel)
  if (isNeverEmpty || getsPackageFromLoop) return {}
  return { when: `size(flatten(${cel}, 1)) > 0` }
}

function createAptAutoremoveStep(shouldPurge: boolean, task: TaskContext): ConvertedStep {
  const aptGet = ['env', 'DEBIAN_FRONTEND=noninteractive', 'apt-get', '-q', '-y']
  const argv = [...aptGet, ...(shouldPurge ? ['--purge'] : []), 'autoremove']
  const nothingToRemove = shellScript('plan=$(apt-get -s autoremove) && ! echo "$plan" | grep -q ^Remv')
  return { purpose: 'remove unused packages', ...checkedCommand(task, argv, nothingToRemove) }
}

const convertDebconf: ModuleConverter = (args, task) => {
  args.requireDefaults({ unseen: false })
  const name = args.requireText('name', 'pkg')
  const question = args.requireText('question', 'selection', 'setting')
  const type = args.choice('vtype')
  if (type === undefined || type === 'password')
    throw new UnsupportedError("'debconf' needs a 'vtype', and passwords are not supported")
  const value =
    (type === 'boolean'
      ? args.choice(['value', 'answer'])?.replace(/^(True|False)$/, word => word.toLowerCase())
      : args.text('value', 'answer')) ?? ''
  return checkedCommand(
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
  const values = [args.requireText('name'), args.requireText('selection')]
  const isSelected = '[ "$(dpkg --get-selections "$1" | awk \'{ print $2 }\')" = "$2" ]'
  return checkedScript(task, 'echo "$1 $2" | dpkg --set-selections', isSelected, values)
}

const convertPip: ModuleConverter = (args, task) => {
  args.requireDefaults({ editable: false, virtualenv_site_packages: false })
  const [version, environment, executable = 'pip3', requirements, options, creator = 'virtualenv', python] =
    'version virtualenv executable requirements extra_args virtualenv_command virtualenv_python'
      .split(' ')
      .map(key => args.text(key))
  const state = args.choice('state') ?? 'present'
  const names = (args.list('name') ?? []).map(name => (version === undefined ? name : `${name}==${version}`))
  if ((state !== 'present' && state !== 'latest') || (names.length === 0) === (requirements === undefined))
    throw new UnsupportedError(
      state === 'absent'
        ? "'pip' with 'state: absent' is not supported"
        : "'pip' needs either 'name' or 'requirements'",
    )
  const toWords = (text: string | undefined): readonly string[] => {
    if (task.scope.mayMatch(text ?? '', /['"\\]/)) throw new UnsupportedError(`quotes in '${text}'`)
    return text?.includes('${{')
      ? [`\${{ words(toText(${fromPlaybookValue(text).cel})) }}`]
      : splitShellWords(text ?? '')
  }
  const program = environment === undefined ? executable : `${environment}/bin/pip`
  const pip = [program, 'install', ...toWords(options)]
  const wanted = requirements === undefined ? names : ['-r', requirements]
  const dryRun = [...pip, '--dry-run', ...(state === 'latest' ? ['--upgrade'] : ['--no-index']), ...wanted]
  const check = shellScript(`said=$("$@") && ! echo "$said" | grep -q '^Would install'`, ...dryRun)
  const upgradeOption = state === 'latest' ? ['--upgrade'] : []
  const install = checkedCommandAsUser(task, [...pip, ...upgradeOption, ...wanted], check)
  if (environment === undefined) return install
  const create = [...toWords(creator), ...(python === undefined ? [] : ['-p', python]), environment]
  const exists = ['test', '-e', `${environment}/bin/activate`]
  return [{ purpose: 'environment', ...checkedCommandAsUser(task, create, exists) }, install]
}

export const packageModules: ModuleTable = {
  apt: noBecomeUser(createPackageConverter(true)),
  package: noBecomeUser(createPackageConverter(true)),
  yum: noBecomeUser(createPackageConverter(false)),
  dnf: noBecomeUser(createPackageConverter(false)),
  zypper: noBecomeUser(createPackageConverter(false)),
  pip: convertPip,
  debconf: noBecomeUser(convertDebconf),
  dpkg_selections: noBecomeUser(convertDpkgSelections),
}
