import { readFileSync } from 'node:fs'
import { dirname, resolve } from 'node:path'

const TEST_FOLDER = resolve(import.meta.dirname, '../test')
/** The module that gives tests the path of the built program. */
const SHIPPED_MODULE = resolve(TEST_FOLDER, 'support/shipped.ts')
const RELATIVE_VALUE_IMPORT = /^import (?!type )[^']*'(\.[^']+)'/gm

/** Lists the absolute paths of the files that a module imports directly, without those of which it takes only types. */
export function listImports(path: string): readonly string[] {
  const matches = readFileSync(path, 'utf8').matchAll(RELATIVE_VALUE_IMPORT)
  return [...matches].map(([, specifier = '']) => resolve(dirname(path), specifier))
}

/** True if a test file or one of its helpers uses the built program. */
export function needsBuild(testPath: string): boolean {
  const modules = new Set([resolve(testPath)])
  // The loop also visits the helpers that it adds.
  for (const path of modules)
    for (const imported of listImports(path)) if (imported.startsWith(TEST_FOLDER)) modules.add(imported)
  return modules.has(SHIPPED_MODULE)
}
