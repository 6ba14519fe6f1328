import { readdirSync, statSync } from 'node:fs'
import { dirname, join } from 'node:path'
import { fileURLToPath } from 'node:url'

const root = join(dirname(fileURLToPath(import.meta.url)), '..')

/** Whether something that the build is made of is newer than it, or there is none. */
export function isStale() {
  // The last that a build writes.
  const made = statSync(join(root, 'dist/licenses.txt'), { throwIfNoEntry: false })?.mtimeMs ?? 0
  const inside = ['src', 'schemas', 'playbooks', 'templates', 'scripts'].flatMap(folder =>
    readdirSync(join(root, folder), { recursive: true }).map(name => join(folder, name)),
  )
  return ['package.json', 'package-lock.json', ...inside].some(
    name => statSync(join(root, name)).mtimeMs > made,
  )
}
