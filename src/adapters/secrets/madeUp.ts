import { hash } from 'node:crypto'
import { existsSync, readFileSync } from 'node:fs'
import { join } from 'node:path'
import { SANDBOX_STATE } from '../terminal/sandbox.ts'

/**
 * Returns the path of the JSON file with a sandbox's pregenerated secrets, keyed by secret reference. The file is for secrets
 * that need a valid format, such as private keys, so that an arbitrary string would not work.
 */
export function getSandboxSecretsPath(sandbox: string): string {
  return join(sandbox, SANDBOX_STATE, 'secrets.json')
}

/**
 * Returns a fake value for a secret, for use with a sandbox's simulated hosts. The real secret is never read, because the state
 * of simulated hosts is stored in plain text.
 */
export function makeUpSecret(sandbox: string, reference: string): string {
  const path = getSandboxSecretsPath(sandbox)
  const stored = (existsSync(path) ? JSON.parse(readFileSync(path, 'utf8')) : {}) as {
    readonly [reference: string]: string
  }
  return stored[reference] ?? `Made-up-${hash('sha256', reference).slice(0, 24)}`
}
