import type { ReadLocal } from './localFile.ts'

/** Maximum number of files that one name pattern may match. */
const MAX_FILES = 1000

/**
 * Lists the local files that a name containing `${{ … }}` could refer to. Each expression acts as a wildcard within one
 * path segment, because its value is only known per host.
 */
export function findFilesMatchingPathTemplate(
  pathTemplate: string,
  { list }: Pick<ReadLocal, 'list'>,
): readonly string[] {
  // NUL is a safe placeholder because file names cannot contain it.
  const parts = pathTemplate.replaceAll(/\$\{\{.*?\}\}/gs, '\0').split('/')
  let matches: readonly string[] = ['']
  for (const [i, part] of parts.entries()) {
    const pattern = new RegExp(`^${part.split('\0').map(escapeRegExp).join('[^/]+')}$`, 's')
    const isLast = i === parts.length - 1
    matches = matches.flatMap(folder => {
      // Keep segments before the first wildcard unchecked, so that a missing file is later reported by name.
      if (!parts.slice(0, i + 1).some(segment => segment.includes('\0')))
        return [`${folder}${part}${isLast ? '' : '/'}`]
      const names = list?.(folder === '' ? '.' : folder) ?? []
      return names.filter(entry => pattern.test(entry)).map(entry => `${folder}${entry}${isLast ? '' : '/'}`)
    })
  }
  return matches.slice(0, MAX_FILES)
}

/**
 * Lists the files that a name with one expression refers to if the expression gives one of the playbook's own strings. Unlike a
 * wildcard, such a string may contain folders.
 */
export function findFilesNamedByValues(
  name: string,
  values: unknown,
  { size }: Pick<ReadLocal, 'size'>,
): readonly string[] {
  const [prefix = '', suffix, ...more] = name.split(/\$\{\{.*?\}\}/s)
  if (suffix === undefined || more.length > 0) return []
  const paths = listStrings(values).filter(
    text => /^[\w.@+-]+(\/[\w.@+-]+)*$/.test(text) && !text.includes('..'),
  )
  return [...new Set(paths)].map(text => prefix + text + suffix).filter(file => size?.(file) !== undefined)
}

function listStrings(value: unknown): readonly string[] {
  if (typeof value === 'string') return [value]
  return typeof value === 'object' && value !== null ? Object.values(value).flatMap(listStrings) : []
}

function escapeRegExp(text: string): string {
  return text.replaceAll(/[.*+?^${}()|[\]\\]/g, String.raw`\$&`)
}
