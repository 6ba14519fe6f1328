import {
  chmodSync,
  existsSync,
  mkdirSync,
  readdirSync,
  readFileSync,
  rmSync,
  statSync,
  writeFileSync,
} from 'node:fs'
import { join } from 'node:path'
import { describe, expect, it } from 'vitest'
import * as scripts from '../../../../src/products/backupSets/scripts.ts'
import { backupPartFact, backupSetFact, backupSetsFact } from '../../../../src/products/backupSets/facts.ts'
import { testBench } from '../testBench.ts'

/** The shell texts of backup and restore, run by this machine's sh, with pretend docker, systemctl and curl that write down what they are asked. */

function host(answers = '', more: { readonly [program: string]: string } = {}) {
  const one = testBench({
    docker: `echo "docker $*" >> $BENCH/calls\ncase "$*" in\n${answers}\n*'{{.DockerRootDir}}'*) echo $BENCH/root ;;\nesac\nexit 0`,
    systemctl: 'echo "systemctl $*" >> $BENCH/calls\n[ "$1" != is-active ] || [ -e $BENCH/socket ]',
    sleep: 'echo "sleep $*" >> $BENCH/calls',
    ...more,
  })
  const at = (path: string): string => join(one.dir, path)
  const put = (path: string, text: string): void => {
    mkdirSync(join(at(path), '..'), { recursive: true })
    writeFileSync(at(path), text)
  }
  const calls = (pattern: RegExp): readonly string[] =>
    existsSync(at('calls'))
      ? readFileSync(at('calls'), 'utf8')
          .split('\n')
          .filter(line => pattern.test(line))
      : []
  const listed = async (tar: string): Promise<readonly string[]> =>
    (await one.run('tar -tf "$1"', [at(tar)])).stdout.split('\n').filter(line => /[^/]$/.test(line))
  const spoolSwarm = (from: string) =>
    one.run('mkdir -p "$1" && tar -C "$2" -cf "$1/swarm.tar" swarm', [at('spool'), at(from)])
  const archiveImages = (folder: string, shared: string) =>
    one.run(scripts.ARCHIVE_DTR_IMAGES, [at('spool'), '0123456789ab', folder, shared])
  return { ...one, at, put, calls, listed, spoolSwarm, archiveImages }
}

