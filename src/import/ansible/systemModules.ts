import type { OwnStep } from '../../playbook/schema.gen.ts'
import { requireRootUser } from './privileges.ts'
import { stringifyValue } from './celValue.ts'
import type { ModuleConverter } from './task.ts'
import { isVariableReference, convertString } from './strings.ts'
import { UnsupportedError } from './unsupported.ts'

const convertPackage: ModuleConverter = (args, task) => {
  requireRootUser(task)
  args.ignore('update_cache', 'update-cache', 'cache_valid_time', 'lock_timeout', 'use', 'use_backend')
  args.ignore('update_cache_retries', 'update_cache_retry_max_delay', 'force_apt_get', 'dpkg_options')
  args.requireDefaults({
    purge: false,
    autoremove: false,
    autoclean: false,
    clean: false,
    allow_unauthenticated: false,
  })
  args.requireDefaults({
    allow_downgrade: false,
    disable_gpg_check: false,
    security: false,
    bugfix: false,
    force: false,
  })
  const recommends = args.flag('install_recommends', 'install-recommends')
  if (recommends === true) throw new UnsupportedError("'install_recommends'")
  const upgrade = args.take('upgrade')
  const names = args.list('name', 'package', 'pkg')
  const state = args.text('state') ?? 'present'
  const isUpgrade = upgrade !== undefined && !['no', 'false'].includes(stringifyValue(upgrade))
  if (isUpgrade || (names?.length === 1 && names[0] === '*' && state === 'latest')) {
    if (isUpgrade && names !== undefined) throw new UnsupportedError("'upgrade' of some packages")
    return { package: { upgrade: 'all' } }
  }
  if (names === undefined) return { unneeded: 'package sources are read where something is installed' }
  const invalid = names.find(
    name => !/^(\$\{\{.*\}\}|[A-Za-z0-9][A-Za-z0-9.+:_-]*(=[A-Za-z0-9.+:~_-]+)?)$/.test(name),
  )
  if (invalid !== undefined) throw new UnsupportedError(`'${invalid}' is not a valid package name`)
  const convertedState = PACKAGE_STATES[state]
  if (convertedState === undefined) throw new UnsupportedError(`'state: ${state}'`)
  if (convertedState !== 'absent' && recommends === undefined)
    task.assume('packages that Debian only recommends are not installed here: name those that are needed')
  return { package: { names: [...names], ...(convertedState !== 'present' && { state: convertedState }) } }
}

const PACKAGE_STATES: { readonly [state: string]: 'present' | 'latest' | 'absent' | undefined } = {
  present: 'present',
  installed: 'present',
  latest: 'latest',
  absent: 'absent',
  removed: 'absent',
}

const convertService: ModuleConverter = (args, task) => {
  requireRootUser(task)
  args.ignore('daemon_reload', 'daemon-reload', 'no_block', 'use', 'force')
  args.requireDefaults({ scope: 'system', masked: false })
  const name = args.text('name', 'service', 'unit')
  const state = args.text('state')
  const enabled = args.flag('enabled') ?? task.atBoot.get(name ?? '')
  if (name === undefined) return { unneeded: 'systemd reads unit files that have changed before a restart' }
  if (state === undefined)
    throw new UnsupportedError("'enabled' without 'state': a service that starts at boot runs here, too")
  // runbook enables a running service at boot by default, so write `enabled` only if it differs.
  const rest = enabled === undefined || enabled === (state !== 'stopped') ? {} : { enabled }
  if (enabled === undefined)
    task.assume(
      "nothing is said of the boot: here a service that runs starts at boot, too, and one that is stopped does not; 'enabled' says otherwise",
    )
  if (state === 'restarted' || state === 'reloaded') {
    if (!task.isHandler)
      throw new UnsupportedError(
        `'state: ${state}' in every run: name under 'onChange' after which steps it is due`,
      )
    return { service: { name, state, ...rest } }
  }
  if (state !== 'started' && state !== 'stopped') throw new UnsupportedError(`'state: ${state}'`)
  return { service: { name, ...(state === 'stopped' && { state }), ...rest } }
}

