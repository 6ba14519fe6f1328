/**
 * A file that Ansible Vault has encrypted is not opened, so it may set any variable. A map of variables notes such a file
 * under the key '*', with the names of those of its variables that rank below the file.
 */
import type { VariableMap } from './samples.ts'

export const ENCRYPTED_FILE_KEY = '*'

type VaultNote = { readonly file: string; readonly overridable: readonly string[] }

/** Says whether an encrypted file may set the variable of this name. */
export type VaultNames = (name: string) => boolean

export const isEncrypted = (text: string | undefined): boolean => text?.startsWith('$ANSIBLE_VAULT') === true

export const createVaultNote = (file: string): VaultNote => ({ file, overridable: [] })

const findEncryptedFileMarker = (variables: VariableMap) =>
  variables[ENCRYPTED_FILE_KEY] as VaultNote | undefined

/** Parses `--vault-vars`: names with `*` as a wildcard. Without the flag, an encrypted file may set every variable. */
export function parseVaultNames(flag = '*'): VaultNames {
  const patterns = flag.split(',').map(name => name.replaceAll(/[^\w*]/g, '').replaceAll('*', '.*'))
  const pattern = new RegExp(`^(${patterns.join('|')})$`)
  return name => pattern.test(name)
}

/** Merges maps of variables, given from lowest to highest precedence. */
export function mergeVariables(...layers: readonly VariableMap[]): VariableMap {
  return layers.reduce((lower, upper) => {
    const upperVault = findEncryptedFileMarker(upper)
    const topVault = upperVault ?? findEncryptedFileMarker(lower)
    if (topVault === undefined) return { ...lower, ...upper }
    const lowerNamesBelowVault = upperVault ? Object.keys(lower) : topVault.overridable
    const stillBelowVault = lowerNamesBelowVault.filter(name => !Object.hasOwn(upper, name))
    const namesVaultMayOverride = [...stillBelowVault, ...(upperVault?.overridable ?? [])]
    return {
      ...lower,
      ...upper,
      [ENCRYPTED_FILE_KEY]: { file: topVault.file, overridable: namesVaultMayOverride },
    }
  }, {})
}

/** Returns the encrypted file that has the last word on a variable of this map, if that file sets the variable. */
export function findOverridingVault(variables: VariableMap, name: string): string | undefined {
  const note = findEncryptedFileMarker(variables)
  return note && (!Object.hasOwn(variables, name) || note.overridable.includes(name)) ? note.file : undefined
}