describe('the swarm', () => {
  it('is archived with the engine and its socket stopped, and both come back', async () => {
    const one = host()
    one.put('root/swarm/state.json', '[]')
    one.put('root/swarm/raft/wal', 'x')
    one.put('socket', '')
    const end = await one.run(scripts.ARCHIVE_SWARM, [one.at('spool')])
    expect(end).toMatchObject({ code: 0, stderr: '' })
    expect((await one.listed('spool/swarm.tar')).slice().sort()).toEqual([
      'swarm/raft/wal',
      'swarm/state.json',
    ])
    expect(statSync(one.at('spool/swarm.tar')).mode & 0o777).toBe(0o600)
    expect(one.calls(/systemctl st/)).toEqual([
      'systemctl stop docker.socket docker',
      'systemctl start docker.socket docker',
    ])
  })

  it('the engine comes back when the archive cannot be written, and nothing that looks like one is there', async () => {
    const one = host('', { tar: 'echo "no space left" >&2; exit 2' })
    one.put('root/swarm/state.json', '[]')
    const end = await one.run(scripts.ARCHIVE_SWARM, [one.at('spool')])
    expect(end.code).toBe(2)
    expect(one.calls(/systemctl st/)).toEqual(['systemctl stop docker', 'systemctl start docker'])
    expect(existsSync(one.at('spool/swarm.tar'))).toBe(false)
  })

  it("the engine comes back although it has used up systemd's limit of starts", async () => {
    const systemctl = 'case $1 in reset-failed) rm $BENCH/at-limit ;; start) [ ! -e $BENCH/at-limit ] ;; esac'
    const one = host('', { systemctl })
    one.put('root/swarm/state.json', '[]')
    one.put('at-limit', '')
    expect((await one.run(scripts.ARCHIVE_SWARM, [one.at('spool')])).code).toBe(0)
  })

  it('the engine comes back when the time limit ends the script', async () => {
    const one = host('', { tar: 'kill -TERM $PPID $$' })
    one.put('root/swarm/state.json', '[]')
    const end = await one.run(scripts.ARCHIVE_SWARM, [one.at('spool')])
    expect(end.code).toBe(143)
    expect(one.calls(/systemctl st/)).toEqual(['systemctl stop docker', 'systemctl start docker'])
    expect(existsSync(one.at('spool/swarm.tar'))).toBe(false)
  })

  it('comes back on a host that is in none, as its only manager; one that is in a swarm is left alone', async () => {
    const one = host(`*LocalNodeState*) if [ -e $BENCH/there ]; then echo active; else echo inactive; fi ;;
*--force-new-cluster*) [ -e $BENCH/tried ] || { touch $BENCH/tried; echo "no leader yet" >&2; exit 1; } ;;`)
    one.put('root/swarm/state.json', '["new"]')
    await one.spoolSwarm('root')
    one.put('root/swarm/state.json', '["old"]')
    one.put('root/swarm/worker/left-over', 'x')
    const end = await one.run(scripts.RESTORE_SWARM, [one.at('spool'), '198.51.100.13'])
    expect(end).toMatchObject({ code: 0, stderr: '' })
    expect(readFileSync(one.at('root/swarm/state.json'), 'utf8')).toBe('["new"]')
    expect(existsSync(one.at('root/swarm/worker'))).toBe(false)
    expect(one.calls(/force-new-cluster/)).toEqual(
      Array(2).fill('docker swarm init --force-new-cluster --advertise-addr 198.51.100.13'),
    )
    expect(existsSync(one.at('spool/swarm.tar'))).toBe(false)
    one.put('there', '')
    const again = await one.run(scripts.RESTORE_SWARM, [one.at('spool'), '198.51.100.13'])
    expect(again).toMatchObject({ code: 3, stderr: 'runbook: this host is in a swarm (active)\n' })
    expect(one.calls(/systemctl stop/)).toHaveLength(1)
  })

  it.each([
    ['under UCP', `${scripts.RESTORE_SWARM}\nshift 2\n${scripts.REMOVE_STALE_UCP}`],
    ['without UCP', scripts.RESTORE_PLAIN_SWARM],
  ])(
    'restored %s, takes a Raft snapshot that names its new leader before anybody joins',
    async (_, script) => {
      const one = host(`*LocalNodeState*) echo inactive ;;
*SnapshotInterval*) echo 5000 ;;
"node ls") [ -e $BENCH/asked ] || { touch $BENCH/asked; exit 1; } ;;`)
      one.put('root/swarm/state.json', '[]')
      await one.spoolSwarm('root')
      expect(await one.run(script, [one.at('spool'), '198.51.100.13'])).toMatchObject({ code: 0, stderr: '' })
      expect(one.calls(/docker swarm|node ls$|network create/)).toEqual([
        'docker swarm init --force-new-cluster --advertise-addr 198.51.100.13',
        'docker node ls',
        'docker node ls',
        'docker swarm update --snapshot-interval 1',
        'docker network create --driver overlay runbook-temporary',
        'docker swarm update --snapshot-interval 5000',
      ])
    },
  )

  it('restored under UCP, gets its snapshot from the step that a resume repeats until UCP runs', async () => {
    const one = host('"network create"*) exit 1 ;;')
    expect((await one.run(scripts.REMOVE_STALE_UCP, [])).code).toBe(1)
  })

  it.each([
    ['under UCP', scripts.REMOVE_STALE_UCP],
    ['without UCP', scripts.RESTORE_PLAIN_SWARM],
  ])('restored %s, is restarted and unlocked if it makes no overlay networks', async (_, script) => {
    const one = host(`"swarm unlock-key"*) echo SWMKEY-1-a ;;
"swarm unlock") cat >$BENCH/key ;;
*LocalNodeState*) grep -q 'restart docker' $BENCH/calls && [ ! -e $BENCH/key ] && echo locked || echo active ;;
"network create"*) [ -e $BENCH/key ] || { echo 'This node is not a swarm manager.' >&2; exit 1; } ;;`)
    one.put('spool/.finishing', '')
    expect(await one.run(script, [one.at('spool'), '198.51.100.13'])).toMatchObject({ code: 0 })
    expect(one.calls(/snapshot-interval|systemctl restart|SWMKEY/).at(-1)).toBe('systemctl restart docker')
    expect(readFileSync(one.at('key'), 'utf8')).toBe('SWMKEY-1-a\n')
  })

  it.each(['network create', 'node rm'])(
    'restored without UCP, is finished but not restored again after `docker %s` has failed',
    async failing => {
      const one = host(`"swarm init"*) touch $BENCH/active ;;
*LocalNodeState*) [ -e $BENCH/active ] && echo active || echo inactive ;;
"node ls"*ManagerStatus*) echo 'b|Down|m2|' ;;
"${failing}"*) [ -e $BENCH/failed ] || { touch $BENCH/failed; exit 1; } ;;`)
      one.put('root/swarm/state.json', '[]')
      const spool = one.at('spool')
      await one.spoolSwarm('root')
      const restore = () => one.run(scripts.RESTORE_PLAIN_SWARM, [spool, '198.51.100.13'])
      expect((await restore()).code).toBe(1)
      expect(readdirSync(spool)).toEqual(['.finishing'])
      expect(await restore()).toMatchObject({ code: 0, stderr: '' })
      expect(one.calls(new RegExp(failing))).toHaveLength(2)
      expect(one.calls(/swarm init/)).toHaveLength(1)
      expect(readdirSync(spool)).toEqual([])
      expect((await restore()).code).toBe(3)
    },
  )

  it.each([
    ['keeps its newer state when it has lost its leader', 'pending', 'newer'],
    ['is restored again when the host has left it', 'inactive', 'backup'],
  ])('restored without UCP and used without the last steps, %s', async (_, nodeState, expected) => {
    const one = host(`"swarm init"*) echo active > $BENCH/state ;;
*LocalNodeState*) cat $BENCH/state ;;
"node ls") grep -qx active $BENCH/state || exit 1 ;;
"network create"*) exit 1 ;;`)
    one.put('set/swarm/state.json', 'backup')
    const restore = async (state: string) => {
      one.put('state', state)
      one.put('root/swarm/state.json', 'newer')
      await one.spoolSwarm('set')
      expect((await one.run(scripts.RESTORE_PLAIN_SWARM, [one.at('spool'), '198.51.100.13'])).code).toBe(1)
      return readFileSync(one.at('root/swarm/state.json'), 'utf8')
    }
    expect(await restore('inactive')).toBe('backup')
    expect(await restore(nodeState)).toBe(expected)
  })
})

