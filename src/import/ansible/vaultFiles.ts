/**
 * A file that Ansible Vault has encrypted is not opened, so it may set any variable. A map of variables notes such a file
 * under the key '*', with the names of those of its variables that rank below the file.
 */
import type { VariableMap } from './samples.ts'

export const VAULT_KEY = '*'

type VaultNote = { readonly file: string; readonly overridable: readonly string[] }

/** Says whether an encrypted file may set the variable of this name. */
export type VaultNames = (name: string) => boolean

export const isEncrypted = (text: string | undefined): boolean => text?.startsWith('$ANSIBLE_VAULT') === true

export const createVaultNote = (file: string): VaultNote => ({ file, overridable: [] })

const getVaultNote = (variables: VariableMap) => variables[VAULT_KEY] as VaultNote | undefined

/** Parses `--vault-vars`: names with `*` as a wildcard. Without the flag, an encrypted file may set every variable. */
export function parseVaultNames(flag = '*'): VaultNames {
  const patterns = flag.split(',').map(name => name.replaceAll(/[^\w*]/g, '').replaceAll('*', '.*'))
  const pattern = new RegExp(`^(${patterns.join('|')})$`)
  return name => pattern.test(name)
}

/** Merges maps of variables, given from lowest to highest precedence. */
export function mergeVariables(...layers: readonly VariableMap[]): VariableMap {
  return layers.reduce((lower, upper) => {
    const [lowerNote, upperNote] = [getVaultNote(lower), getVaultNote(upper)]
    const note = upperNote ?? lowerNote
    if (note === undefined) return { ...lower, ...upper }
    const inherited = upperNote ? Object.keys(lower) : note.overridable
    const overridable = [
      ...inherited.filter(name => !Object.hasOwn(upper, name)),
      ...(upperNote?.overridable ?? []),
    ]
    return { ...lower, ...upper, [VAULT_KEY]: { file: note.file, overridable } }
  }, {})
}

/** Returns the encrypted file that has the last word on a variable of this map, if that file sets the variable. */
export function findOverridingVault(variables: VariableMap, name: string): string | undefined {
  const note = getVaultNote(variables)
  return note && (!Object.hasOwn(variables, name) || note.overridable.includes(name)) ? note.file : undefined
}
