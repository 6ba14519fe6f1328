import type { ReadLocal } from './localFile.ts'

/** Maximum number of files that one name pattern may match. */
const MAX_FILES = 1000

/**
 * Lists the local files that a name containing `${{ … }}` could refer to. Each expression acts as a wildcard within one
 * path segment, because its value is only known per host.
 */
export function findMatchingFiles(name: string, { list }: Pick<ReadLocal, 'list'>): readonly string[] {
  // NUL is a safe placeholder because file names cannot contain it.
  const parts = name.replaceAll(/\$\{\{.*?\}\}/gs, '\0').split('/')
  let found: readonly string[] = ['']
  for (const [i, part] of parts.entries()) {
    const pattern = new RegExp(`^${part.split('\0').map(escapeRegExp).join('[^/]+')}$`, 's')
    const isLast = i === parts.length - 1
    found = found.flatMap(folder => {
      // Keep segments before the first wildcard unchecked, so that a missing file is later reported by name.
      if (!parts.slice(0, i + 1).some(segment => segment.includes('\0')))
        return [`${folder}${part}${isLast ? '' : '/'}`]
      const names = list?.(folder === '' ? '.' : folder) ?? []
      return names.filter(entry => pattern.test(entry)).map(entry => `${folder}${entry}${isLast ? '' : '/'}`)
    })
  }
  return found.slice(0, MAX_FILES)
}

function escapeRegExp(text: string): string {
  return text.replaceAll(/[.*+?^${}()|[\]\\]/g, String.raw`\$&`)
}
