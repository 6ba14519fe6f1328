import type { PlayImportOptions } from '../../src/import/ansible/convert/plays.ts'
import { createExampleInventory } from '../../src/import/ansible/exampleInventory.ts'
import { importInventory } from '../../src/import/ansible/importInventory.ts'
import { NO_SETTINGS } from '../../src/import/ansible/settings.ts'

/** Returns the hosts of an import without an inventory, for plays that name these groups. */
export function createExampleHosts(...groups: readonly string[]): PlayImportOptions['hosts'] {
  const inventory = createExampleInventory(new Map(groups.map(name => [name, 1])), () => false)
  const options = { name: 'hosts', head: [], mayBeInVault: () => true, settings: NO_SETTINGS }
  const imported = importInventory(inventory, [], options)
  if ('message' in imported) throw new Error(imported.message)
  return { ...imported, inventory, isExample: true, readVarsFiles: () => [] }
}
