import type { Draw } from './draw.ts'
import { type Arguments, callModule, type Case, FILE, FOLDER, type Subjects, writeFile } from './subject.ts'

const folders = ['/etc']

/** Packages whose installation scripts the cases replace by a line of `setup`. */
export const WITH_TOOLS = { packages: 'apache2 cron iptables locales tzdata ufw' }

/** The sandbox must not load modules into this machine's kernel. A folder in /sys/module stands for a loaded module. */
const WITH_MODULES = {
  prepare: 'mount -t tmpfs none /sys/module',
  standIns: {
    '/usr/sbin/modprobe': '#!/bin/sh\n[ "$1" != none ] && mkdir -p "/sys/module/$(echo "$1" | tr - _)"\n',
  },
  python: `import builtins, io, os
usual = open
def open_kernel_list(path, *args, **options):
    if path == '/proc/modules': return io.StringIO(''.join(f'{name} 1\\n' for name in os.listdir('/sys/module')))
    return io.StringIO() if str(path).endswith('/modules.builtin') else usual(path, *args, **options)
builtins.open = open_kernel_list`,
}

/** The sandbox has no SELinux. Ansible's libraries and runbook's programs keep each boolean in the files now/NAME and boot/NAME. */
const WITH_BOOLEANS = {
  standIns: {
    '/usr/sbin/getsebool': `#!/bin/sh\nread -r value <"${FOLDER}/now/$1" && echo "$1 --> $value"\n`,
    '/usr/sbin/setsebool': `#!/bin/sh\ncd ${FOLDER}; if [ "$1" = -P ]; then shift; echo "$2" >"boot/$1"; fi; echo "$2" >"now/$1"\n`,
    '/usr/lib/python3/dist-packages/selinux.py': `import os, pathlib
def get(when, name): return int(pathlib.Path('${FOLDER}', when, name).read_text() == 'on\\n')
def put(when, name, value): return pathlib.Path('${FOLDER}', when, name).write_text('on\\n' if value else 'off\\n') * 0
def is_selinux_enabled(): return 1
def security_get_boolean_names(): return 0, os.listdir('${FOLDER}/now')
def security_get_boolean_active(name): return get('now', name)
def security_set_boolean(name, value): return put('now', name, value)
def security_commit_booleans(): pass
`,
    '/usr/lib/python3/dist-packages/semanage.py': `from selinux import get, put
def __getattr__(name):
    if name.startswith('semanage_'): return lambda *args: 1
    raise AttributeError(name)
def semanage_bool_create(handle): return 0, {}
def semanage_bool_set_name(handle, boolean, name): return boolean.update(name=name) or 0
def semanage_bool_key_extract(handle, boolean): return 0, boolean['name']
def semanage_bool_exists(handle, name): return 0, True
def semanage_bool_query(handle, name): return 0, {'value': get('boot', name)}
def semanage_bool_get_value(boolean): return boolean['value']
def semanage_bool_set_value(boolean, value): boolean['value'] = value
def semanage_bool_modify_local(handle, name, boolean): return put('boot', name, boolean['value'])
def semanage_bool_set_active(handle, name, boolean): return put('now', name, boolean['value'])
`,
  },
}

const LIST_JOBS = String.raw`cd /var/spool/cron/crontabs; awk 'FILENAME ~ /^\// { n = /^@/ ? 2 : 6; user = $n; sub(" " user " ", " ") }
!/^#|^$/ { print (FILENAME ~ /^\// ? user : FILENAME) ": " $0 | "sort" }' $(ls) $(ls -d /etc/cron.d/job* 2>/dev/null) /dev/null`

function drawCron(draw: Draw): Case {
  const time = draw.chance(20)
    ? { special_time: draw.pick('daily', 'reboot', 'annually') }
    : draw.fewKeys(2, { minute: [0, '*/5'], hour: ['1-3,5'], day: [1], month: ['jan'], weekday: ['mon', 7] })
  const args = {
    name: draw.pick('job', "Job: é 'b'"),
    job: draw.pick('/srv/backup', 'date +\\%F >/dev/null 2>&1', `echo "é  'a'" \`id\` # b`),
    ...time,
    ...draw.pick<Arguments[]>({}, { user: 'daemon' }, { user: 'root', cron_file: 'job' }),
    ...draw.someKeys(10, { state: ['absent'] }),
  }
  return callModule('cron', args, 'mkdir -p /var/spool/cron/crontabs; echo crontab:x:999: >>/etc/group')
}

function drawMount(draw: Draw): Case {
  const path = draw.chance(90) ? FILE : `${FILE} é`
  const field = path.replace(' ', '\\040')
  const entries = [
    `tmpfs\t${field}\ttmpfs\tdefaults\t0\t0`,
    `tmpfs ${field} tmpfs nosuid 0 0`,
    `old ${field} tmpfs defaults`,
  ]
  const args = {
    path,
    src: draw.pick('tmpfs', 'é'),
    fstype: 'tmpfs',
    state: draw.pick('mounted', 'present', 'absent'),
    ...draw.someKeys(60, { opts: ['noexec', 'size=1m,nosuid'] }),
  }
  return callModule(
    'ansible.posix.mount',
    args,
    writeFile('/etc/fstab', `# tmpfs ${FILE} tmpfs\n${draw.pick('', ...entries.map(entry => `${entry}\n`))}`),
    draw.pick(':', `mkdir '${path}'; mount '${path}' || :`),
  )
}

