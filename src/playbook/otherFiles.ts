import { findKeyRange, getNodeAt, type LocatedNode, type Path } from './placed.ts'
import type { Problem } from './problem.ts'

const IMPORT_HELP = '`runbook import FILE` converts it into a playbook'

/** Keys that identify a file as something other than a playbook, in its top-level map or in the first item of its list. */
const OTHER_FILES = [
  {
    keys: ['drill'],
    description: 'a drill',
    help: '`runbook drill plan FILE` checks the drill and shows what it would do',
  },
  {
    keys: ['apiVersion'],
    description: 'a file of another tool',
    help: '`runbook import FILE` converts a Mirantis Launchpad file into a playbook',
  },
  { keys: ['all', 'ungrouped'], description: 'an Ansible inventory', help: IMPORT_HELP },
  {
    keys: ['hosts', 'import_playbook', 'ansible.builtin.import_playbook'],
    inItems: true,
    description: 'an Ansible playbook',
    help: IMPORT_HELP,
  },
]

export function detectNonPlaybookFile(root: LocatedNode): Problem | undefined {
  if (getNodeAt(root, ['runbook']) !== undefined) return undefined
  for (const { keys, inItems, description, help } of OTHER_FILES) {
    const parent: Path = inItems === true ? [0] : []
    const key = keys.find(candidate => getNodeAt(root, [...parent, candidate]) !== undefined)
    if (key === undefined) continue
    const message = `this file is not a playbook: it has the key '${key}', so it appears to be ${description}`
    return {
      code: inItems === true ? 'RB0121' : 'RB0122',
      message,
      help,
      range: findKeyRange(root, parent, key),
    }
  }
  return undefined
}
