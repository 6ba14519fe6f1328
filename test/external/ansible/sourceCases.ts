import type { Draw } from './draw.ts'
import { URL } from './fixtures.ts'
import { EMPTY_HOST, onDebs, onRpms } from './packageCases.ts'
import { type Arguments, callModule, type Case, FOLDER, type Subjects, writeFile } from './subject.ts'

const SOURCE = `deb ${URL}/a/ b main`

function drawYumRepository(draw: Draw): Case {
  const urls = ['https://a.example.org/$basearch', ['https://a.example.org', 'https://b.example.org/a%20b']]
  const flags = [true, 'no', 0, 'yes']
  const args = {
    name: draw.pick('ours', 'ours', 'Ours-1.x'),
    description: draw.pick('Our packages', "é 'a' - $releasever #1"),
    ...draw.pick<Arguments[]>(
      { baseurl: draw.pick(...urls) },
      { [draw.pick('metalink', 'mirrorlist')]: 'https://a.example.org/?a=1&b' },
    ),
    ...draw.someKeys(15, {
      ...Object.fromEntries(
        'enabled gpgcheck repo_gpgcheck module_hotfixes skip_if_unavailable sslverify'
          .split(' ')
          .map(key => [key, flags]),
      ),
      gpgkey: ['file:///a', ['file:///a', 'file:///b'], 'file:///a file:///b'],
      exclude: [['a', 'b*'], 'a,b', 'a b'],
      includepkgs: ['a*'],
      priority: [9],
      cost: ['500'],
      metadata_expire: ['6h', -1],
      sslcacert: ['/etc/a.pem'],
      file: ['other'],
      state: ['absent', 'present'],
      mode: ['0600'],
      proxy: ['http://proxy.example.org', '_none_'],
    }),
  }
  const before = writeFile('/etc/yum.repos.d/ours.repo', `[${draw.pick('ours', 'theirs')}]\nname = old\n`)
  return callModule(
    'yum_repository',
    args,
    'mkdir -p /etc/yum.repos.d',
    draw.pick(':', before, `umask 77; ${before}`),
  )
}

/** The modules for package sources and their keys. */
export const SOURCE_CASES: Subjects = {
  apt_repository: {
    ...onDebs,
    inspect: {},
    draw: draw =>
      callModule(
        'apt_repository',
        {
          repo: draw.pick(
            SOURCE,
            'deb [arch=amd64 trusted=yes]  https://a.example.org/b-c d e f',
            'deb-src file:/tmp/repo ./',
            `${SOURCE} # ours`,
          ),
          update_cache: false,
          ...draw.someKeys(40, { filename: ['ours'], state: ['absent'], mode: ['0640'] }),
        },
        EMPTY_HOST,
        ...draw.several(1, () =>
          writeFile(
            '/etc/apt/sources.list.d/ours.list',
            draw.pick(`${SOURCE}\n`, `# ${SOURCE}\n`, `${SOURCE.replace(' ', '  ')} # old`),
          ),
        ),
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
          ...draw.pick<Arguments[]>(
            { url: `${URL}/key.asc` },
            { url: `${URL}/key.gpg` },
            { file: '/tmp/repo/both.asc' },
          ),
          ...draw.fewKeys(1, { keyring: [`${FOLDER}/ring.gpg`], state: ['absent'] }),
        },
        EMPTY_HOST,
        draw.pick(':', 'cp /tmp/repo/key.gpg /etc/apt/trusted.gpg'),
      ),
  },
  // The module came with Ansible 2.15. The comparison is of the sources as apt reads them.
  deb822_repository: {
    ...onDebs,
    machine: { ...onDebs.machine, newerPackages: 'ansible-core python3-debian' },
    inspect: {
      sources: `apt-get indextargets --no-release-info --format '$(URI) $(SIGNED_BY)' | sort`,
    },
    draw: draw =>
      callModule(
        'deb822_repository',
        {
          name: draw.pick('ours', 'Our_repo 1.x'),
          uris: draw.pick(URL, ['file:/tmp/repo/']),
          suites: 'b',
          signed_by: '/tmp/repo/key.gpg',
          ...draw.pick<Arguments[]>({ components: ['main'] }, { components: 'main' }),
          ...draw.fewKeys(1, {
            types: ['deb'],
            architectures: ['amd64'],
            state: ['absent'],
            enabled: [true],
          }),
        },
        EMPTY_HOST,
      ),
  },
  yum_repository: { folders: ['/etc'], draw: drawYumRepository },
  rpm_key: {
    ...onRpms,
    draw: draw =>
      callModule(
        'rpm_key',
        {
          key: draw.pick(
            '/tmp/repo/key.asc',
            'file:///tmp/repo/key.asc',
            `${URL}/key.asc`,
            '/tmp/repo/both.asc',
          ),
          ...draw.fewKeys(1, { state: ['present'], validate_certs: [true] }),
        },
        draw.pick('rpm --initdb', 'rpm --import /tmp/repo/key.asc'),
      ),
  },
}
