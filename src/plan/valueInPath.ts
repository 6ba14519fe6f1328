const PARENT_FOLDER = /(?:^|\/)\.\.(?:\/|$)/

export const leadsToParentFolder = (path: string): boolean => PARENT_FOLDER.test(path)

/**
 * Says how a host's value would turn the path around it into another one: `releases/VALUE` must not become `releases/` or `releases/..`.
 * Quotes are ignored, since the texts may be part of a script.
 */
export function explainHowValueChangesPath(before: string, value: string, after: string): string | undefined {
  const [start = '', bare = '', rest = ''] = [before, value, after].map(text => text.replaceAll(/["']/g, ''))
  const left = start.split(/[\s=]/).at(-1) ?? ''
  const [right = ''] = rest.split(/[\s;&|)]/)
  if (left.includes('://')) return undefined
  const [followsSlash, precedesSlash] = [left.endsWith('/'), right.startsWith('/')]
  const endsName = precedesSlash || right === ''
  const losesName = followsSlash
    ? endsName && /^[./]*$/.test(bare)
    : left === '' && precedesSlash && bare === ''
  const widensPattern = bare === '' && right.startsWith('*')
  const leavesFolder = (followsSlash || precedesSlash) && leadsToParentFolder(bare)
  if (!losesName && !widensPattern && !leavesFolder) return undefined
  return `is ${bare === '' ? 'empty' : JSON.stringify(bare)}, so the path would be ${JSON.stringify(left + bare + right)}`
}