/** The modules for the settings of a system. */
export const SYSTEM_CASES: Subjects = {
  sysctl: {
    folders,
    inspect: { 'kernel value': 'cd /proc/sys/net/ipv4; cat ip_forward ip_local_port_range ip_default_ttl' },
    // These parameters belong to the sandbox's network namespace. The empty files keep Ansible from loading any others.
    draw: draw =>
      callModule(
        'ansible.posix.sysctl',
        {
          ...draw.pick<Arguments[]>(
            {
              name: draw.pick('net.ipv4.ip_forward', 'net/ipv4/ip_forward'),
              value: draw.pick(0, '1', true, 'no'),
            },
            { key: ' net.ipv4.ip_default_ttl', val: draw.pick(64, ' 65', '100') },
            { name: 'net.ipv4.ip_local_port_range', value: draw.pick('2000  3000', '4000\t5000') },
          ),
          ...draw.someKeys(30, {
            sysctl_set: [true],
            sysctl_file: ['/etc/sysctl.d/ours.conf'],
            reload: [false],
          }),
        },
        ': >/etc/sysctl.conf; : >/etc/sysctl.d/ours.conf; cd /proc/sys/net/ipv4',
        `echo ${draw.below(2)} >ip_forward; echo 4000 5000 >ip_local_port_range; echo 64 >ip_default_ttl`,
      ),
  },
  mount: {
    folders,
    inspect: {
      mounted: `grep ${FOLDER} /proc/mounts || :`,
      entries: `awk '!/^#/ { $5 += 0; $6 += 0 } 1' /etc/fstab`,
    },
    draw: drawMount,
  },
  alternatives: {
    folders,
    draw: draw =>
      callModule(
        'community.general.alternatives',
        {
          name: 'tool',
          path: draw.pick('/bin/true', '/bin/false', '/usr/bin/['),
          ...draw.someKeys(70, { link: [`${FOLDER}/tool`, `${FOLDER}/other é`] }),
          ...draw.someKeys(40, { priority: [10, '70', 0] }),
        },
        ...draw
          .pick([], ['/bin/true 10'], ['/bin/true 10', '/bin/false 60'])
          .map(entry => `update-alternatives --install $PWD/tool tool ${entry}`),
        draw.pick(':', 'update-alternatives --set tool /bin/true || :'),
      ),
  },
  cron: { folders, machine: WITH_TOOLS, isSlow: true, inspect: { jobs: LIST_JOBS }, draw: drawCron },
  timezone: {
    folders,
    machine: WITH_TOOLS,
    isSlow: true,
    draw(draw) {
      const before = draw.pick('Etc/UTC', 'Asia/Tokyo')
      const name = draw.pick(
        'Etc/UTC',
        'UTC',
        'Europe/Berlin',
        'Etc/GMT+1',
        'America/Argentina/La_Rioja',
        'US/Eastern',
      )
      const setup = `echo ${before} >/etc/timezone; ln -sf /usr/share/zoneinfo/${before} /etc/localtime`
      return callModule('community.general.timezone', { name }, setup)
    },
  },
  locale_gen: {
    folders: ['/etc', '/usr/lib/locale'],
    machine: WITH_TOOLS,
    isSlow: true,
    ignored: /locale-archive/,
    inspect: { locales: 'locale -a' },
    draw: draw =>
      callModule(
        'community.general.locale_gen',
        { name: draw.pick('de_DE', 'de_DE@euro') },
        writeFile(
          '/etc/locale.gen',
          `# C.UTF-8 UTF-8\n${draw.pick('# ', '#', '')}de_DE ISO-8859-1\n# de_DE@euro ISO-8859-15\n`,
        ),
      ),
  },
  apache2_module: {
    folders,
    machine: WITH_TOOLS,
    isSlow: true,
    draw: draw =>
      callModule(
        'community.general.apache2_module',
        {
          name: draw.pick('rewrite', 'proxy_http', 'proxy', 'autoindex'),
          ...draw.pick<Arguments[]>({}, { state: 'absent' }, { state: 'absent', force: true }),
        },
        `mkdir -p /var/log/apache2 /var/lib/apache2 /run/apache2 /run/lock; a2enmod -q mpm_event authz_core ${draw.pick('', 'rewrite proxy')}`,
      ),
  },
  modprobe: {
    folders: ['/etc', '/sys/module'],
    machine: WITH_MODULES,
    failsAlike: true,
    draw: draw =>
      callModule(
        'community.general.modprobe',
        {
          name: draw.pick('overlay', 'br_netfilter', 'br-netfilter', '8021q', 'ip_vs', 'none'),
          ...draw.someKeys(40, { state: ['present'], params: [''] }),
        },
        `mkdir -p ${draw.pick('.', '/sys/module/overlay', '/sys/module/br_netfilter', '/sys/module/ip_vs_rr')}`,
      ),
  },
  seboolean: {
    machine: WITH_BOOLEANS,
    draw(draw) {
      const name = draw.pick('httpd_can_network_connect', 'nis_enabled')
      const args = {
        name,
        state: draw.pick(true, false, 'on', 'no', 1),
        ...draw.someKeys(70, { persistent: [true, 'no'] }),
      }
      const values = ['now', 'boot'].map(when => `echo ${draw.pick('on', 'off')} >${when}/${name}`)
      return callModule('ansible.posix.seboolean', args, 'mkdir now boot', ...values)
    },
  },
}
