import { userInfo } from 'node:os'

/** Returns the current user's name, or the numeric user id if the id has no name (common in containers). */
export function localUserName(info: () => { readonly username: string } = userInfo): string {
  try {
    return info().username
  } catch {
    return String(process.getuid?.())
  }
}
