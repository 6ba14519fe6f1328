import type { OwnStep } from '../../../playbook/schema.gen.ts'
import { byRoot } from './becoming.ts'
import { shown } from './meaning.ts'
import type { Module } from './task.ts'
import { isReference, wordsOf } from './texts.ts'
import { Untold } from './untold.ts'

const packages: Module = (args, task) => {
  byRoot(task)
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
  if (recommends === true) throw new Untold("'install_recommends'")
  const upgrade = args.take('upgrade')
  const names = args.list('name', 'package', 'pkg')
  const state = args.text('state') ?? 'present'
  const isUpgrade = upgrade !== undefined && !['no', 'false'].includes(shown(upgrade))
  if (isUpgrade || (names?.length === 1 && names[0] === '*' && state === 'latest')) {
    if (isUpgrade && names !== undefined) throw new Untold("'upgrade' of some packages")
    return { package: { upgrade: 'all' } }
  }
  if (names === undefined) return { unneeded: 'package sources are read where something is installed' }
  const invalid = names.find(
    name => !/^(\$\{\{.*\}\}|[A-Za-z0-9][A-Za-z0-9.+:_-]*(=[A-Za-z0-9.+:~_-]+)?)$/.test(name),
  )
  if (invalid !== undefined) throw new Untold(`'${invalid}' is not a valid package name`)
  const convertedState = STATES[state]
  if (convertedState === undefined) throw new Untold(`'state: ${state}'`)
  if (convertedState !== 'absent' && recommends === undefined)
    task.assume('packages that Debian only recommends are not installed here: name those that are needed')
  return { package: { names: [...names], ...(convertedState !== 'present' && { state: convertedState }) } }
}

const STATES: { readonly [state: string]: 'present' | 'latest' | 'absent' | undefined } = {
  present: 'present',
  installed: 'present',
  latest: 'latest',
  absent: 'absent',
  removed: 'absent',
}

const service: Module = (args, task) => {
  byRoot(task)
  args.ignore('daemon_reload', 'daemon-reload', 'no_block', 'use', 'force')
  args.requireDefaults({ scope: 'system', masked: false })
  const name = args.text('name', 'service', 'unit')
  const state = args.text('state')
  const enabled = args.flag('enabled') ?? task.atBoot.get(name ?? '')
  if (name === undefined) return { unneeded: 'systemd reads unit files that have changed before a restart' }
  if (state === undefined)
    throw new Untold("'enabled' without 'state': a service that starts at boot runs here, too")
  // runbook enables a running service at boot by default, so write `enabled` only if it differs.
  const rest = enabled === undefined || enabled === (state !== 'stopped') ? {} : { enabled }
  if (enabled === undefined)
    task.assume(
      "nothing is said of the boot: here a service that runs starts at boot, too, and one that is stopped does not; 'enabled' says otherwise",
    )
  if (state === 'restarted' || state === 'reloaded') {
    if (!task.isHandler)
      throw new Untold(`'state: ${state}' in every run: name under 'onChange' after which steps it is due`)
    return { service: { name, state, ...rest } }
  }
  if (state !== 'started' && state !== 'stopped') throw new Untold(`'state: ${state}'`)
  return { service: { name, ...(state === 'stopped' && { state }), ...rest } }
}

const user: Module = (args, task) => {
  byRoot(task)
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
  if (!system && !hasHome) throw new Untold("'create_home: no'")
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
    const isNamed = typeof password === 'string' && isReference(password)
    const reference = isNamed ? wordsOf(password, task.names) : undefined
    if (reference === undefined || !reference.includes('secret('))
      throw new Untold("a password is not copied: name where its hash is, as in password: 'env:HASH'")
    account.password = reference
  }
  return { user: { ...account, ...(groups !== undefined && groups.length > 0 && { groups: [...groups] }) } }
}

const group: Module = (args, task) => {
  byRoot(task)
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

const authorized_key: Module = (args, task) => {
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
      shown(given),
    ) ?? []
  const found = path === undefined ? undefined : task.beside.find(path, 'files', task.role)
  const keys = path === undefined ? wordsOf(shown(given), task.names) : found && task.beside.read(found.path)
  if (keys === undefined) throw new Untold(`'${path ?? ''}' cannot be read`)
  if (/^https?:/.test(keys)) throw new Untold('keys from the web')
  const lines = keys.split('\n').map(line => line.trim())
  const publicKeys = lines.filter(line => line !== '' && !line.startsWith('#'))
  // Guard against copying a private key that was named by mistake.
  if (
    path !== undefined &&
    !publicKeys.every(line => /(^|\s)(ssh|ecdsa|sk)-[\w@.-]+ [A-Za-z0-9+/]/.test(line))
  )
    throw new Untold(`'${path}' has other lines than public keys`)
  return { user: { name, authorizedKeys: publicKeys } }
}

const cron: Module = (args, task) => {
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
  if (file !== undefined && file !== name) throw new Untold(`the file '${file}'`)
  if (jobName.includes('${{') || name === '') throw new Untold('a name that differs by host')
  if (state === 'absent' && file === undefined)
    throw new Untold('removing a line from a crontab is not supported')
  const job = args.text('job', 'value')
  const special = args.text('special_time')
  const fields = [['minute'], ['hour'], ['day', 'dom'], ['month'], ['weekday', 'dow']].map(
    keys => args.text(...keys) ?? '*',
  )
  if (state === 'absent') return { cron: { name, state } }
  if (job === undefined) throw new Untold("there is no 'job'")
  // Cron treats an unescaped '%' as a newline, whereas runbook passes it on literally.
  if (/(?<!\\)%/.test(job)) throw new Untold("a '%' in the job, which ends the line there")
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

const sysctl: Module = (args, task) => {
  byRoot(task)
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

const mount: Module = (args, task) => {
  byRoot(task)
  args.requireDefaults({ dump: 0, passno: 0, boot: true, backup: false })
  const path = args.requireText('path', 'name')
  const state = args.text('state')
  const [source, type, options] = [args.text('src'), args.text('fstype'), args.text('opts')]
  if (state === 'absent') return { mount: { path, state } }
  if (state !== 'mounted') throw new Untold(`'state: ${state ?? ''}'`)
  if (source === undefined || type === undefined) throw new Untold("there is no 'src' or no 'fstype'")
  return { mount: { path, source, type, ...(options !== undefined && { options }) } }
}

const system =
  (key: 'hostname' | 'timezone'): Module =>
  (args, task) => {
    byRoot(task)
    args.ignore('use')
    return { system: { [key]: args.requireText('name') } }
  }

const nothing =
  (why: string): Module =>
  () => ({ unneeded: why })

export const systemModules: { readonly [name: string]: Module } = {
  apt: packages,
  yum: packages,
  dnf: packages,
  package: packages,
  service,
  systemd: service,
  systemd_service: service,
  user,
  group,
  authorized_key,
  cron,
  sysctl,
  mount,
  hostname: system('hostname'),
  timezone: system('timezone'),
  debug: nothing('runbook plan shows values'),
  setup: nothing('hosts are asked anyhow'),
  ping: nothing('hosts are asked anyhow'),
}
