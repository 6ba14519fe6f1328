import { MAY_GO_ON_AFTER_ERROR } from '../../../steps/kinds/cron.ts'
import { editAroundExpressions, fromPlaybookValue } from '../celValue.ts'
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
import { escapeRegexCharacters } from './edits.ts'

const NO_UNIT_IS_STALE = shellScript(
  'units=$(systemctl show --property=NeedDaemonReload \'*\') && ! echo "$units" | grep -q =yes',
)

/** A runbook `service` step sets both `state` and `enabled`, so an Ansible task that sets only one becomes a systemctl command. */
const convertService: ModuleConverter = (args, task) => {
  args.ignore('no_block', 'use', 'force', 'sleep', 'pattern')
  args.requireDefaults({ scope: 'system' })
  const executes = args.flag('daemon_reexec') === true
  const reloads = args.flag(['daemon_reload', 'daemon-reload']) === true || executes
  const name = args.text('name', 'service', 'unit')
  const state = args.choice('state', task.isHandler ? [] : ['started', 'stopped'])
  const enabled = args.flag('enabled', true)
  const masked = args.flag('masked')
  const reload = reloads
    ? [checkedCommand(task, ['systemctl', executes ? 'daemon-reexec' : 'daemon-reload'], NO_UNIT_IS_STALE)]
    : []
  if (name === undefined) return reloads ? reload : { unneeded: 'the task names no service' }
  const isMasked = `[ "$(systemctl is-enabled "$1")" ${masked ? '=' : '!='} masked ]`
  const first: ConvertedStep[] = reload.map(step => ({ purpose: 'read unit files', ...step }))
  if (masked !== undefined) {
    const setMask = ['systemctl', masked ? 'mask' : 'unmask', name]
    first.push({ purpose: 'mask', ...checkedCommand(task, setMask, shellScript(isMasked, name)) })
  }
  if (enabled !== undefined && (state === 'started' || state === 'stopped') && !task.isHandler) {
    if (enabled)
      task.scope.warnOfRareCase(
        "a unit that is enabled only until the next boot ('enabled-runtime') gets enabled permanently",
      )
    const bootOverride = enabled !== (state === 'started') && { enabled }
    return [...first, { service: { name, ...(state === 'stopped' && { state }), ...bootOverride } }]
  }
  const isEnabled = enabled
    ? 'systemctl is-enabled --quiet "$1"'
    : '[ "$(systemctl is-enabled "$1")" != enabled ]'
  const setEnabled = ['systemctl', enabled ? 'enable' : 'disable', name]
  const atBoot = checkedCommand(task, setEnabled, shellScript(isEnabled, name))
  return [
    ...first,
    ...(enabled === undefined ? [] : [{ ...(state !== undefined && { purpose: 'at boot' }), ...atBoot }]),
    ...(state === undefined ? [] : [createSystemctlStep(name, state, task)]),
  ]
}

function createSystemctlStep(name: string, state: string, task: TaskContext): ConvertedStep {
  switch (state) {
    case 'started':
      return checkedCommand(task, ['systemctl', 'start', name], ['systemctl', 'is-active', '--quiet', name])
    case 'stopped': {
      const isStopped = shellScript('! systemctl is-active --quiet "$1"', name)
      return { risk: 'interrupts', ...checkedCommand(task, ['systemctl', 'stop', name], isStopped) }
    }
    case 'restarted':
      return { risk: 'interrupts', command: { argv: ['systemctl', 'restart', name] } }
    case 'reloaded':
      return { command: { argv: ['systemctl', 'reload-or-restart', name] } }
    default:
      throw new UnsupportedError(`'state: ${state}'`)
  }
}

