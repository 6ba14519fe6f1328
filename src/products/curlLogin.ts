import type { Value } from '../plan/step.ts'

/** Builds the curl config line `user = "name:password"`. JSON quoting is used because curl's escapes are the same. */
export function curlLoginConfig(username: string, password: { readonly secret: string }): Value {
  return { join: ['user = ', { json: { join: [username, ':', password] } }, '\n'] }
}
