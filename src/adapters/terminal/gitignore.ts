import { readdirSync, writeFileSync } from 'node:fs'
import { join, resolve, sep } from 'node:path'

const OWN_FOLDER = '.runbook'

/** Creates a .gitignore in a folder. Does nothing if the folder is read-only or already has a .gitignore. */
function writeGitignore(folder: string, rules = '*\n'): void {
  try {
    // The flag 'wx' neither follows a link nor replaces a file.
    writeFileSync(join(folder, '.gitignore'), rules, { flag: 'wx' })
  } catch {
    // Ignore the error. The caller is about to write to this folder, and that write will report any real problem.
  }
}

/**
 * If `path` is inside a `.runbook` folder, adds a .gitignore to that folder. JSON schemas are exempt from the ignore rule,
 * because playbooks refer to them.
 */
export function ignoreOwnFolder(path: string): void {
  const names = resolve(path).split(sep)
  const depth = names.lastIndexOf(OWN_FOLDER)
  if (depth >= 0) writeGitignore(names.slice(0, depth + 1).join(sep), '*\n!/*.schema.json\n')
}

/**
 * Keeps backups out of Git by writing a .gitignore. If `folder` also holds a Git checkout or playbooks, only `subfolder` is
 * ignored.
 */
export function ignoreStore(folder: string, subfolder: string): void {
  ignoreOwnFolder(folder)
  const isShared = readdirSync(folder).some(name => /^\.git$|\.ya?ml$/.test(name))
  if (!isShared) writeGitignore(folder)
  else if (resolve(subfolder) !== resolve(folder)) writeGitignore(subfolder)
}
