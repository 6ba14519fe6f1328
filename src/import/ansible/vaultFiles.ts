/**
 * Tracks which variables an Ansible Vault file may override. The import never decrypts the file, so any variable may be in it.
 * A map of variables records such a file under the key '*', with the names of the variables that were set before it.
 */
import type { VariableMap } from './samples.ts'

export const ENCRYPTED_FILE_KEY = '*'

type EncryptedFileMarker = { readonly file: string; readonly namesSetBefore: readonly string[] }

/** Returns true if an encrypted file may set the named variable. */
export type VaultNames = (name: string) => boolean

export const isEncrypted = (text: string | undefined): boolean => text?.startsWith('$ANSIBLE_VAULT') === true

export const createEncryptedFileMarker = (file: string): EncryptedFileMarker => ({ file, namesSetBefore: [] })

const findEncryptedFileMarker = (variables: VariableMap) =>
  variables[ENCRYPTED_FILE_KEY] as EncryptedFileMarker | undefined

/** Parses `--vault-vars`: names with `*` as a wildcard. Without the flag, an encrypted file may set every variable. */
export function parseVaultNames(flag = '*'): VaultNames {
  const patterns = flag.split(',').map(name => name.replaceAll(/[^\w*]/g, '').replaceAll('*', '.*'))
  const pattern = new RegExp(`^(${patterns.join('|')})$`)
  return name => pattern.test(name)
}

/** Merges maps of variables, given from lowest to highest precedence. */
export function mergeVariables(...layers: readonly VariableMap[]): VariableMap {
  return layers.reduce((earlier, later) => {
    const lastVault = findEncryptedFileMarker(later) ?? findEncryptedFileMarker(earlier)
    if (lastVault === undefined) return { ...earlier, ...later }
    const namesSetBefore = listNamesLastSetBeforeVault(earlier, later)
    return { ...earlier, ...later, [ENCRYPTED_FILE_KEY]: { file: lastVault.file, namesSetBefore } }
  }, {})
}

function listNamesLastSetBeforeVault(earlier: VariableMap, later: VariableMap): readonly string[] {
  const [earlierVault, laterVault] = [earlier, later].map(findEncryptedFileMarker)
  const earlierNames = laterVault ? Object.keys(earlier) : (earlierVault?.namesSetBefore ?? [])
  const notSetAgain = earlierNames.filter(name => !Object.hasOwn(later, name))
  return [...notSetAgain, ...(laterVault?.namesSetBefore ?? [])]
}

/**
 * Returns the Ansible Vault file that may override a variable. Returns undefined if no such file was merged into `variables`, or
 * if a readable file has set the variable afterwards.
 */
export function findOverridingVault(variables: VariableMap, name: string): string | undefined {
  const vault = findEncryptedFileMarker(variables)
  if (!vault) return undefined
  const isSetAfterVault = Object.hasOwn(variables, name) && !vault.namesSetBefore.includes(name)
  return isSetAfterVault ? undefined : vault.file
}

/** A SOPS-encrypted file that the user has created as a replacement for an Ansible Vault file. */
export interface SopsFile {
  /** Relative to the converted playbook. */
  readonly path: string
  readonly names: readonly string[]
  /** An Ansible vars file that imitates the SOPS file. It has the same variables, with fake `!vault` values. */
  readonly standIn: string
  /**
   * Maps each secret reference that the conversion generates, such as `secret("env:TOKEN")`, to its replacement, such as
   * `vars.token`.
   */
  readonly variables: ReadonlyMap<string, string>
}