describe('papers', () => {
  const answers = `"swarm ca") echo CA ;;
"config ls"*) printf 'com.docker.license-1\\ncom.docker.license-2\\nother\\n' ;;
*"config inspect"*com.docker.license-2) printf '"bGljZW5jZQ=="\\n' ;;`
  const curl = { curl: 'echo UCPCA' }

  it('hold the newest licence, and no key where the swarm has none', async () => {
    const one = host(
      `${answers}\n"swarm unlock-key"*) echo 'Error: no unlock key is set' >&2; exit 1 ;;`,
      curl,
    )
    one.put('spool/papers/playbook.yml', 'runbook: 1\n')
    const end = await one.run(scripts.ARCHIVE_UCP_CONFIG, [one.at('spool'), '443'])
    expect(end).toMatchObject({ code: 0, stderr: '' })
    expect((await one.listed('spool/papers.tar')).slice().sort()).toEqual([
      'license.lic',
      'playbook.yml',
      'swarm-ca.pem',
      'ucp-ca.pem',
    ])
    expect((await one.run('tar -xOf "$1" license.lic', [one.at('spool/papers.tar')])).stdout).toBe('licence')
    expect(existsSync(one.at('spool/papers'))).toBe(false)
  })

  it('hold the unlock key of a swarm that is locked, which is taken out again for a restore', async () => {
    const one = host(`${answers}\n"swarm unlock-key"*) echo SWMKEY-1-x ;;`, curl)
    one.put('spool/papers/playbook.yml', 'runbook: 1\n')
    const end = await one.run(scripts.ARCHIVE_UCP_CONFIG, [one.at('spool'), '443'])
    expect(end.stdout).not.toContain('SWMKEY')
    expect(await one.listed('spool/papers.tar')).toContain('unlock-key')
    expect(await one.run(scripts.EXTRACT_UNLOCK_KEY, [one.at('spool')])).toMatchObject({
      code: 0,
      stdout: '',
    })
    expect(readFileSync(one.at('spool/unlock-key'), 'utf8')).toBe('SWMKEY-1-x\n')
    expect(existsSync(one.at('spool/papers.tar'))).toBe(false)
  })

  it('fail where nobody can tell whether there is a key', async () => {
    const one = host(`${answers}\n"swarm unlock-key"*) echo 'rpc error: no leader' >&2; exit 1 ;;`, curl)
    one.put('spool/papers/playbook.yml', 'runbook: 1\n')
    const end = await one.run(scripts.ARCHIVE_UCP_CONFIG, [one.at('spool'), '443'])
    expect(end).toMatchObject({ code: 1, stderr: 'rpc error: no leader\n' })
    expect(existsSync(one.at('spool/papers.tar'))).toBe(false)
  })
})

