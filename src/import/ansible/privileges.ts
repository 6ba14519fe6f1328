import type { TaskContext } from './task.ts'
import { UnsupportedError } from './unsupported.ts'

/** Rejects a task that needs root but becomes another user. Tasks that run as the login user are accepted. */
export function requireRootUser({ user }: TaskContext): void {
  if (user !== undefined && user !== LOGIN_USER)
    throw new UnsupportedError('this task must run as root to be converted')
}

export const LOGIN_USER = '${{ host.user }}'
