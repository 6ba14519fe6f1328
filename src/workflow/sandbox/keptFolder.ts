// The folder of `demo --keep`.
import { existsSync, mkdtempSync, readdirSync } from 'node:fs'
import { join } from 'node:path'

/**
 * Chooses the folder for a sandbox. Commands inside a sandbox cannot reach real hosts, so if the given folder may contain a real
 * playbook, this creates a new subfolder instead.
 */
export function chooseSandboxFolder(folder: string): string {
  const entries = existsSync(folder) ? readdirSync(folder, { withFileTypes: true }) : []
  const hasSubfolderOrLink = entries.some(entry => !entry.isFile())
  const mayHoldPlaybook = hasSubfolderOrLink || entries.some(({ name }) => /\.ya?ml$/i.test(name))
  return mayHoldPlaybook ? mkdtempSync(join(folder, 'sandbox-')) : folder
}