describe('UCP by its API', () => {
  const login = '{"username":"admin","password":"k4n4ry-secret"}'
  const request = '{"noPassphrase":false,"passphrase":"k4n4ry-phrase","hostPath":"x"}'
  const curl = (state: string): string => `echo "curl $*" >> $BENCH/calls
case "$*" in
*/auth/login) cat >/dev/null; echo '{"auth_token":"T"}' ;;
*/api/ucp/backup) cat >/dev/null; for word in "$@"; do case $word in @*) cat "\${word#@}" > $BENCH/asked ;; esac; done; echo '{"backupId":"abc-1"}' ;;
*/api/ucp/backup/abc-1) cat >/dev/null; n=$(cat $BENCH/n 2>/dev/null); echo x$n > $BENCH/n
  if [ -z "$n" ]; then echo '{"backupState":"IN_PROGRESS"}'; else ${state}; fi ;;
esac`

  it('waits until it is made, takes it over, and puts no secret into any argument', async () => {
    const one = host('', {
      curl: curl(`echo tar > $BENCH/spool/ucp/ucp.tar; echo '{"backupState":"SUCCESS"}'`),
      chown: 'exit 0',
    })
    const end = await one.run(scripts.BACK_UP_UCP_BY_API, ['443', one.at('spool')], `${login}\n${request}\n`)
    expect(end).toMatchObject({ code: 0, stderr: '' })
    expect(readFileSync(one.at('asked'), 'utf8')).toBe(request)
    expect(readFileSync(one.at('spool/ucp.tar'), 'utf8')).toBe('tar\n')
    expect(statSync(one.at('spool/ucp.tar')).mode & 0o777).toBe(0o600)
    expect(existsSync(one.at('spool/ucp'))).toBe(false)
    expect(one.calls(/k4n4ry/)).toEqual([])
    expect(one.calls(/sleep/)).toEqual(['sleep 3'])
  })

  it.each(['SUCCESS', 'FAILED'])('backs up here if UCP has chosen another node, and says %s', async state => {
    const one = host('info*) echo m1 ;;', {
      curl: curl(`echo '{"backupState":"${state}","nodeLocation":"m2"}'`),
      chown: 'exit 0',
    })
    const run = (...command: string[]) =>
      one.run(scripts.BACK_UP_UCP_BY_API, ['443', one.at('spool'), ...command], `${login}\n${request}\n`)
    expect(await run('echo', 'made here')).toMatchObject({ code: 0, stdout: 'made here\n' })
    expect((await run('false')).code).toBe(1)
    const withPassphrase = await run()
    expect(withPassphrase.code).toBe(1)
    expect(withPassphrase.stderr).toMatch(/on m2, not on m1[^]*backup\.encrypt/)
  })

  it.each(['{"state":"SUCCESS"}', '{"backupState":"DONE"}'])(
    'lets the installer back up, if UCP keeps answering %s',
    async answer => {
      const giveUp = '[ ${#n} -lt 80 ] || exit 22'
      const one = host('', { curl: curl(`${giveUp}; echo '${answer}'`), chown: 'exit 0' })
      const args = ['443', one.at('spool'), 'echo', 'made here']
      const end = await one.run(scripts.BACK_UP_UCP_BY_API, args, `${login}\n${request}\n`)
      expect(end).toMatchObject({ code: 0, stdout: 'made here\n' })
      expect(end.stderr).toContain(answer)
    },
  )

  it('fails with its words when UCP could not', async () => {
    const one = host('', {
      curl: curl(`echo '{"backupState":"FAILED","shortError":"disk full"}'`),
      chown: 'exit 0',
    })
    const end = await one.run(scripts.BACK_UP_UCP_BY_API, ['443', one.at('spool')], `${login}\n${request}\n`)
    expect(end.code).toBe(1)
    expect(end.stderr).toContain('disk full')
  })
})