const convertUser: ModuleConverter = (args, task) => {
  requireRootUser(task)
  args.requireDefaults({ remove: false, force: false, non_unique: false, local: false, move_home: false })
  args.requireDefaults({ generate_ssh_key: false, update_password: 'always' })
  // Pass the whole loop item, so that fields missing from an item stay unset.
  if (args.areAllLoopItemFields(['name', 'uid', 'group', 'shell', 'home', 'comment', 'state']))
    return { user: '${{ item }}' }
  const name = args.requireText('name', 'user')
  const state = args.text('state') ?? 'present'
  if (state === 'absent') {
    for (const key of ['groups', 'append', 'shell', 'uid', 'comment', 'home']) args.ignore(key)
    return { user: { name, state } }
  }
  const groups = args.list('groups')
  const appends = args.flag('append') === true
  const system = args.flag('system') === true
  const hasHome = args.flag('create_home', 'createhome') !== false
  if (!system && !hasHome) throw new UnsupportedError("'create_home: no'")
  if (system && hasHome)
    task.assume('an account of the system gets no home folder here: make one with `file` where it is needed')
  if (groups !== undefined && !appends)
    task.assume(
      "Ansible takes the account out of other groups, since 'append' is not said: here it stays in them",
    )
  const account: Exclude<OwnStep['user'], string | undefined> = { name, ...(system && { system }) }
  const uid = args.text('uid')
  if (uid !== undefined) account.uid = /^\d+$/.test(uid) ? Number(uid) : uid
  for (const key of ['group', 'shell', 'home', 'comment'] as const) {
    const value = args.text(key)
    if (value !== undefined) account[key] = value
  }
  const password = args.take('password')
  if (password !== undefined) {
    const isNamed = typeof password === 'string' && isVariableReference(password)
    const reference = isNamed ? convertString(password, task.names) : undefined
    if (reference === undefined || !reference.includes('secret('))
      throw new UnsupportedError(
        "a password is not copied: name where its hash is, as in password: 'env:HASH'",
      )
    account.password = reference
  }
  return { user: { ...account, ...(groups !== undefined && groups.length > 0 && { groups: [...groups] }) } }
}

const convertGroup: ModuleConverter = (args, task) => {
  requireRootUser(task)
  args.requireDefaults({ local: false, non_unique: false })
  const name = args.requireText('name')
  const state = args.text('state') ?? 'present'
  const gid = args.text('gid')
  const system = args.flag('system') === true
  if (state === 'absent') return { group: { name, state } }
  return {
    group: {
      name,
      ...(gid !== undefined && { gid: /^\d+$/.test(gid) ? Number(gid) : gid }),
      ...(system && { system }),
    },
  }
}

