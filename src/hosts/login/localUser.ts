import { userInfo } from 'node:os'

/** Returns the current user's name, or the numeric user id if the id has no name (common in containers). */
export function localUserName(getUserInfo: () => { readonly username: string } = userInfo): string {
  try {
    return getUserInfo().username
  } catch {
    return String(process.getuid?.())
  }
}