describe('what a bootstrapper prints', () => {
  it.each([
    ['   --passphrase value', 'backup --id x'],
    ['   --no-passphrase   Opt out to encrypt', 'backup --id x --no-passphrase'],
  ])('is made without a passphrase by the flags that this release has: %s', async (help, given) => {
    const one = host(`*--help) echo '${help}' ;;\nbackup*) echo "$*" ;;`)
    const result = await one.run(scripts.ADD_NO_PASSPHRASE_FLAG, [
      'docker/ucp:3.1.9',
      'docker',
      'backup',
      '--id',
      'x',
    ])
    expect(result).toMatchObject({ code: 0, stdout: `${given}\n` })
  })

  it('is an archive only when it ended well and printed something', async () => {
    const one = host()
    const run = (command: string) =>
      one.run(scripts.SAVE_STDOUT, [one.at('spool'), 'dtr.tar', 'sh', '-c', command])
    expect(await run('echo half; exit 1')).toMatchObject({ code: 1 })
    expect(await run('true')).toMatchObject({
      code: 1,
      stderr: 'runbook: the backup command wrote no data\n',
    })
    expect(existsSync(one.at('spool/dtr.tar'))).toBe(false)
    expect(await run('cat; echo whole')).toMatchObject({ code: 0, stdout: '' })
    expect(readFileSync(one.at('spool/dtr.tar'), 'utf8')).toBe('whole\n')
  })

  it('is fed back, and goes when it was taken', async () => {
    const one = host()
    one.put('spool/dtr.tar', 'whole')
    expect(
      await one.run(scripts.FEED_ARCHIVE, [one.at('spool/dtr.tar'), 'sh', '-c', 'cat; exit 4']),
    ).toMatchObject({
      code: 4,
      stdout: 'whole',
    })
    expect(existsSync(one.at('spool/dtr.tar'))).toBe(true)
    expect(await one.run(scripts.FEED_ARCHIVE, [one.at('spool/dtr.tar'), 'cat'])).toMatchObject({
      code: 0,
      stdout: 'whole',
    })
    expect(existsSync(one.at('spool/dtr.tar'))).toBe(false)
  })
})

it('images are taken from the volume that the replica has, or the folder of the playbook, and put back there', async () => {
  const one = host(
    `*"volume inspect"*dtr-registry-nfs-0123456789ab) echo $BENCH/nfs ;;\n*"volume inspect"*) exit 1 ;;`,
  )
  one.put('nfs/docker/registry/v2/blob', 'blob')
  expect(await one.archiveImages('', 'shared')).toMatchObject({
    code: 0,
    stderr: '',
  })
  expect(await one.listed('spool/images.tar')).toEqual(['./docker/registry/v2/blob'])
  mkdirSync(one.at('folder'))
  const back = await one.run(scripts.RESTORE_IMAGES, [one.at('spool'), '0123456789ab', one.at('folder')])
  expect(back).toMatchObject({ code: 0, stderr: '' })
  expect(readFileSync(one.at('folder/docker/registry/v2/blob'), 'utf8')).toBe('blob')
  expect(existsSync(one.at('spool/images.restored.kept'))).toBe(true)
  // The same again for a registry that is lost again.
  rmSync(one.at('folder'), { recursive: true })
  expect((await one.run(scripts.PRINT_ARCHIVE_STATE, [one.at('spool'), 'images.restored'])).stdout).toBe(
    'end=1\n',
  )
  const none = await one.run(scripts.ARCHIVE_DTR_IMAGES, [one.at('spool'), 'ffffffffffff', '', ''])
  expect(none).toMatchObject({
    code: 3,
    stderr: 'runbook: no volume of replica ffffffffffff holds images here\n',
  })
})

it('images are not archived from a shared storage that is not mounted: the archive would hold nothing and be called good', async () => {
  const one = host()
  mkdirSync(one.at('mnt'))
  const archive = (shared: string) => one.archiveImages(one.at('mnt'), shared)
  expect(await archive('shared')).toMatchObject({
    code: 3,
    stderr: expect.stringContaining('is not mounted') as string,
  })
  expect(existsSync(one.at('spool/images.tar'))).toBe(false)
  // A registry of its own disk may be without any image yet.
  expect(await archive('')).toMatchObject({ code: 0 })
})

