import { existsSync } from 'node:fs'
import { userInfo } from 'node:os'
import { isAbsolute, join } from 'node:path'

/** Returns the home folder from the passwd file, or undefined if the user has no entry (common in containers). */
function getAccountHomeFolder(): string | undefined {
  try {
    return ignoreIfRelative(userInfo().homedir)
  } catch {
    return undefined
  }
}

export function getHomeFolder(
  env: NodeJS.ProcessEnv,
  getAccountHome = getAccountHomeFolder,
): string | undefined {
  return ignoreIfRelative(env['HOME']) ?? getAccountHome()
}

/**
 * Returns the user's XDG cache or configuration folder. Relative paths are ignored.
 * @see https://specifications.freedesktop.org/basedir-spec/latest/
 */
export function getXdgUserFolder(
  kind: 'cache' | 'config',
  env: NodeJS.ProcessEnv,
  getAccountHome = getAccountHomeFolder,
): string | undefined {
  const configured = ignoreIfRelative(env[kind === 'cache' ? 'XDG_CACHE_HOME' : 'XDG_CONFIG_HOME'])
  const home = getHomeFolder(env, getAccountHome)
  return configured ?? (home && join(home, `.${kind}`))
}

/** Returns the home folder for SSH. Like OpenSSH, prefers the passwd entry: $HOME differs in GitHub containers. */
export function sshHome(env: NodeJS.ProcessEnv, getAccountHome = getAccountHomeFolder): string {
  const homes = [getAccountHome(), ignoreIfRelative(env['HOME'])].filter(home => home !== undefined)
  return homes.find(home => existsSync(join(home, '.ssh'))) ?? homes[0] ?? '/'
}

function ignoreIfRelative(path: string | undefined): string | undefined {
  return path !== undefined && isAbsolute(path) ? path : undefined
}
