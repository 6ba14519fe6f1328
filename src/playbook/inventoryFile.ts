/**
 * Reads the inventory file given with `-i`. The inventory is later merged over the playbook in the same way as a file with
 * `extends`, so errors about its values still point to the right file and line.
 */
import { basename, dirname } from 'node:path'
import schema from '../../schemas/inventory.schema.json' with { type: 'json' }
import { tryDecodeText } from '../plan/encoding.ts'
import { findClosestMatch } from '../plan/nearest.ts'
import { joinUnlessAbsolute, parseFile, type PlaybookFile } from './bases.ts'
import { describeReadFailure, type ReadLocal } from './localFile.ts'
import { findHighlightRangeForKeyPath, getNodeAt, type LocatedNode } from './placed.ts'
import type { Problem, UnlocatedProblem } from './problem.ts'
import { playbookSchema } from './schemaAt.ts'

const INVENTORY_KEYS = Object.keys(schema.properties)
const IMPORT_HELP = "if it is Ansible's, `runbook import PLAYBOOK -i INVENTORY` converts it"

/** Reads and parses an inventory file. `name` is its path, relative to the folder that contains `playbookFile`. */
export function readInventoryFile(
  name: string,
  playbookFile: string,
  read: ReadLocal,
): PlaybookFile | (UnlocatedProblem & { readonly file: string }) {
  const file = joinUnlessAbsolute(dirname(playbookFile), name)
  const refuse = (message: string, help: string) => ({ file, code: 'RB0253' as const, message, help })
  const content = read(name)
  if (typeof content === 'string')
    return refuse(
      `the inventory '${basename(file)}' ${describeReadFailure(content)}`,
      "give -i the path of one file that begins with 'inventory: 1'",
    )
  const source = tryDecodeText(content, `the inventory '${basename(file)}'`)
  if (typeof source !== 'string') return refuse(source.message, 'save it as UTF-8')
  if (/^\[[\w:-]+\][ \t]*\r?$/m.test(source))
    return refuse(`'${basename(file)}' is in the INI format, but an inventory is YAML`, IMPORT_HELP)
  const parsed = parseFile({ file, folder: dirname(name), source, offset: 0 })
  const { root, problems, ...text } = parsed
  const fromKeys = root === undefined ? [] : checkInventoryKeys(root, basename(file))
  return fromKeys.length === 0 ? parsed : { ...text, problems: [...problems, ...fromKeys] }
}

/** Checks an inventory's top-level keys. Their values are validated later, once the inventory is merged into the playbook. */
function checkInventoryKeys(root: LocatedNode, file: string): readonly Problem[] {
  const has = (key: string): boolean => getNodeAt(root, [key]) !== undefined
  const range = findHighlightRangeForKeyPath(root, ['inventory'])
  if (!has('inventory')) {
    const isPlaybook = has('runbook') || has('extends')
    const help = isPlaybook
      ? 'it is a playbook; name the playbook first, and the inventory after -i'
      : `add 'inventory: 1' as its first line; ${IMPORT_HELP}`
    return [{ code: 'RB0253', message: `'${file}' has no key 'inventory'`, help, range }]
  }
  const version = getNodeAt(root, ['inventory'])?.value
  if (version !== 1) {
    const message = `this inventory has format version ${JSON.stringify(version)}, but this release of runbook reads only format 1`
    return [{ code: 'RB0130', message, help: "write 'inventory: 1'", range }]
  }
  const problems = [...(root.members ?? [])]
    .filter(([key]) => !INVENTORY_KEYS.includes(key))
    .map(([key, member]): Problem => {
      const message = `unknown key '${key}' in the inventory`
      return { code: 'RB0122', message, help: suggestPlaceForKey(key), range: member.key }
    })
  if (problems.length > 0 || has('hosts') || has('hostsFrom')) return problems
  const help = "add 'hosts', as in 'hosts: { web1: 192.0.2.1 }', or 'hostsFrom'"
  return [{ code: 'RB0123', message: "the inventory has no 'hosts'", help, range }]
}

function suggestPlaceForKey(key: string): string {
  if (key === 'extends')
    return "to share variables between inventories, list the same file under 'varsFiles' in each"
  if (key === 'groups' || key === 'children') return "list each host's groups under its 'roles'"
  if (Object.hasOwn(playbookSchema.properties ?? {}, key)) return `'${key}' belongs in the playbook`
  const closest = findClosestMatch(key, INVENTORY_KEYS)
  return closest ? `did you mean '${closest}'?` : "a variable belongs under 'vars'"
}