describe('an archive of the images', () => {
  const archive = async (programs: { readonly [program: string]: string }) => {
    const one = host('', programs)
    one.put('mnt/docker/registry/v2/blob', 'blob')
    const end = await one.archiveImages(one.at('mnt'), 'shared')
    return { ...end, spool: existsSync(one.at('spool')) ? readdirSync(one.at('spool')) : [] }
  }
  /** Writes something, as the real one does before it ends so. */
  const tar = (code: number) => ({
    tar: `while [ "$1" != -cf ]; do shift; done; echo half >"$2"; exit ${String(code)}`,
  })

  it('is made while somebody pushes: tar ends with 1 then', async () => {
    expect(await archive(tar(1))).toMatchObject({ code: 0, spool: ['images.tar'] })
  })

  it('does not come back to a host whose disk it would fill', async () => {
    const one = host()
    expect(await one.run(scripts.REQUIRE_DISK_SPACE, [one.at('spool'), '1'])).toMatchObject({
      code: 0,
      stderr: '',
    })
    expect(await one.run(scripts.REQUIRE_DISK_SPACE, [one.at('spool'), '999999999'])).toMatchObject({
      code: 3,
    })
  })

  it.each(['ARCHIVE_DTR_IMAGES', 'REQUIRE_DISK_SPACE'] as const)(
    'counts the space of an archive from an earlier attempt as free: %s',
    async name => {
      const df = `[ -e "$2/images.tar" ] && free=1024000 || free=9999999\nprintf 'Filesystem\\nx 9 9 %s\\n' $free`
      const one = host('', { df })
      one.put('mnt/blob', 'blob')
      one.put('spool/images.tar', 'half')
      const words = name === 'ARCHIVE_DTR_IMAGES' ? ['0123456789ab', one.at('mnt'), 'shared'] : ['1']
      expect(await one.run(scripts[name], [one.at('spool'), ...words])).toMatchObject({ code: 0, stderr: '' })
    },
  )

  it('takes the place of one that never came into its store, and of nothing else', async () => {
    const one = host()
    one.put('mnt/blob', 'blob')
    for (const path of ['old/images.tar', 'old/dtr.tar.kept', 'mine/images.tar']) one.put(path, 'x')
    const end = await one.archiveImages(one.at('mnt'), 'shared')
    expect(end).toMatchObject({ code: 0, stderr: '' })
    expect(
      ['old/images.tar', 'mine/images.tar', 'spool/images.tar'].map(path => existsSync(one.at(path))),
    ).toEqual([false, true, true])
  })

  it('leaves nothing on the disk where it could not be made', async () => {
    expect(await archive(tar(2))).toMatchObject({ code: 2, spool: [] })
  })

  it('is not begun where it would fill the disk that the replica lives on', async () => {
    const df = `printf 'Filesystem 1024-blocks Used Available\\nx 9 9 1024000\\n'`
    expect(await archive({ df })).toMatchObject({
      code: 3,
      stderr: expect.stringContaining('set backup.spool to a larger disk') as string,
      spool: [],
    })
  })
})

it('images that are there whole are left alone, under the hands of whoever uses them', async () => {
  const one = host(`*"volume inspect"*) exit 1 ;;`)
  const blob = (name: string) => one.at(`folder/docker/registry/v2/${name}`)
  for (const name of ['whole', 'cut', 'gone']) one.put(`folder/docker/registry/v2/${name}`, 'blob')
  expect(await one.archiveImages(one.at('folder'), '')).toMatchObject({
    code: 0,
  })
  one.put('folder/docker/registry/v2/cut', 'bl')
  one.put('folder/docker/registry/v2/newer', 'pushed since')
  rmSync(blob('gone'))
  chmodSync(blob('whole'), 0o640)
  const back = await one.run(scripts.RESTORE_IMAGES, [one.at('spool'), '0123456789ab', one.at('folder')])
  expect(back).toMatchObject({ code: 0, stderr: '' })
  expect(statSync(blob('whole')).mode & 0o777).toBe(0o640)
  for (const name of ['cut', 'gone']) expect(readFileSync(blob(name), 'utf8')).toBe('blob')
  expect(readFileSync(blob('newer'), 'utf8')).toBe('pushed since')
})