const convertCron: ModuleConverter = (args, task) => {
  args.ignore('backup')
  args.requireDefaults({ disabled: false, env: false })
  const jobName = args.requireText('name')
  const file = args.text('cron_file')
  const state = args.choice('state', ['present', 'absent']) ?? 'present'
  const user = args.text('user') ?? task.user ?? 'root'
  const wanted = file ?? jobName
  const name = wanted.includes('${{')
    ? `\${{ replaceMatches(toText(${fromPlaybookValue(wanted).cel}).lowerAscii(), "[^a-z0-9_-]+", "-") }}`
    : wanted
        .toLowerCase()
        .replaceAll(/[^a-z0-9_-]+/g, '-')
        .replaceAll(/^-|-$/g, '')
  if (name === '' || (file !== undefined && !file.includes('${{') && file !== name))
    throw new UnsupportedError(`the name '${wanted}'`)
  const job = args.text('job', 'value')
  const special = args.text('special_time')
  const fields = [['minute'], ['hour'], ['day', 'dom'], ['month'], ['weekday', 'dow']].map(
    keys => args.text(...keys) ?? '*',
  )
  task.scope.warn(
    file === undefined
      ? "the job goes into /etc/cron.d, not the user's crontab: remove the crontab line on hosts where Ansible has run"
      : "the file in /etc/cron.d will contain only this job: other jobs and Ansible's comment are removed",
  )
  if (state === 'absent') return { cron: { name, state } }
  if (job === undefined) throw new UnsupportedError("the task has no 'job'")
  // Cron treats an unescaped '%' as a newline, whereas runbook passes it on literally.
  if (task.scope.mayMatch(job, /(?<!\\)%/))
    throw new UnsupportedError("the job has an unescaped '%', which cron treats as a newline")
  const schedule = special === undefined ? fields.join(' ') : `@${special}`
  const line = editAroundExpressions(job, text => text.replaceAll('\\%', '%').trim())
  // In Ansible, a cron job such as `a; b` continues after `a` fails. runbook would stop the job there, so add `set +e`.
  const command = task.scope.mayMatch(job, MAY_GO_ON_AFTER_ERROR) ? `set +e; ${line}` : line
  return { cron: { name, schedule, command, ...(user !== 'root' && { user }) } }
}

function convertBooleanWordToDigit(text: string, { scope }: TaskContext): string {
  const [yes, no] = ['^(true|yes|on)$', '^(false|no|off)$']
  const isLiteral = !text.includes('${{')
  if (isLiteral) return text.replace(new RegExp(yes, 'i'), '1').replace(new RegExp(no, 'i'), '0')
  const booleanWord = new RegExp(`${yes}|${no}`, 'i')
  if (!scope.mayMatch(text, booleanWord)) return text
  const { cel } = fromPlaybookValue(text)
  return `\${{ replaceMatches(replaceMatches(toText(${cel}), "(?i)${yes}", "1"), "(?i)${no}", "0") }}`
}

const convertSysctl: ModuleConverter = (args, task) => {
  args.ignore('sysctl_set', 'reload', 'sysctl_file', 'ignoreerrors')
  args.requireDefaults({ state: 'present' })
  const value = convertBooleanWordToDigit(args.requireText('value', 'val'), task)
  task.scope.warn(
    'the parameter is set at once and gets a file of its own in /etc/sysctl.d, instead of a line in the file that Ansible edits',
  )
  const written = args.requireText('name', 'key').trim()
  const given = written.includes('.') ? written : written.replaceAll('/', '.')
  const hasBlanks = task.scope.listTextsOf(given).some(text => text !== text.trim())
  const name = hasBlanks ? `\${{ toText(${fromPlaybookValue(given).cel}).trim() }}` : given
  return { sysctl: { name, value: /^\d{1,15}$/.test(value) ? Number(value) : value } }
}

const convertMount: ModuleConverter = (args, task) => {
  args.requireDefaults({ dump: 0, passno: 0, boot: true, backup: false })
  const path = args.requireText('path', 'name')
  const state = args.choice('state')
  const [source, type, options] = [args.text('src'), args.text('fstype'), args.text('opts')]
  if (state === 'absent') {
    task.scope.warn('the empty folder stays after the file system is unmounted')
    task.scope.warnOfRareCase(
      'an fstab entry with fewer than six fields is also unmounted and removed; Ansible ignores it',
    )
    return { mount: { path, state } }
  }
  if (state !== 'mounted' && state !== 'present') throw new UnsupportedError(`'state: ${state ?? ''}'`)
  if (source === undefined || type === undefined)
    throw new UnsupportedError("the task needs both 'src' and 'fstype'")
  task.scope.warnOfRareCase(
    'a matching entry in /etc/fstab is rewritten with single spaces between its fields',
  )
  if (state === 'mounted') return { mount: { path, source, type, ...omitUndefined({ options }) } }
  if ([source, path, options ?? ''].some(field => task.scope.mayMatch(field, /[\s\\&]/)))
    throw new UnsupportedError(
      "an /etc/fstab field contains a space, '\\' or '&': write the escaped line yourself",
    )
  // Swap entries in fstab all have the mount point 'none', so match them by their device too.
  const fields = [
    path === 'none' ? escapeRegexCharacters(source) : String.raw`[^#\s]\S*`,
    escapeRegexCharacters(path),
  ]
  const line = `${source} ${path} ${type} ${options ?? 'defaults'} 0 0`
  return { line: { path: '/etc/fstab', line, match: `^\\s*${fields.join('\\s+')}\\s`, create: true } }
}

