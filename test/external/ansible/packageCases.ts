import type { Draw } from './draw.ts'
import {
  type Arguments,
  AWKWARD_TEXTS,
  callModule,
  type Case,
  FOLDER,
  printTask,
  type Subjects,
  writeFile,
} from './subject.ts'

const MAKE_KEYS = `export GNUPGHOME=$(mktemp -d); for name in lab other; do gpg -q --batch --passphrase '' --quick-generate-key $name rsa1024; done
gpg --export --armor lab >key.asc; gpg --export lab >key.gpg; gpg --export --armor >both.asc`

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
${MAKE_KEYS}
mkdir -p dists/b/main/binary-amd64; cp Packages dists/b/main/binary-amd64
{ printf 'Suite: b\\nDate: %s\\nSHA256:\\n' "$(date -Ru)"; echo " $(sha256sum <Packages | cut -c 1-64) $(wc -c <Packages) main/binary-amd64/Packages"; } | gpg --clearsign -u lab >dists/b/InRelease
busybox httpd -p 127.0.0.1:8000`,
}

export const EMPTY_HOST = `rm -rf /etc/apt/apt.conf.d/* /etc/apt/sources.list.d/* /etc/apt/trusted.gpg* /var/lib/apt/lists/*_* /var/lib/apt/extended_states; mkdir /etc/apt/trusted.gpg.d
echo 'Dir::Cache::pkgcache "";' >/etc/apt/apt.conf.d/uncached
: >/var/lib/dpkg/status; : >/var/lib/dpkg/triggers/File; echo 'deb [trusted=yes] file:/tmp/repo ./' >/etc/apt/sources.list`

/** Installs packages by dpkg, which is faster than apt. `lib` and `doc` count as dependencies if `app` is among them. */
function install(...files: readonly string[]): string {
  const marks = 'Package: %s\\nArchitecture: amd64\\nAuto-Installed: 1\\n\\n'
  return [
    'apt-get -qq update',
    ...(files.length > 0 ? [`dpkg -i ${files.map(file => `/tmp/repo/${file}.deb`).join(' ')}`] : []),
    ...(files.includes('app2.0') ? [`printf '${marks}' lib doc >/var/lib/apt/extended_states`] : []),
  ].join('; ')
}

const WITH_APP = install('lib1.1', 'doc1.0', 'app2.0')

export const onDebs = {
  machine: WITH_DEBS,
  folders: ['/etc'],
  isSlow: true,
  ignored: /^\/var\/lib\/(apt|dpkg)$|~$/,
  inspect: {
    packages: "dpkg-query -W -f '${Package} ${Version} ${Status}\\n'",
    automatic: 'apt-mark showauto 2>/dev/null',
  },
} as const

/** Debian's rpm with two versions of an empty package that recommends another. Covering apt's programs makes runbook take `tool`. */
function prepareRpms(tool: 'dnf' | 'zypper') {
  return {
    packages: `${tool} rpm createrepo-c`,
    prepare: `for program in apt-cache apt-get dpkg dpkg-query; do mount --bind /dev/null /usr/bin/$program; done
mkdir /tmp/repo; cd /tmp/repo
build() {
  printf "Name: $1\\nVersion: $2\\nRelease: 1\\nSummary: a\\nLicense: a\\nBuildArch: noarch\\n$3%%description\\n%%files\\n" >spec
  HOME=/tmp rpmbuild --quiet -bb -D '_tmppath /tmp' -D "_rpmdir $PWD" spec
}
build app 1.0; build app 2.0 'Recommends: doc\\n'; build doc 1.0
${MAKE_KEYS}; createrepo_c -q .; busybox httpd -p 127.0.0.1:8000`,
  }
}

export const onRpms = {
  machine: prepareRpms('dnf'),
  folders: ['/etc', '/root'],
  isSlow: true,
  ignored: /^\/var\/lib\/(dnf|rpm|zypp)$|\.(rpmdb|gnupg)$/,
  inspect: { packages: 'rpm -qa | sort' },
} as const

/** zypper does not install where `/` is read-only, so it gets an empty root with the sandbox's folders in it. */
const RUN_ZYPPER = `#!/usr/bin/env -S unshare --mount sh -e
mkdir -p /run/root; cd /run/root; mkdir -p run usr etc var tmp root proc dev; cp -Pn /bin /lib* /sbin . 2>/dev/null || :
for folder in usr etc var tmp root proc dev; do mount --rbind /$folder $folder; done
exec chroot . /usr/bin/zypper "$@"
`

const REPOSITORY = '[ours]\nname=ours\nenabled=1\ngpgcheck=0\nbaseurl=file:///tmp/repo\n'

function drawRpmTask(draw: Draw, module: string, fixed: Arguments, ...others: readonly Arguments[]): Case {
  return callModule(
    module,
    {
      ...fixed,
      ...draw.pick<Arguments[]>(
        { name: 'app', state: draw.pick('present', 'absent', 'latest') },
        draw.pick(...others),
      ),
    },
    module.endsWith('zypper')
      ? `mkdir -p /etc/zypp/repos.d; ${writeFile('/etc/zypp/repos.d/ours.repo', REPOSITORY)}`
      : writeFile('/etc/dnf/dnf.conf', `[main]\ngpgcheck=0\nreposdir=/none\n${REPOSITORY}`),
    draw.pick('rpm --initdb', 'rpm -i --force-debian /tmp/repo/noarch/app-1.0-1.noarch.rpm'),
  )
}

