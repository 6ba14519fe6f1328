import { type Arguments, callModule, FOLDER, printTask, type Subjects, writeFile } from './subject.ts'

/** A repository of three empty packages, and a host that knows no other: `app` needs `lib` and recommends `doc`. */
const WITH_DEBS = {
  packages: 'python3-apt python3-pip python3-venv gnupg',
  prepare: `mkdir /tmp/repo; cd /tmp/repo
build() {
  mkdir -p $1/DEBIAN $1/etc; echo $2 >$1/etc/$1.conf; echo /etc/$1.conf >$1/DEBIAN/conffiles
  printf "Package: $1\\nVersion: $2\\nArchitecture: all\\nMaintainer: a\\nDescription: a\\n$3" >$1/DEBIAN/control
  dpkg-deb -Znone -b $1 $1$2.deb
  { cat $1/DEBIAN/control; printf 'Filename: ./%s\\nSize: %s\\nSHA256: %s\\n\\n' $1$2.deb $(wc -c <$1$2.deb) $(sha256sum <$1$2.deb | cut -c 1-64); } >>Packages
}
build app 2.0 'Depends: lib\\nRecommends: doc\\n'; build lib 1.0; build lib 1.1; build doc 1.0
mkdir -p wheel/tool-1.0.dist-info; (cd wheel; : >tool.py; cd tool-1.0.dist-info; : >RECORD; printf 'Metadata-Version: 2.1\\nName: tool\\nVersion: 1.0\\n' >METADATA
printf 'Wheel-Version: 1.0\\nRoot-Is-Purelib: true\\nTag: py3-none-any\\n' >WHEEL; cd ..; python3 -m zipfile -c ../tool-1.0-py3-none-any.whl *)
export GNUPGHOME=$(mktemp -d); gpg -q --batch --passphrase '' --quick-generate-key lab ed25519; gpg --export --armor >key.asc
busybox httpd -p 127.0.0.1:8000`,
}

const EMPTY_HOST = `rm -rf /etc/apt/apt.conf.d/* /etc/apt/sources.list.d/* /etc/apt/trusted.gpg* /var/lib/apt/lists/*_* /var/lib/apt/extended_states; mkdir /etc/apt/trusted.gpg.d
echo 'Dir::Cache::pkgcache "";' >/etc/apt/apt.conf.d/uncached
: >/var/lib/dpkg/status; : >/var/lib/dpkg/triggers/File; echo 'deb [trusted=yes] file:/tmp/repo ./' >/etc/apt/sources.list`

const INSTALL = 'apt-get -qq update; apt-get -qq install'

const onDebs = {
  machine: WITH_DEBS,
  folders: ['/etc'],
  isSlow: true,
  ignored: /^\/var\/lib\/(apt|dpkg)$|~$/,
  inspect: {
    packages: "dpkg-query -W -f '${Package} ${Version} ${Status}\\n'",
    automatic: 'apt-mark showauto 2>/dev/null',
  },
} as const

/** Debian's dnf and rpm with two versions of an empty package. Covering apt's programs makes runbook take dnf. */
const WITH_RPMS = {
  packages: 'dnf rpm createrepo-c',
  prepare: `for program in apt-cache apt-get dpkg dpkg-query; do mount --bind /dev/null /usr/bin/$program; done
mkdir /tmp/repo; cd /tmp/repo
for version in 1.0 2.0; do
  printf 'Name: app\\nVersion: %s\\nRelease: 1\\nSummary: a\\nLicense: a\\nBuildArch: noarch\\n%%description\\n%%files\\n' $version >app.spec
  HOME=/tmp rpmbuild --quiet -bb -D '_tmppath /tmp' -D "_rpmdir $PWD" app.spec
done
createrepo_c -q .; busybox httpd -p 127.0.0.1:8000`,
}

const DNF_SETTINGS = '[main]\ngpgcheck=0\nreposdir=/none\n[ours]\nname=ours\nbaseurl=file:///tmp/repo\n'