const createSystemConverter =
  (key: 'hostname' | 'timezone'): ModuleConverter =>
  args => {
    args.ignore('use')
    return { system: { [key]: args.requireText('name') } }
  }

const convertModprobe: ModuleConverter = (args, task) => {
  args.requireDefaults({ state: 'present', params: '' })
  task.scope.warn('the kernel module is also loaded at every boot')
  return { system: { modules: [args.requireText('name')] } }
}

const convertAlternatives: ModuleConverter = (args, task) => {
  args.requireDefaults({ state: 'selected' })
  const [name, path] = [args.requireText('name'), args.requireText('path')]
  const [link = '', priority = '50'] = [args.text('link'), args.text('priority')]
  const select = `update-alternatives --list "$1" 2>/dev/null | grep -qxF -e "$2" || update-alternatives --install "\${3:-$(update-alternatives --query "$1" | sed -n 's/^Link: //p')}" "$1" "$2" "$4"
update-alternatives --set "$1" "$2"`
  const isSelected =
    'now=$(update-alternatives --query "$1") && echo "$now" | grep -qxF -e "Value: $2" && echo "$now" | grep -qx "Status: manual"'
  task.scope.warn('an alternative that is installed already keeps its priority and its link')
  task.scope.warn(
    'the alternative is set in manual mode; if it is already selected, Ansible keeps auto mode, whatever the new priority',
  )
  return checkedCommand(
    task,
    shellScript(select, name, path, link, priority),
    shellScript(isSelected, name, path),
  )
}

const convertSeBoolean: ModuleConverter = (args, task) => {
  const name = args.requireText('name')
  const value = args.flag('state', true) === true ? 'on' : 'off'
  const isPersistent = args.flag('persistent') === true
  if (isPersistent)
    task.scope.warn(
      'the SELinux boolean is set if its current value differs; Ansible compares the persistent value',
    )
  return checkedCommand(
    task,
    ['setsebool', ...(isPersistent ? ['-P'] : []), name, value],
    shellScript('[ "$(getsebool "$1")" = "$1 --> $2" ]', name, value),
  )
}

/** Converts Ansible's `locale_gen` module the Debian way: switches the locale on or off in locale.gen, then generates the locales. */
const convertLocaleGen: ModuleConverter = (args, task) => {
  const isAbsent = args.isStateAbsent()
  const name = args.requireText('name')
  const holds = `plain() { tr -d - | tr A-Z a-z; }; ${isAbsent ? '! ' : ''}locale -a | plain | grep -qxF -e "$(echo "$1" | plain)"`
  const edit = isAbsent ? String.raw`s/^#\? *\($1 .*\)/# \1/` : String.raw`s/^# *\($1 .*\)/\1/`
  return checkedScript(task, `sed -i "${edit}" /etc/locale.gen && locale-gen`, holds, [name])
}

const convertApacheModule: ModuleConverter = (args, task) => {
  const name = args.requireText('name')
  const isWanted = args.choice('state', ['present', 'absent']) !== 'absent'
  const check = ['test', ...(isWanted ? [] : ['!']), '-f', `/etc/apache2/mods-enabled/${name}.load`]
  const forceOption = args.flag('force') === true && !isWanted ? ['-f'] : []
  return checkedCommand(task, [isWanted ? 'a2enmod' : 'a2dismod', '-q', ...forceOption, name], check)
}

export const systemModules: ModuleTable = {
  service: noBecomeUser(convertService),
  systemd: noBecomeUser(convertService),
  systemd_service: noBecomeUser(convertService),
  cron: convertCron,
  sysctl: noBecomeUser(convertSysctl),
  mount: noBecomeUser(convertMount),
  hostname: noBecomeUser(createSystemConverter('hostname')),
  timezone: noBecomeUser(createSystemConverter('timezone')),
  modprobe: noBecomeUser(convertModprobe),
  alternatives: noBecomeUser(convertAlternatives),
  seboolean: noBecomeUser(convertSeBoolean),
  locale_gen: noBecomeUser(convertLocaleGen),
  apache2_module: noBecomeUser(convertApacheModule),
}