const restored = `"service ls"*) printf 'ucp-manager-agent\\nmine\\n' ;;
"node ls"*Status*ManagerStatus*) printf 'a|Ready|m1|Leader\\nb|Down||Unreachable\\nc|Down|w1|\\n' ;;
"node ls --format {{.Hostname}} {{.Status}}") echo 'w1 Ready' ;;
"node ls"*) printf 'Ready\\nDown\\n' ;;
"ps --all --quiet"*) [ -e $BENCH/gone ] || echo c1 ;;
"rm --force"*) touch $BENCH/gone ;;
"volume ls"*) [ -e $BENCH/gone2 ] || printf 'ucp-kv\\nmy-ucp-notes\\n' ;;
"volume rm"*) touch $BENCH/gone2 ;;
"config ls"*) printf 'com.docker.ucp.config-1\\ncom.docker.license-1\\n' ;;`

it('a node that outlived the managers is never removed, whatever is said of it meanwhile', async () => {
  const one = host(restored)
  expect(await one.run(scripts.REMOVE_STALE_UCP, ['w1'])).toMatchObject({ code: 0, stderr: '' })
  expect(one.calls(/docker node (rm|demote)/)).toEqual(['docker node demote b', 'docker node rm --force b'])
})

it('what came back of UCP goes, with the nodes that are no more, managers demoted first', async () => {
  const one = host(restored)
  expect(await one.run(scripts.REMOVE_STALE_UCP, [])).toMatchObject({ code: 0, stderr: '' })
  expect(one.calls(/docker (service rm|node (rm|demote)|rm|volume rm|config rm)/)).toEqual([
    'docker service rm ucp-manager-agent',
    'docker node demote b',
    'docker node rm --force b',
    'docker node rm --force c',
    'docker rm --force --volumes c1',
    'docker volume rm ucp-kv',
    'docker config rm com.docker.ucp.config-1',
  ])
})

it('what a host remembers is read by the facts', async () => {
  const one = host()
  const ask = async (script: string, words: readonly string[]) => {
    const { code, stdout, stderr } = await one.run(script, words)
    return { code: code ?? undefined, stdout, stderr }
  }
  const args = { folder: one.at('spool'), file: 'dtr.tar' }
  const words = [args.folder, args.file]
  expect(backupPartFact.parse(await ask(scripts.PRINT_ARCHIVE_STATE, words), args)).toBeNull()
  one.put('spool/dtr.tar', 'x')
  expect(backupPartFact.parse(await ask(scripts.PRINT_ARCHIVE_STATE, words), args)).toEqual({
    kept: false,
    staged: true,
  })
  await ask(scripts.MARK_UPLOADED, words)
  expect(backupPartFact.parse(await ask(scripts.PRINT_ARCHIVE_STATE, words), args)).toEqual({
    kept: true,
    staged: false,
  })
  const ledger = [one.at('ledger')]
  expect(backupSetsFact.parse(await ask(scripts.PRINT_BACKUP_RECORDS, ledger), undefined)).toEqual([])
  one.put('ledger/a.json', '{"set":"a","complete":true,"verified":true}\n')
  one.put('ledger/b.json', 'torn{')
  await one.run('touch -d "2 hours ago" "$1"', [one.at('ledger/a.json')])
  const observed = backupSetsFact.parse(
    await ask(scripts.PRINT_BACKUP_RECORDS, ledger),
    undefined,
  ) as readonly {
    ageSeconds: number
  }[]
  expect(observed).toMatchObject([{ set: 'a', complete: true }])
  expect(Math.abs((observed[0]?.ageSeconds ?? 0) - 7200)).toBeLessThan(60)
  // Begun yesterday, and gone on with today: what is in it is of yesterday.
  one.put('ledger/a.begun', 'a')
  await one.run('touch -d "24 hours ago" "$1"', [one.at('ledger/a.begun')])
  const [late] = backupSetsFact.parse(
    await ask(scripts.PRINT_BACKUP_RECORDS, ledger),
    undefined,
  ) as typeof observed
  expect(Math.abs((late?.ageSeconds ?? 0) - 86_400)).toBeLessThan(60)
  expect(
    backupSetFact.parse(await ask(scripts.PRINT_BACKUP_RECORD, [...ledger, 'a']), { set: 'a' }),
  ).toMatchObject({
    verified: true,
  })
  expect(
    backupSetFact.parse(await ask(scripts.PRINT_BACKUP_RECORD, [...ledger, 'none']), { set: 'none' }),
  ).toBeNull()
  expect(
    backupSetFact.parse(await ask(scripts.PRINT_BACKUP_RECORD, [...ledger, 'b']), { set: 'b' }),
  ).toBeUndefined()
})
