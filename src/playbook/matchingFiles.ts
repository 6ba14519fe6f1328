import type { ReadLocal } from './localFile.ts'

const MAX_MATCHES_PER_TEMPLATE = 1000

/** Lists the local files that match a path template, treating each `${{ … }}` expression as a wildcard. */
export function findFilesMatchingPathTemplate(
  pathTemplate: string,
  { list }: Pick<ReadLocal, 'list'>,
): readonly string[] {
  // Replace each expression with a NUL character, which is safe because file names cannot contain NUL.
  const parts = pathTemplate.replaceAll(/\$\{\{.*?\}\}/gs, '\0').split('/')
  let matches: readonly string[] = ['']
  for (const [i, part] of parts.entries()) {
    const pattern = new RegExp(
      `^${part
        .split('\0')
        .map(text => RegExp.escape(text))
        .join('[^/]+')}$`,
      's',
    )
    const separator = i === parts.length - 1 ? '' : '/'
    const isBeforeFirstWildcard = !parts.slice(0, i + 1).some(segment => segment.includes('\0'))
    matches = matches.flatMap(folder => {
      // No need to check that this part of the path exists. A missing file is reported later, with its name.
      if (isBeforeFirstWildcard) return [`${folder}${part}${separator}`]
      const names = list?.(folder === '' ? '.' : folder) ?? []
      return names.filter(entry => pattern.test(entry)).map(entry => `${folder}${entry}${separator}`)
    })
  }
  return matches.slice(0, MAX_MATCHES_PER_TEMPLATE)
}

/**
 * Guesses which files a path such as `files/${{ name }}` can refer to.
 * Puts each string from `values` in place of the expression, and returns the resulting paths that exist.
 */
export function findExistingFilesByFillingPathTemplate(
  pathTemplate: string,
  values: unknown,
  { size: getFileSize }: Pick<ReadLocal, 'size'>,
): readonly string[] {
  const [prefix = '', suffix, ...furtherParts] = pathTemplate.split(/\$\{\{.*?\}\}/s)
  if (suffix === undefined || furtherParts.length > 0) return []
  const isSafeRelativePath = (text: string): boolean =>
    /^[\w.@+-]+(\/[\w.@+-]+)*$/.test(text) && !text.includes('..')
  const substitutes = new Set(listStrings(values).filter(isSafeRelativePath))
  const candidates = [...substitutes].map(substitute => prefix + substitute + suffix)
  return candidates.filter(file => getFileSize?.(file) !== undefined)
}

function listStrings(value: unknown): readonly string[] {
  if (typeof value === 'string') return [value]
  return typeof value === 'object' && value !== null ? Object.values(value).flatMap(listStrings) : []
}
