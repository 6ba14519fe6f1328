import { execFileSync, spawn, spawnSync } from 'node:child_process'
import { existsSync, mkdirSync, readFileSync, readlinkSync, renameSync } from 'node:fs'
import { join } from 'node:path'
import { createInterface } from 'node:readline'
import { createRemoteSession } from '../../../src/hosts/protocol/remote.ts'
import type { Session } from '../../../src/hosts/session.ts'
import { localLink } from '../../unit/hosts/localShell.ts'

/** The things that all cases of a subject share. */
export interface Machine {
  /** Debian packages that are unpacked, with their missing dependencies, into a layer over /usr and /etc. */
  readonly packages?: string
  /** Packages of Debian 13 for another layer, without their dependencies. */
  readonly newerPackages?: string
  /** Adds a layer with Debian's package `ansible`: the collections, which ansible-core lacks. */
  readonly hasCollections?: boolean
  /** Scripts by their path below /usr, in place of programs that cannot work in the sandbox. */
  readonly standIns?: { readonly [path: string]: string }
  /** Python lines that run once on Ansible's side, for a stand-in that is no program. */
  readonly python?: string
  /** Shell lines that run once. They can write to /tmp and /run. */
  readonly prepare?: string
}

/** A throw-away host in namespaces of its own, without a network. See host.py. */
export interface Sandbox {
  ask<T>(action: 'ansible' | 'reset' | 'snapshot', request: object): Promise<T>
  readonly session: Session
  close(): void
}

const ISOLATE = [
  'unshare',
  '--mount',
  '--net',
  '--uts',
  '--ipc',
  '--pid',
  '--fork',
  '--kill-child',
  '--mount-proc',
]

const ENVIRONMENT = [
  ...[
    'env',
    '-i',
    'PATH=/usr/sbin:/usr/bin:/sbin:/bin',
    'HOME=/root',
    'USER=root',
    'LOGNAME=root',
    'LC_ALL=C.UTF-8',
  ],
  ...[
    'ANSIBLE_HOME=/dev/shm/ansible',
    'ANSIBLE_REMOTE_TMP=/tmp',
    'ANSIBLE_PIPELINING=1',
    'PYTHONDONTWRITEBYTECODE=1',
  ],
]

export function canIsolate(): boolean {
  return (
    spawnSync('unshare', [...ISOLATE.slice(1), 'grep', '-qw', 'overlay', '/proc/filesystems']).status === 0
  )
}

const APT_GET = 'apt-get -qq -o APT::Sandbox::User=root -o Debug::NoLocking=1'

const DOWNLOAD = `${APT_GET} -o Dir::Cache::archives="$PWD/debs" --no-install-recommends --download-only install "$@"`

const DOWNLOAD_NEWER = `cd debs; mkdir -p lists/partial; mirror=$(apt-get indextargets --format '$(REPO_URI)' 'Label: Debian' | head -n 1)
echo "deb [signed-by=/usr/share/keyrings/debian-archive-keyring.gpg] $mirror trixie main" >list
for action in update "download $*"; do
  ${APT_GET} -o Dir::Etc::SourceList="$PWD/list" -o Dir::Etc::SourceParts="$PWD/partial" -o Dir::State::Lists="$PWD/lists" -o Dir::Cache="$PWD" $action
done; cd ..`

/** Unpacks packages into a cached folder, so that this machine need not install them. */
function unpackPackages(packages: string, download: string): string {
  const names = packages.split(' ')
  const layer = join(import.meta.dirname, '../../../node_modules/.cache/ansible', names.join('+'))
  if (existsSync(layer)) return layer
  mkdirSync(`${layer}.new/debs/partial`, { recursive: true })
  const script = `${download}
mkdir -p etc; for name in bin lib sbin; do mkdir -p usr/$name; ln -sfn usr/$name $name; done
for deb in $(find debs -name '*.deb'); do dpkg-deb --fsys-tarfile $deb | tar -x --keep-directory-symlink; done; rm -r debs
/usr/bin/python3 -m compileall -qq -x 'ansible_(test|collections)' usr/lib/python3 || :`
  execFileSync('sh', ['-ec', script, 'sh', ...names], {
    cwd: `${layer}.new`,
    stdio: ['ignore', 'ignore', 'inherit'],
  })
  renameSync(`${layer}.new`, layer)
  return layer
}

function readManagedFile(name: string): string {
  return readFileSync(join(import.meta.dirname, name), 'utf8')
}

function findInnermostChild(pid: number): number {
  const [child = ''] = readFileSync(`/proc/${pid}/task/${pid}/children`, 'utf8').split(' ')
  const isPython = readFileSync(`/proc/${pid}/comm`, 'utf8').startsWith('python')
  return isPython ? pid : findInnermostChild(Number(child))
}

/** @param labHost the process id of a lab host's systemd, for cases that need one */
export async function openSandbox(machine: Machine, files: string, labHost?: number): Promise<Sandbox> {
  const isolate =
    labHost === undefined ? ISOLATE : ['nsenter', '--all', '-t', String(labHost), 'unshare', '--mount']
  const python = ['/usr/bin/python3', '-c', readManagedFile('host.py')]
  // The shell stays as the first process of the namespace, and collects orphans.
  const shell = ['sh', '-c', 'mount -t tmpfs none /dev/shm && "$@"; exit', 'sh']
  const [program, ...words] = [
    ...isolate,
    ...ENVIRONMENT,
    ...shell,
    ...python,
    readlinkSync('/proc/self/ns/mnt'),
  ]
  const child = spawn(program, words, { stdio: 'pipe' })
  let errors = ''
  child.stderr.on('data', (chunk: Buffer) => (errors = (errors + chunk.toString()).slice(-3000)))
  const answers = createInterface({ input: child.stdout })[Symbol.asyncIterator]()
  const ask = async <T>(action: string, request: object): Promise<T> => {
    child.stdin.write(`${JSON.stringify([action, request])}\n`)
    const answer = await answers.next()
    if (answer.done === true)
      throw new Error(`the sandbox ended at ${action} ${JSON.stringify(request).slice(0, 1000)}:\n${errors}`)
    return JSON.parse(answer.value) as T
  }
  await ask('prepare', {
    script: `${files}\nip link set lo up\n${machine.prepare ?? ''}`,
    python: machine.python ?? '',
    layers: [
      ...(machine.newerPackages ? [unpackPackages(machine.newerPackages, DOWNLOAD_NEWER)] : []),
      ...(machine.packages ? [unpackPackages(machine.packages, DOWNLOAD)] : []),
      ...(machine.hasCollections ? [unpackPackages('ansible', DOWNLOAD)] : []),
    ],
    files: { '/ansible_side.py': readManagedFile('ansible_side.py'), ...machine.standIns },
    hidden: labHost === undefined ? ['/tmp', '/run'] : ['/tmp'],
  })
  const link = localLink([
    'nsenter',
    '--all',
    '-t',
    String(findInnermostChild(child.pid ?? 0)),
    ...ENVIRONMENT,
    'sh',
  ])
  return {
    ask,
    session: createRemoteSession(link, () => undefined, 'h1'),
    close() {
      link.lose()
      child.stdin.end()
    },
  }
}
