import type { Step } from './step.ts'

/** Matches the user name and the password in a URL. */
export const URL_PASSWORD = /(:\/\/[^\s/:@"]*:)([^\s/"]+)(?=@)/g

export function hideUrlPasswords(text: string): string {
  return text.replace(URL_PASSWORD, '$1(hidden)')
}

export function listUrlPasswords({ kind, run }: Step): readonly string[] {
  if (kind !== 'step.download' && kind !== 'step.packageSource') return []
  return [...JSON.stringify(run).matchAll(URL_PASSWORD)].map(([, , password = '']) => password)
}
