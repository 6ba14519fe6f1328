import { readdirSync, readFileSync } from 'node:fs'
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

/** Lists a test file and the helpers that it imports, directly or not. */
function listTestModules(testPath: string): readonly string[] {
  const modules = new Set([resolve(testPath)])
  // The loop also visits the helpers that it adds.
  for (const path of modules)
    for (const imported of listImports(path)) if (imported.startsWith(TEST_FOLDER)) modules.add(imported)
  return [...modules]
}

/** True if a test file or one of its helpers uses the built program. */
export const needsBuild = (testPath: string): boolean => listTestModules(testPath).includes(SHIPPED_MODULE)

/** Matches test code that starts a program or a server, or installs a simulated cluster. */
const INTEGRATION_CODE =
  /'node:child_process'|\.listen\(|\/(programs|installOnce|simulatedCluster|simulator\/server)\.ts'/

/** Lists the test files that need no build, other program, server or installed cluster. */
export function listUnitTests(): readonly string[] {
  return readdirSync(TEST_FOLDER, { recursive: true, encoding: 'utf8' })
    .filter(name => /^(?!lab\/|e2e\/).*(?<!\.slow)\.test\.ts$/.test(name))
    .map(name => resolve(TEST_FOLDER, name))
    .filter(test => !listTestModules(test).some(path => INTEGRATION_CODE.test(readFileSync(path, 'utf8'))))
}
