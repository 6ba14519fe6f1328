import { existsSync } from 'node:fs'
import { delimiter, resolve } from 'node:path'

/** Servers are in `sbin`, which only root has on its PATH. */
export function findProgram(name: string): string | undefined {
  const folders = [...(process.env['PATH'] ?? '').split(delimiter), '/usr/sbin', '/usr/local/sbin']
  return folders.map(folder => resolve(folder, name)).find(path => existsSync(path))
}

/**
 * Prints that tests are skipped for want of a program, and returns the reason.
 * @throws with CI=true, where a skip would pass for a success
 */
export function reportMissing(what: string): string {
  const reason = `not installed: ${what}`
  if (process.env['CI'] === 'true')
    throw new Error(`${reason}. With CI=true a missing program fails its tests; .ci/install installs them`)
  process.stderr.write(`tests are skipped, ${reason}\n`)
  return reason
}

/** Why tests that need these programs are skipped, as `reportMissing` says it; undefined when all are there. */
export function whyMissing(...programs: readonly string[]): string | undefined {
  const missing = programs.filter(name => findProgram(name) === undefined)
  return missing.length === 0 ? undefined : reportMissing(missing.join(', '))
}
