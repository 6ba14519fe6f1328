const PARENT_FOLDER = /(?:^|\/)\.\.(?:\/|$)/

export const leadsToParentFolder = (path: string): boolean => PARENT_FOLDER.test(path)

/**
 * Detects a value from a host that would make a path point to the wrong place. For example, `releases/VALUE` must not become
 * `releases/` or `releases/..`. Returns the problem, or undefined if the value is safe. Quotes are ignored, as the path may be in
 * a shell script.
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

/** Detects a variable value that would make a path in a script point to the wrong place. Checks each `$NAME` and `${NAME}`. */
export function explainHowVariableChangesPath(
  argv: readonly string[],
  name: string,
  value: string,
): string | undefined {
  const variable = new RegExp(String.raw`\$(?:${name}\b|\{${name}\})`, 'g')
  for (const script of argv)
    for (const { 0: use, index } of script.matchAll(variable)) {
      const problem = explainHowValueChangesPath(
        script.slice(0, index),
        value,
        script.slice(index + use.length),
      )
      if (problem !== undefined) return problem
    }
  return undefined
}

export function explainHowValueBecomesOption(
  earlierWords: readonly string[],
  value: string,
): string | undefined {
  if (!value.startsWith('-') || earlierWords.includes('--')) return undefined
  return `is ${JSON.stringify(value)}, which the program would take for an option unless '--' comes before it`
}
