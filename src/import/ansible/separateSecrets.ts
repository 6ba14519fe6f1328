/**
 * The import replaces each secret with an environment variable of the same name. If hosts have different values for a secret,
 * they would all end up with one value. This file prevents that by giving each value its own name.
 */
import { isObject } from '../../plan/check.ts'
import { mapValues } from '../../plan/collections.ts'
import type { Json } from '../../plan/step.ts'
import type { Inventory, InventoryValue, InventoryValues } from './inventory.ts'
import { createGroupLister, listHostLayers, type VarsFiles } from './precedence.ts'
import { isSecretVariable } from './secretValues.ts'
import { ENCRYPTED_FILE_KEY } from './vaultFiles.ts'
import { containsVaulted, ENCRYPTED_VALUE } from './yamlValues.ts'

interface Sources {
  readonly inventory: Inventory
  readonly varsFiles: VarsFiles
}

/** Replaces each secret in a value with a reference to a new variable. Adds the new variable names to `secrets`. */
function referToSecrets(value: Json, key: string, name: string, secrets: Set<string>): Json {
  if (isSecretVariable(key, value)) {
    const variable = name.replaceAll(/\W/g, '_')
    secrets.add(variable)
    return `{{ ${variable} }}`
  }
  if (Array.isArray(value))
    return value.map((item, i) => referToSecrets(item as Json, String(i), `${name}_${i}`, secrets))
  if (!isObject(value)) return value
  return mapValues(value, (item, member) => referToSecrets(item, member, `${name}_${member}`, secrets))
}

function holdsSecret(name: string, { value, sopsFile }: InventoryValue): boolean {
  if (sopsFile !== undefined || name === ENCRYPTED_FILE_KEY || name.startsWith('ansible_')) return false
  const secrets = new Set<string>()
  referToSecrets(value, name, name, secrets)
  return secrets.size > 0
}

/** Finds the secrets in the inventory that have the same name but a different value on different hosts. */
function findRivalSecrets({ inventory, varsFiles }: Sources): ReadonlySet<InventoryValue> {
  const listGroupsOf = createGroupLister(inventory)
  const winnersByName = new Map<string, Set<InventoryValue>>()
  for (const host of inventory.hosts.keys()) {
    const layers = listHostLayers(host, inventory, varsFiles, listGroupsOf(host))
    for (const [name, winner] of new Map(layers.flatMap(layer => [...layer])))
      winnersByName.getOrInsertComputed(name, () => new Set()).add(winner)
  }
  const rivals = [...winnersByName].flatMap(([name, winners]) => {
    const secrets = [...winners].filter(winner => holdsSecret(name, winner))
    // The import cannot compare values that are encrypted with Ansible Vault, so it assumes that they differ.
    const values = secrets.map(one => (containsVaulted(one.value) ? one : JSON.stringify(one.value)))
    return new Set(values).size > 1 ? secrets : []
  })
  return new Set(rivals)
}

/**
 * Renames the secrets whose values differ between hosts, by prefixing the host or group that defines each value.
 * For example, the value of `token` on the host w1 becomes `{{ w1_token }}`.
 */
export function separateSecrets(sources: Sources): Sources {
  const rivals = findRivalSecrets(sources)
  if (rivals.size === 0) return sources
  const separate = (values: InventoryValues, owner: string): Map<string, InventoryValue> =>
    new Map(
      [...values].flatMap(([name, one]): [string, InventoryValue][] => {
        if (!rivals.has(one)) return [[name, one]]
        const secrets = new Set<string>()
        const value = referToSecrets(one.value, name, `${owner.replace(/^\d/, '_$&')}_${name}`, secrets)
        const added = [...secrets].map((key): [string, InventoryValue] => [
          key,
          { ...one, value: ENCRYPTED_VALUE },
        ])
        return [[name, { ...one, value }], ...added]
      }),
    )
  const mapOwners = <T>(map: ReadonlyMap<string, T>, change: (one: T, owner: string) => T): Map<string, T> =>
    new Map([...map].map(([owner, one]) => [owner, change(one, owner)]))
  const separateFiles = (files: readonly InventoryValues[], owner: string): readonly InventoryValues[] =>
    files.map(values => separate(values, owner))
  const { inventory, varsFiles } = sources
  return {
    inventory: {
      ...inventory,
      hosts: mapOwners(inventory.hosts, separate),
      groups: mapOwners(inventory.groups, (group, name) => ({ ...group, vars: separate(group.vars, name) })),
    },
    varsFiles: varsFiles.map(({ groups, hosts }) => ({
      groups: mapOwners(groups, separateFiles),
      hosts: mapOwners(hosts, separateFiles),
    })),
  }
}