const convertAuthorizedKey: ModuleConverter = (args, task) => {
  args.requireDefaults({
    state: 'present',
    exclusive: false,
    manage_dir: true,
    follow: false,
    validate_certs: true,
  })
  const name = args.requireText('user')
  const given = args.take('key')
  const [, path] =
    /^\s*\{\{\s*lookup\(\s*['"](?:ansible\.builtin\.)?file['"]\s*,\s*['"]([^'"]+)['"]\s*\)\s*\}\}\s*$/.exec(
      stringifyValue(given),
    ) ?? []
  const found = path === undefined ? undefined : task.beside.find(path, 'files', task.role)
  const keys =
    path === undefined
      ? convertString(stringifyValue(given), task.names)
      : found && task.beside.read(found.path)
  if (keys === undefined) throw new UnsupportedError(`'${path ?? ''}' cannot be read`)
  if (/^https?:/.test(keys)) throw new UnsupportedError('keys from the web')
  const lines = keys.split('\n').map(line => line.trim())
  const publicKeys = lines.filter(line => line !== '' && !line.startsWith('#'))
  // Guard against copying a private key that was named by mistake.
  if (
    path !== undefined &&
    !publicKeys.every(line => /(^|\s)(ssh|ecdsa|sk)-[\w@.-]+ [A-Za-z0-9+/]/.test(line))
  )
    throw new UnsupportedError(`'${path}' has other lines than public keys`)
  return { user: { name, authorizedKeys: publicKeys } }
}

const convertCron: ModuleConverter = (args, task) => {
  args.ignore('backup')
  args.requireDefaults({ disabled: false, env: false })
  const jobName = args.requireText('name')
  const file = args.text('cron_file')
  const state = args.text('state') ?? 'present'
  const user = args.text('user') ?? task.user ?? 'root'
  const name = (file ?? jobName)
    .toLowerCase()
    .replaceAll(/[^a-z0-9_-]+/g, '-')
    .replaceAll(/^-|-$/g, '')
  if (file !== undefined && file !== name) throw new UnsupportedError(`the file '${file}'`)
  if (jobName.includes('${{') || name === '') throw new UnsupportedError('a name that differs by host')
  if (state === 'absent' && file === undefined)
    throw new UnsupportedError('removing a line from a crontab is not supported')
  const job = args.text('job', 'value')
  const special = args.text('special_time')
  const fields = [['minute'], ['hour'], ['day', 'dom'], ['month'], ['weekday', 'dow']].map(
    keys => args.text(...keys) ?? '*',
  )
  if (state === 'absent') return { cron: { name, state } }
  if (job === undefined) throw new UnsupportedError("there is no 'job'")
  // Cron treats an unescaped '%' as a newline, whereas runbook passes it on literally.
  if (/(?<!\\)%/.test(job)) throw new UnsupportedError("a '%' in the job, which ends the line there")
  if (file === undefined)
    task.assume(
      `where Ansible has run, the crontab of ${user} has the job already: take it out there, or it runs twice`,
    )
  return {
    cron: {
      name,
      schedule: special === undefined ? fields.join(' ') : `@${special}`,
      command: job.replaceAll('\\%', '%'),
      ...(user !== 'root' && { user }),
    },
  }
}

const convertSysctl: ModuleConverter = (args, task) => {
  requireRootUser(task)
  args.ignore('sysctl_set', 'reload', 'sysctl_file', 'ignoreerrors')
  args.requireDefaults({ state: 'present' })
  const value = args.requireText('value', 'val')
  return {
    sysctl: {
      name: args.requireText('name', 'key'),
      value: /^\d{1,15}$/.test(value) ? Number(value) : value,
    },
  }
}

const convertMount: ModuleConverter = (args, task) => {
  requireRootUser(task)
  args.requireDefaults({ dump: 0, passno: 0, boot: true, backup: false })
  const path = args.requireText('path', 'name')
  const state = args.text('state')
  const [source, type, options] = [args.text('src'), args.text('fstype'), args.text('opts')]
  if (state === 'absent') return { mount: { path, state } }
  if (state !== 'mounted') throw new UnsupportedError(`'state: ${state ?? ''}'`)
  if (source === undefined || type === undefined)
    throw new UnsupportedError("there is no 'src' or no 'fstype'")
  return { mount: { path, source, type, ...(options !== undefined && { options }) } }
}

const createSystemConverter =
  (key: 'hostname' | 'timezone'): ModuleConverter =>
  (args, task) => {
    requireRootUser(task)
    args.ignore('use')
    return { system: { [key]: args.requireText('name') } }
  }

const skipWithReason =
  (why: string): ModuleConverter =>
  () => ({ unneeded: why })

export const systemModules: { readonly [name: string]: ModuleConverter } = {
  apt: convertPackage,
  yum: convertPackage,
  dnf: convertPackage,
  package: convertPackage,
  service: convertService,
  systemd: convertService,
  systemd_service: convertService,
  user: convertUser,
  group: convertGroup,
  authorized_key: convertAuthorizedKey,
  cron: convertCron,
  sysctl: convertSysctl,
  mount: convertMount,
  hostname: createSystemConverter('hostname'),
  timezone: createSystemConverter('timezone'),
  debug: skipWithReason('runbook plan shows values'),
  setup: skipWithReason('hosts are asked anyhow'),
  ping: skipWithReason('hosts are asked anyhow'),
}
