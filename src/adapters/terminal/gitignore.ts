import { readdirSync, writeFileSync } from 'node:fs'
import { join, resolve, sep } from 'node:path'

const OWN_FOLDER = '.runbook'

/** Keeps Git from staging what is in a folder. A read-only folder, or one that has such a file already, stays as it is. */
function writeGitignore(folder: string, rules = '*\n'): void {
  try {
    // The flag 'wx' neither follows a link nor replaces a file.
    writeFileSync(join(folder, '.gitignore'), rules, { flag: 'wx' })
  } catch {
    // The write that follows reports any real problem.
  }
}

/** Keeps `.runbook` out of Git, if `path` is in it. A playbook names its schema there, so that may be committed. */
export function ignoreOwnFolder(path: string): void {
  const names = resolve(path).split(sep)
  const depth = names.lastIndexOf(OWN_FOLDER)
  if (depth >= 0) writeGitignore(names.slice(0, depth + 1).join(sep), '*\n!/*.schema.json\n')
}

/** Keeps a store out of Git. If the store is also a checkout or has playbooks, only `subfolder` is ignored. */
export function ignoreStore(folder: string, subfolder: string): void {
  ignoreOwnFolder(folder)
  const isShared = readdirSync(folder).some(name => /^\.git$|\.ya?ml$/.test(name))
  if (!isShared) writeGitignore(folder)
  else if (resolve(subfolder) !== resolve(folder)) writeGitignore(subfolder)
}
