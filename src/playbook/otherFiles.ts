import { findKeyRange, getNodeAt, type LocatedNode } from './placed.ts'
import type { Problem } from './problem.ts'

/** Top-level keys that identify a file as something other than a playbook. */
const otherFiles = [
  {
    key: 'inventory',
    description: 'an inventory',
    help: 'pass a playbook as the argument, and this inventory with the option -i',
  },
  {
    key: 'drill',
    description: 'a drill',
    help: '`runbook drill plan FILE` checks the drill and shows what it would do',
  },
  {
    key: 'apiVersion',
    description: "another tool's file",
    help: '`runbook import FILE` converts a Mirantis Launchpad file into a playbook',
  },
  {
    key: 'all',
    description: 'an Ansible inventory',
    help: '`runbook import FILE` converts it into a playbook',
  },
]

export function detectNonPlaybookFile(root: LocatedNode): Problem | undefined {
  const hasTopLevelKey = (key: string): boolean => getNodeAt(root, [key]) !== undefined
  const fileType = hasTopLevelKey('runbook') ? undefined : otherFiles.find(({ key }) => hasTopLevelKey(key))
  if (fileType === undefined) return undefined
  return {
    code: 'RB0122',
    message: `this file is not a playbook: it has the key '${fileType.key}', so it appears to be ${fileType.description}`,
    help: fileType.help,
    range: findKeyRange(root, [], fileType.key),
  }
}
