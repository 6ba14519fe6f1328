import { type Arguments, callModule, FOLDER, type Subjects, writeFile } from './subject.ts'

const KEYS = [
  'ssh-ed25519 AAAAC3NzaC1lZDI1NTE5AAAAIA1 ann',
  'ssh-ed25519 AAAAC3NzaC1lZDI1NTE5AAAAIA1 other',
  'ssh-rsa AAAAB3NzaC1yc2EAAAADAQAB2 ben',
  'no-pty ssh-rsa AAAAB3NzaC1yc2EAAAADAQAB3',
]

const folders = ['/etc']

/** Packages whose installation scripts the cases replace by a line of `setup`. */
const WITH_TOOLS = { packages: 'apache2 cron iptables locales tzdata ufw' }

const LIST_JOBS = `{ crontab -l | sed 's/^/root: /'; crontab -u daemon -l | sed 's/^/daemon: /'
sed -E 's/^(@[a-z]+|([^ ]+ ){4}[^ ]+) ([a-z]+) /\\3: \\1 /' /etc/cron.d/job; } 2>/dev/null | grep -v '#' || :`

/** The modules for accounts and for the settings of a system. */
export const SYSTEM_CASES: Subjects = {
  group: {
    folders,
    draw: draw =>
      callModule(
        'group',
        {
          name: 'ann',
          ...draw.someKeys(40, {
            gid: [20_000, 20_001],
            system: [true, false],
            state: ['present', 'absent'],
          }),
        },
        ...draw.pick([], ['groupadd ann'], ['groupadd -g 20000 ann']),
      ),
  },
  user: {
    folders,
    draw: draw =>
      callModule(
        'user',
        {
          name: 'ann',
          home: `${FOLDER}/${draw.pick('home', 'home', 'home', 'other')}`,
          ...draw.someKeys(30, {
            uid: [20_000, 20_001],
            shell: ['/bin/bash'],
            comment: ['Ann A'],
            group: ['users'],
            groups: ['adm', 'news,adm', ['news'], ''],
          }),
          ...draw.someKeys(25, {
            system: [true],
            create_home: [false],
            state: ['absent', 'present'],
            remove: [true],
            append: [true],
          }),
        },
        ...draw.pick(
          [],
          [],
          ['groupadd ann'],
          ['useradd -m -d $PWD/home -G adm,mail -c Old ann'],
          ['useradd -u 20000 -d $PWD/home ann'],
        ),
      ),
  },
  authorized_key: {
    folders,
    draw(draw) {
      const lines = new Set(draw.several(3, () => draw.pick(KEYS[0], KEYS[2], KEYS[3], '# note')))
      const text = [...lines].map(line => `${line}\n`).join('')
      const file = ['mkdir -m 700 home/.ssh', `(umask 77; ${writeFile('home/.ssh/authorized_keys', text)})`]
      const args = {
        user: 'ann',
        key: draw.pick(...KEYS, `${KEYS[0]}\n${KEYS[2]}\n`),
        ...draw.someKeys(25, { state: ['absent'], exclusive: [true] }),
      }
      return callModule(
        'ansible.posix.authorized_key',
        args,
        'mkdir home; useradd -d $PWD/home ann',
        ...(draw.chance(65) ? file : []),
        'chown -R ann: home',
      )
    },
  },
  sysctl: {
    folders,
    inspect: { 'kernel value': 'sysctl -n net.ipv4.ip_forward net.ipv4.ip_local_port_range' },
    // These parameters belong to the sandbox's network namespace. The empty files keep Ansible from loading any others.
    draw: draw =>
      callModule(
        'ansible.posix.sysctl',
        {
          ...draw.pick<Arguments[]>(
            { name: 'net.ipv4.ip_forward', value: draw.pick(0, '1', true, 'no') },
            { name: 'net.ipv4.ip_local_port_range', value: '2000  3000' },
          ),
          ...draw.someKeys(30, { sysctl_set: [true], sysctl_file: ['/etc/sysctl.d/ours.conf'] }),
        },
        ': >/etc/sysctl.conf; : >/etc/sysctl.d/ours.conf',
        `sysctl -q net.ipv4.ip_forward=${draw.below(2)} net.ipv4.ip_local_port_range='4000 5000'`,
      ),
  },
  mount: {
    folders,
    inspect: {
      mounted: `findmnt -no FSTYPE,OPTIONS ${FOLDER}/f || :`,
      entries: `awk '{ $1 = $1; print }' /etc/fstab`,
    },
    draw: draw =>
      callModule(
        'ansible.posix.mount',
        {
          path: `${FOLDER}/f`,
          src: 'tmpfs',
          fstype: 'tmpfs',
          state: draw.pick('mounted', 'present', 'absent'),
          ...draw.someKeys(50, { opts: ['noexec', 'size=1m'] }),
        },
        writeFile(
          '/etc/fstab',
          `# note\n${draw.pick('', `tmpfs\t${FOLDER}/f\ttmpfs\tdefaults\t0\t0\n`, `tmpfs ${FOLDER}/f tmpfs nosuid 0 0\n`)}`,
        ),
        draw.pick(':', 'mkdir f', 'mkdir f; mount f || :'),
      ),
  },
  alternatives: {
    folders,
    draw: draw =>
      callModule(
        'community.general.alternatives',
        {
          name: 'tool',
          path: draw.pick('/bin/true', '/bin/false'),
          link: `${FOLDER}/tool`,
          ...draw.someKeys(40, { priority: [10, 70] }),
        },
        ...draw.several(
          2,
          () => `update-alternatives --install $PWD/tool tool ${draw.pick('/bin/true 10', '/bin/false 60')}`,
        ),
      ),
  },
  cron: {
    folders,
    machine: WITH_TOOLS,
    isSlow: true,
    inspect: { jobs: LIST_JOBS },
    draw: draw =>
      callModule(
        'cron',
        {
          name: 'job',
          job: draw.pick('/srv/backup', 'date +\\%F >/dev/null 2>&1'),
          user: draw.pick('root', 'daemon'),
          ...(draw.chance(20)
            ? { special_time: draw.pick('daily', 'reboot') }
            : draw.someKeys(30, { minute: [0, '*/5'], hour: ['1-3'], day: [1], weekday: ['mon'] })),
          ...draw.someKeys(30, { cron_file: ['job'], state: ['absent'] }),
        },
        'mkdir -p /var/spool/cron/crontabs; echo crontab:x:999: >>/etc/group',
      ),
  },
  timezone: {
    folders,
    machine: WITH_TOOLS,
    isSlow: true,
    draw: draw =>
      callModule(
        'community.general.timezone',
        { name: draw.pick('Etc/UTC', 'Europe/Berlin', 'Asia/Tokyo') },
        'echo Etc/UTC >/etc/timezone; ln -sf /usr/share/zoneinfo/Etc/UTC /etc/localtime',
      ),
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
        { name: draw.pick('de_DE', 'en_US.UTF-8') },
        writeFile('/etc/locale.gen', '# de_DE ISO-8859-1\n# en_US.UTF-8 UTF-8\n'),
      ),
  },
  apache2_module: {
    folders,
    machine: WITH_TOOLS,
    isSlow: true,
    draw: draw =>
      callModule(
        'community.general.apache2_module',
        { name: draw.pick('rewrite', 'proxy_http'), ...draw.someKeys(40, { state: ['absent'] }) },
        `mkdir -p /var/log/apache2 /var/lib/apache2 /run/apache2 /run/lock; a2enmod -q mpm_event authz_core ${draw.pick('', 'rewrite')}`,
      ),
  },
  iptables: {
    machine: WITH_TOOLS,
    isSlow: true,
    inspect: { rules: 'iptables -S' },
    draw: draw =>
      callModule(
        'iptables',
        draw.chance(5)
          ? { chain: 'FORWARD', policy: 'DROP' }
          : {
              chain: 'FORWARD',
              jump: draw.pick('ACCEPT', 'DROP'),
              protocol: 'tcp',
              ...draw.someKeys(35, {
                destination_port: [22, '80:90'],
                action: ['insert'],
                state: ['absent'],
              }),
              ...draw.someKeys(20, {
                source: ['192.0.2.0/24'],
                in_interface: ['lo'],
                ctstate: ['NEW,RELATED'],
                comment: ['a b'],
              }),
            },
        `iptables -F; iptables -P FORWARD ACCEPT; iptables -A FORWARD -p ${draw.pick('udp', 'tcp')} -j ACCEPT`,
      ),
  },
  ufw: {
    folders,
    machine: WITH_TOOLS,
    isSlow: true,
    draw: draw =>
      callModule(
        'community.general.ufw',
        draw.chance(20)
          ? draw.pick<Arguments[]>(
              { default: 'allow' },
              { default: 'deny', direction: 'outgoing' },
              { logging: 'high' },
            )
          : {
              rule: draw.pick('allow', 'allow', 'deny', 'limit'),
              port: draw.pick('22', '80'),
              ...draw.someKeys(30, {
                proto: ['tcp', 'udp'],
                src: ['192.0.2.0/24'],
                direction: ['out'],
                comment: ['a b'],
                delete: [true],
              }),
            },
        'cp /usr/share/ufw/iptables/*.rules /usr/share/ufw/ufw.conf /etc/ufw; sed -i s/^IPV6=yes/IPV6=no/ /etc/default/ufw',
      ),
  },
}
