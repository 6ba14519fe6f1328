import type { ModuleTable } from '../task.ts'
import { accountModules } from './accounts.ts'
import { checkModules } from './checks.ts'
import { commandModules } from './commands.ts'
import { databaseModules } from './databases.ts'
import { dockerModules } from './docker.ts'
import { editModules } from './edits.ts'
import { fileModules } from './files.ts'
import { firewallModules } from './firewalls.ts'
import { packageSourceModules } from './packageSources.ts'
import { packageModules } from './packages.ts'
import { systemModules } from './system.ts'

/** The converter of each Ansible module, by its name without the collection. */
export const MODULES: ModuleTable = {
  ...accountModules,
  ...checkModules,
  ...commandModules,
  ...databaseModules,
  ...dockerModules,
  ...editModules,
  ...fileModules,
  ...firewallModules,
  ...packageModules,
  ...packageSourceModules,
  ...systemModules,
}
