import { existsSync, mkdirSync, readFileSync, statSync, writeFileSync } from 'node:fs'
import { dirname, isAbsolute, join, relative, resolve } from 'node:path'
import { importInventory } from '../../catalog/import/ansible/playbook.ts'
import { importPlays, type ImportedPlays, type Surroundings } from '../../catalog/import/ansible/plays.ts'
import type { Beside, Found } from '../../catalog/import/ansible/task.ts'
import type { Broken } from '../../catalog/import/leaves.ts'
import { decodeText } from '../../plan/encoding.ts'
import { readText } from '../../playbook/read.ts'
import { clean } from '../../views/clean.ts'
import { Quit } from '../../workflow/terminal/exit.ts'
import type { Io } from '../../workflow/terminal/io.ts'
import { inventoryAt, nameOf } from './importInventory.ts'

/** Whether this is a list of plays: the first thing in it is an item. */
export function isPlaybook(text: string): boolean {
  return /^\uFEFF?(?:[ \t]*(?:#.*|---.*|%.*)?\r?\n)*(?:---[ \t]+)?[ \t]*-[ \t\r\n]/.test(text)
}

interface Given {
  /** As they are typed. */
  readonly file: string
  readonly out: string
  readonly inventory?: string
  readonly force: boolean
  readonly from: string
}

/** Reads a playbook of Ansible's with all that lies beside it. @throws Quit */
export function playbookOf(text: string, given: Given, io: Io): ImportedPlays | Broken {
  const path = resolve(io.cwd, given.file)
  const folder = dirname(path)
  const to = dirname(resolve(io.cwd, given.out))
  const inventory = given.inventory ?? usualInventory(folder, io)
  const hosts = inventory === undefined ? undefined : hostsOf(inventory, folder, io)
  const made = importPlays(text, {
    name: nameOf(path),
    head: [given.from],
    beside: besideOf(folder, to),
    ...(hosts && { hosts }),
  })
  if ('message' in made) return made
  const taken = [...made.templates].find(([name, own]) => isOther(join(to, name), own))
  if (taken !== undefined && !given.force)
    throw new Quit(
      'usage',
      `${taken[0]} is there already`,
      'say --force, or name a playbook in another folder with --out',
    )
  return made
}

function isOther(path: string, text: string): boolean {
  return existsSync(path) && decodeText(readFileSync(path)) !== text
}

/** The inventory that `ansible.cfg` beside the playbook names, unless it is a program or a folder. */
function usualInventory(folder: string, io: Io): string | undefined {
  const settings = join(folder, 'ansible.cfg')
  const text = existsSync(settings) ? decodeText(readFileSync(settings)) : ''
  const [, name] = /^[ \t]*inventory[ \t]*=[ \t]*([^\s,]+)[ \t]*$/m.exec(text) ?? []
  const path = name === undefined ? undefined : resolve(folder, name)
  if (path === undefined || !existsSync(path)) return undefined
  const stat = statSync(path)
  return stat.isFile() && (stat.mode & 0o111) === 0 ? relative(io.cwd, path) : undefined
}

/** @throws Quit */
function hostsOf(file: string, playbooks: string, io: Io): Surroundings['hosts'] {
  const path = resolve(io.cwd, file)
  const text = readText(path, 'name the inventory that the playbook is for')
  if (typeof text !== 'string') throw new Quit('usage', text.message, text.help)
  const read = inventoryAt(text, [dirname(path), playbooks])
  const made =
    'message' in read ? read : importInventory(read.inventory, read.beside, { name: 'hosts', head: [] })
  if ('message' in made) throw new Quit('invalid', `${file}:${made.line}: ${clean(made.message)}`)
  const said = made.said.map(one => ({ file, ...one }))
  return 'message' in read ? undefined : { ...read, ...made, said }
}

export function writeTemplates(templates: ReadonlyMap<string, string>, folder: string, io: Io): void {
  for (const [name, text] of templates) {
    mkdirSync(dirname(join(folder, name)), { recursive: true })
    writeFileSync(join(folder, name), text)
    io.out(`${name}: a template\n`)
  }
}

/** Looks where Ansible looks: in the role, then beside the playbook, and in each first in the folder of the kind. */
function besideOf(folder: string, to: string): Beside {
  const pathOf = (path: string): string => relative(to, path) || '.'
  const roleAt = (role: string): string => join(folder, 'roles', role)
  const found = (path: string): Found | undefined => {
    if (!existsSync(path)) return undefined
    const stat = statSync(path)
    return {
      path: pathOf(path),
      isFolder: stat.isDirectory(),
      mode: (stat.mode & 0o7777).toString(8).padStart(4, '0'),
    }
  }
  return {
    find(name, kind, role) {
      if (isAbsolute(name)) return found(name)
      const bases = [...(role === undefined ? [] : [roleAt(role)]), folder]
      return bases
        .flatMap(base => [join(base, kind, name), join(base, name)])
        .map(found)
        .find(one => one !== undefined)
    },
    part(role, part) {
      const path = ['main.yml', 'main.yaml', 'main']
        .map(name => join(roleAt(role), part, name))
        .find(one => existsSync(one))
      return path === undefined || !/^[\w.-]+$/.test(role) ? undefined : pathOf(path)
    },
    read(path) {
      const text = readText(resolve(to, path))
      return typeof text === 'string' ? text : undefined
    },
  }
}
