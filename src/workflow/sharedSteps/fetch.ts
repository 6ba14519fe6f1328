import { spawnSync } from 'node:child_process'
import {
  existsSync,
  mkdirSync,
  mkdtempDisposableSync,
  realpathSync,
  renameSync,
  rmSync,
  symlinkSync,
  writeFileSync,
} from 'node:fs'
import { dirname, join, sep } from 'node:path'
import { CommandError } from '../../adapters/terminal/exit.ts'
import type { Io } from '../../adapters/terminal/io.ts'
import { quote } from '../../plan/quote.ts'
import { createLocalFileReader } from '../../playbook/read.ts'
import {
  CHECKOUTS_FOLDER,
  hashFolderContents,
  type GitSource,
  LOCK_FILE,
  MAX_CHECKOUT_ENTRIES,
  type Pin,
} from '../../playbook/stepLock.ts'

const GIT_TIMEOUT_MS = 300_000
const MAX_FILE_BYTES = 256 * 1024 * 1024
const LINK_MODE = '120000'

type Git = (...args: string[]) => Buffer

export function refetchGitCheckoutIfModified(folder: string, pin: Pin, io: Io): void {
  if (hashFolderContents(`${CHECKOUTS_FOLDER}/${pin.commit}`, createLocalFileReader(folder)) === pin.sha256)
    return
  if (fetchGitRevisionIntoCheckoutFolder(folder, pin, pin.commit, io).sha256 !== pin.sha256)
    throw new CommandError(
      'refused',
      `the files of commit ${pin.commit} of ${pin.git} do not match the checksum in ${LOCK_FILE}`,
      `find out who changed ${LOCK_FILE}; to pin the repository as it is now: runbook update`,
    )
}

/** Fetches one revision of a git repository into a folder beside the playbook. Nothing from the repository is executed. */
export function fetchGitRevisionIntoCheckoutFolder(
  folder: string,
  source: GitSource,
  revision: string,
  io: Io,
): Pin {
  const parent = join(folder, CHECKOUTS_FOLDER)
  mkdirSync(parent, { recursive: true })
  using scratch = mkdtempDisposableSync(join(parent, '.fetch-'))
  const git = createGit(join(scratch.path, 'repository'), source, io)
  const commit = fetchRevision(git, source.git, revision)
  writeFiles(git, commit, join(scratch.path, 'files'), source)
  const sha256 = hashFolderContents('files', createLocalFileReader(scratch.path)) ?? ''
  rmSync(join(parent, commit), { recursive: true, force: true })
  renameSync(join(scratch.path, 'files'), join(parent, commit))
  return { git: source.git, version: source.version, commit, sha256 }
}

function createGit(repository: string, { git: url, version }: GitSource, { env, interactive }: Io): Git {
  const git: Git = (...args) => {
    const { error, status, stdout, stderr } = spawnSync('git', ['--git-dir', repository, ...args], {
      env: { ...env, ...(!interactive && { GIT_TERMINAL_PROMPT: '0' }) },
      timeout: GIT_TIMEOUT_MS,
      maxBuffer: MAX_FILE_BYTES,
    })
    if (status === 0) return stdout
    const reason = error?.message ?? stderr.toString().trim().split('\n').slice(0, 3).join('; ')
    throw new CommandError(
      'failed',
      `${version} of ${url} could not be fetched: ${reason}`,
      `this needs git and access to the repository; list its versions with: git ls-remote ${quote(url)}`,
    )
  }
  git('init', '--quiet', '--bare')
  return git
}

function fetchRevision(git: Git, url: string, revision: string): string {
  let fetchedRef = 'FETCH_HEAD'
  try {
    git('fetch', '--quiet', '--depth=1', '--', url, revision)
  } catch (error) {
    if (!/^[0-9a-f]{40}$/.test(revision)) throw error
    // Some git servers refuse to fetch a single commit by its hash, so fetch all branches and tags instead.
    git('fetch', '--quiet', '--', url, '+refs/heads/*:refs/heads/*', '+refs/tags/*:refs/tags/*')
    fetchedRef = revision
  }
  return git('rev-parse', '--verify', `${fetchedRef}^{commit}`).toString().trim()
}

/** Writes a commit's files byte for byte. `git checkout` would apply local line endings and filters, and change the checksum. */
function writeFiles(git: Git, commit: string, target: string, source: GitSource): void {
  const refuse = (reason: string): CommandError =>
    new CommandError(
      'refused',
      `${source.version} of ${source.git} cannot be used: ${reason}`,
      'name another version',
    )
  const listing = git('ls-tree', '-r', '-t', '-z', commit).toString().split('\0').slice(0, -1)
  if (listing.length > MAX_CHECKOUT_ENTRIES)
    throw refuse(`it has more than ${MAX_CHECKOUT_ENTRIES} files and folders`)
  const blobs = listing.flatMap(line => {
    const [, mode, id = '', name = ''] = /^(\d+) blob (\w+)\t(.+)$/s.exec(line) ?? []
    if (mode === undefined) return []
    const hasEmptyDotOrGitSegment = /(^|\/)(\.\.?|\.git|)(\/|$)/i.test(name)
    if (hasEmptyDotOrGitSegment) throw refuse(`it has a file named '${name}'`)
    return { mode, id, name, path: join(target, name) }
  })
  mkdirSync(target)
  // Create folders and files before symbolic links, so that nothing is written through a link.
  for (const { path } of blobs) mkdirSync(dirname(path), { recursive: true })
  for (const { mode, id, path } of blobs.filter(blob => blob.mode !== LINK_MODE))
    writeFileSync(path, git('cat-file', 'blob', id), { mode: mode === '100755' ? 0o755 : 0o644 })
  const links = blobs.filter(blob => blob.mode === LINK_MODE)
  for (const { id, path } of links) symlinkSync(git('cat-file', 'blob', id), path)
  const root = realpathSync.native(target) + sep
  for (const { name, path } of links)
    if (!existsSync(path) || !(realpathSync.native(path) + sep).startsWith(root))
      throw refuse(`the link '${name}' does not point to a file in the repository`)
}