export const PACKAGE_CASES: Subjects = {
  dnf: {
    machine: WITH_RPMS,
    folders: ['/etc', '/root'],
    isSlow: true,
    ignored: /^\/var\/lib\/(dnf|rpm)$|\.rpmdb$/,
    inspect: { packages: 'rpm -qa' },
    draw: draw =>
      callModule(
        'dnf',
        {
          disable_gpg_check: true,
          ...draw.pick<Arguments[]>(
            { name: 'app', state: draw.pick('present', 'absent', 'latest') },
            { name: draw.pick('app-1.*', 'app-2.*', 'http://127.0.0.1:8000/noarch/app-2.0-1.noarch.rpm') },
          ),
        },
        writeFile('/etc/dnf/dnf.conf', DNF_SETTINGS),
        draw.pick('rpm --initdb', 'rpm -i --force-debian /tmp/repo/noarch/app-1.0-1.noarch.rpm'),
      ),
  },
  apt: {
    ...onDebs,
    draw: draw =>
      callModule(
        'apt',
        {
          ...draw.pick<Arguments[]>(
            { name: draw.pick('app', 'lib', 'app,doc', 'lib=1.0', 'lib=1.*') },
            { name: draw.pick('app', 'lib'), state: 'latest' },
            {
              name: draw.pick('app', ['doc', 'app']),
              state: 'absent',
              ...draw.someKeys(50, { purge: [true], autoremove: [true] }),
            },
            { deb: draw.pick('/tmp/repo/app2.0.deb', 'http://127.0.0.1:8000/lib1.1.deb') },
          ),
          ...draw.someKeys(25, { install_recommends: [false, true] }),
        },
        EMPTY_HOST,
        `${INSTALL} ${draw.pick('', '', 'app', 'lib=1.0', 'app; dpkg -r app')}`,
      ),
  },
  package: {
    ...onDebs,
    draw: draw =>
      callModule(
        'package',
        { name: 'app', use: 'apt', state: draw.pick('present', 'absent') },
        EMPTY_HOST,
        `${INSTALL} ${draw.pick('', 'app')}`,
      ),
  },
  package_facts: {
    ...onDebs,
    draw: draw => ({
      setup: [EMPTY_HOST, `${INSTALL} ${draw.pick('lib', 'app', 'app; dpkg -r app')}`],
      tasks: [
        { package_facts: { manager: 'apt' } },
        printTask("{{ 'app' in ansible_facts.packages }} {{ packages.lib[0].version }}"),
      ],
    }),
  },
  dpkg_selections: {
    ...onDebs,
    draw: draw =>
      callModule(
        'dpkg_selections',
        { name: 'lib', selection: draw.pick('hold', 'install') },
        EMPTY_HOST,
        `dpkg -i /tmp/repo/lib1.0.deb${draw.pick('', '; apt-mark hold lib')}`,
      ),
  },
  apt_repository: {
    ...onDebs,
    draw: draw =>
      callModule(
        'apt_repository',
        {
          repo: draw.pick(
            'deb http://127.0.0.1:8000/a/ b main',
            'deb [arch=amd64]  https://a.example.org/b-c d e f',
          ),
          update_cache: false,
          ...draw.someKeys(40, { filename: ['ours'], state: ['absent'], mode: ['0640'] }),
        },
        EMPTY_HOST,
        draw.pick(':', 'echo "deb http://127.0.0.1:8000/a/ b main" >/etc/apt/sources.list.d/ours.list'),
      ),
  },
  apt_key: {
    ...onDebs,
    folders: ['/etc', '/root'],
    ignored: /^\/var\/lib\/(apt|dpkg)$|~$|\.(gpg|gnupg)$/,
    inspect: {
      keys: `for ring in '' ${FOLDER}/ring.gpg; do apt-key \${ring:+--keyring $ring} list 2>/dev/null | grep -c ^pub || :; done`,
    },
    draw: draw =>
      callModule(
        'apt_key',
        {
          ...draw.pick<Arguments[]>({ url: 'http://127.0.0.1:8000/key.asc' }, { file: '/tmp/repo/key.asc' }),
          ...draw.someKeys(30, { keyring: [`${FOLDER}/ring.gpg`] }),
        },
        EMPTY_HOST,
      ),
  },
  debconf: {
    isSlow: true,
    inspect: { answers: 'debconf-show ours' },
    draw: draw =>
      callModule(
        'debconf',
        {
          name: 'ours',
          question: 'ours/q',
          ...draw.pick<Arguments[]>(
            { vtype: 'string', value: draw.pick('a', 'b c', '') },
            { vtype: 'boolean', value: draw.pick(true, 'false') },
          ),
        },
        draw.pick(':', 'echo ours ours/q string a | debconf-set-selections'),
      ),
  },
  pip: {
    machine: WITH_DEBS,
    isSlow: true,
    ignored: /\/env$/,
    inspect: { installed: `ls ${FOLDER}/env/lib/*/site-packages` },
    draw: draw =>
      callModule(
        'pip',
        {
          ...draw.pick<Arguments[]>(
            { name: 'tool' },
            { name: 'tool', version: '1.0' },
            { name: 'tool', state: 'latest' },
            { requirements: `${FOLDER}/wanted` },
          ),
          virtualenv: `${FOLDER}/env`,
          virtualenv_command: 'python3 -m venv',
          extra_args: '--no-index --find-links /tmp/repo',
        },
        'echo tool >wanted',
      ),
  },
  yum_repository: {
    folders: ['/etc'],
    draw: draw =>
      callModule(
        'yum_repository',
        {
          name: 'ours',
          description: 'Our packages',
          baseurl: draw.pick('https://a.example.org/$basearch', [
            'https://a.example.org',
            'https://b.example.org',
          ]),
          ...draw.someKeys(30, {
            gpgcheck: [true, 'no'],
            enabled: [0],
            gpgkey: ['file:///a', ['file:///a', 'file:///b']],
            exclude: [['a', 'b*']],
            priority: [9],
          }),
          ...draw.someKeys(15, {
            file: ['other'],
            state: ['absent'],
            mode: ['0600'],
            proxy: ['http://proxy.example.org'],
          }),
        },
        'mkdir -p /etc/yum.repos.d',
        draw.pick(
          ':',
          writeFile('/etc/yum.repos.d/ours.repo', `[${draw.pick('ours', 'theirs')}]\nname = old\n`),
        ),
      ),
  },
}
