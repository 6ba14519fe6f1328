import type { Site } from './task.ts'
import { Untold } from './untold.ts'

/** Rejects a task that needs root but becomes another user. Tasks that run as the login user are accepted. */
export function byRoot({ user }: Site): void {
  if (user !== undefined && user !== LOGIN) throw new Untold('this task must run as root to be converted')
}

export const LOGIN = '${{ host.user }}'
