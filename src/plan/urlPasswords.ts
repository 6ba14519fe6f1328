import type { Step } from './step.ts'

/** Matches `://USER:` and the password after it. */
export const URL_PASSWORD = /(:\/\/[^\s/:@"]*:)([^\s/"]+)(?=@)/g

export function hideUrlPasswords(text: string): string {
  return text.replace(URL_PASSWORD, '$1(hidden)')
}

/** Lists the passwords in the URLs that a step downloads from. */
export function listUrlPasswords({ kind, run }: Step): readonly string[] {
  if (kind !== 'step.download' && kind !== 'step.packageSource') return []
  return [...JSON.stringify(run).matchAll(URL_PASSWORD)].map(([, , password = '']) => password)
}