function drawApt(draw: Draw): Case {
  const option = draw.fewKeys(1, {
    install_recommends: [false, true],
    update_cache: [true],
    autoremove: [true],
  })
  const args = draw.pick<Arguments[]>(
    { name: 'app', ...option },
    draw.pick<Arguments[]>(
      { pkg: 'lib, doc' },
      { name: 'lib=1.0' },
      { name: 'lib=1.*' },
      { name: 'lib', state: 'latest' },
    ),
    { name: ['doc', 'app'], state: 'absent', ...draw.someKeys(50, { purge: [true], autoremove: [true] }) },
    draw.pick<Arguments[]>(
      { deb: '/tmp/repo/app2.0.deb' },
      { deb: 'http://127.0.0.1:8000/lib1.1.deb' },
      { upgrade: 'dist' },
      { autoremove: true },
    ),
  )
  return callModule(
    'apt',
    args,
    EMPTY_HOST,
    draw.pick(install('lib1.0'), WITH_APP, `${WITH_APP}; dpkg -r app`),
  )
}

/** pip from the system serves as the environment's own, which saves the seconds that installing it takes. */
const WITH_PIP = {
  ...WITH_DEBS,
  standIns: {
    '/usr/bin/virtualenv': `#!/bin/sh\nfor last; do :; done; [ "$1" = --help ] && exit\npython3 -m venv --without-pip --system-site-packages "$last"\nprintf '#!/bin/sh\\nexec "\${0%%/*}/python" -m pip "$@"\\n' >"$last/bin/pip"; chmod +x "$last/bin/pip"\n`,
  },
}

export const PACKAGE_CASES: Subjects = {
  dnf: {
    ...onRpms,
    draw: draw =>
      drawRpmTask(
        draw,
        'dnf',
        { disable_gpg_check: true },
        { name: 'app-1.*' },
        { name: 'app-2.0' },
        { name: '*', state: 'latest' },
        { name: 'http://127.0.0.1:8000/noarch/app-2.0-1.noarch.rpm' },
      ),
  },
  // Debian has no yum 3, so Ansible's `yum` works through dnf, as on RHEL 8 and later.
  yum: {
    ...onRpms,
    draw: draw =>
      drawRpmTask(
        draw,
        'yum',
        { use_backend: 'dnf' },
        { name: 'app,doc', state: 'installed' },
        { name: ['app'], state: 'removed' },
      ),
  },
  zypper: {
    ...onRpms,
    machine: { ...prepareRpms('zypper'), standIns: { '/usr/sbin/zypper': RUN_ZYPPER } },
    draw: draw =>
      drawRpmTask(
        draw,
        'community.general.zypper',
        {},
        { name: ['app', 'doc'] },
        { name: 'app=2.0-1' },
        { name: 'app', update_cache: true },
        { name: '*', state: 'latest' },
      ),
  },
  apt: { ...onDebs, draw: drawApt },
  package: {
    ...onDebs,
    draw: draw =>
      callModule(
        'package',
        {
          name: draw.pick('app', ['lib', 'doc']),
          use: 'apt',
          state: draw.pick('present', 'absent', 'latest'),
        },
        EMPTY_HOST,
        draw.pick(install('lib1.0'), WITH_APP),
      ),
  },
  package_facts: {
    ...onDebs,
    onlyReads: true,
    draw: draw => ({
      setup: [
        EMPTY_HOST,
        draw.pick(
          install('lib1.0'),
          WITH_APP,
          `${WITH_APP}; dpkg -r app`,
          `${install('lib1.0')}; dpkg --unpack /tmp/repo/app2.0.deb`,
        ),
      ],
      tasks: [
        { package_facts: draw.fewKeys(1, { manager: ['apt', 'auto'] }) },
        printTask(
          draw.pick(
            "{{ 'app' in ansible_facts.packages }} {{ packages.lib[0].version }}",
            '{{ packages | sort }}',
          ),
        ),
      ],
    }),
  },
  dpkg_selections: {
    ...onDebs,
    draw: draw =>
      callModule(
        'dpkg_selections',
        { name: draw.pick('lib', 'lib:all'), selection: draw.pick('hold', 'install', 'deinstall', 'purge') },
        EMPTY_HOST,
        `dpkg -i /tmp/repo/lib1.0.deb${draw.pick('', '; echo lib hold | dpkg --set-selections')}`,
      ),
  },
  debconf: {
    isSlow: true,
    inspect: { answers: 'cat /var/cache/debconf/config.dat' },
    draw: draw =>
      callModule(
        'debconf',
        {
          name: 'ours',
          question: 'ours/q',
          ...draw.pick<Arguments[]>(
            { vtype: 'string', value: draw.pick('a', '', 5, ...AWKWARD_TEXTS) },
            { vtype: draw.pick('select', 'multiselect'), value: 'a, b' },
            { vtype: 'boolean', value: draw.pick(true, 'false', 'yes') },
          ),
        },
        `cd /var/cache/debconf; : >templates.dat; : >config.dat${draw.pick('', '; echo ours ours/q string a | debconf-set-selections')}`,
      ),
  },
  pip: {
    machine: WITH_PIP,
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
            { name: ['Tool>=0.5'], virtualenv_python: 'python3' },
            { name: 'tool', state: 'latest' },
            { requirements: `${FOLDER}/wanted` },
          ),
          virtualenv: `${FOLDER}/env`,
          extra_args: '--no-index --find-links /tmp/repo',
        },
        'echo tool >wanted',
      ),
  },
}
