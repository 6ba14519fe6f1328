// The folder of `demo --keep`, in which scripts expect the playbook and the runs.
import { cpSync, existsSync, mkdtempSync, readdirSync } from 'node:fs'
import { join } from 'node:path'
import { SANDBOX_NOTE, SANDBOX_STATE } from '../../adapters/terminal/sandbox.ts'

/** Returns the folder itself, or a new one in it if it may hold a real playbook, which a sandbox would cut off from its hosts. */
export function chooseSandboxFolder(folder: string): string {
  const entries = existsSync(folder) ? readdirSync(folder, { withFileTypes: true }) : []
  const hasSubfolderOrLink = entries.some(entry => !entry.isFile())
  const mayHoldPlaybook = hasSubfolderOrLink || entries.some(({ name }) => /\.ya?ml$/i.test(name))
  return mayHoldPlaybook ? mkdtempSync(join(folder, 'sandbox-')) : folder
}

/** Copies a sandbox's files to a folder, which does not become a sandbox. Replaces no file. */
export function copyOutOfSandbox(sandbox: string, folder: string): void {
  if (sandbox === folder) return
  for (const name of readdirSync(sandbox))
    if (name !== SANDBOX_NOTE && name !== SANDBOX_STATE)
      cpSync(join(sandbox, name), join(folder, name), { recursive: true, force: false })
}
