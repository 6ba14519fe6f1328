import { spawnSync } from 'node:child_process'
import { createCipheriv, createHmac, pbkdf2Sync } from 'node:crypto'
import { mkdirSync, readFileSync, writeFileSync } from 'node:fs'
import { dirname, join } from 'node:path'
import { expect, it, onTestFinished } from 'vitest'
import { importAnsibleInventoryFile } from '../../../src/cli/commands/importInventory.ts'
import { whyMissing } from '../../support/programs.ts'
import { importFiles, placeholder } from './importFiles.ts'
import { createTempFolder } from '../../support/tempFolder.ts'

type Files = { readonly [path: string]: string }

const hasAnsible = whyMissing('ansible-playbook') === undefined

/** Encrypts as `ansible-vault` does, with the password 'pw'. */
function encrypt(text: string): string {
  const salt = Buffer.alloc(32, 1)
  const keys = pbkdf2Sync('pw', salt, 10_000, 80, 'sha256')
  const padding = 16 - (text.length % 16)
  const cipher = createCipheriv('aes-256-ctr', keys.subarray(0, 32), keys.subarray(64))
  const data = cipher.update(text + String.fromCharCode(padding).repeat(padding))
  const parts = [salt, createHmac('sha256', keys.subarray(32, 64)).update(data).digest(), data]
  return `$ANSIBLE_VAULT;1.1;AES256\n${Buffer.from(parts.map(part => part.toString('hex')).join('\n')).toString('hex')}\n`
}

/** Ansible's levels that are files, from lowest to highest precedence. `w1` is in `web` and `near`, `w2` only in `web`. */
const LEVELS = [
  'roles/app/defaults/main/a.yml',
  'roles/app/defaults/main/b.yml',
  'inventory/group_vars/all.yml',
  'group_vars/all/a.yml',
  'group_vars/all/b.yml',
  'inventory/group_vars/near.yml',
  'group_vars/web.yml',
  'inventory/host_vars/w1.yml',
  'host_vars/w1/a.yml',
  'vars/first.yml',
  'vars/second.yml',
  'roles/app/vars/main.yml',
  'vars/only-w1.yml',
  'vars/included.yml',
]
const HOSTS = '[near]\nw1\n[web]\nw2\n[web:children]\nnear\n[all:vars]\nansible_user=root\n'
const SECRET = 'from-the-vault'

/** Builds a project in which one level is encrypted, and each other level competes with it for a variable of its own. */
function buildProject(encryptedLevel: number, how: 'file' | 'value'): Files {
  const names = LEVELS.map((_, i) => `v${String(i)}`)
  const inline = `!vault |\n${encrypt(SECRET).replaceAll(/^(?=.)/gm, '  ')}`
  const vault = names.map(name => `${name}: ${how === 'file' ? SECRET : inline}\n`).join('')
  const levels = LEVELS.map((path, i): [string, string] => [
    path,
    i === encryptedLevel ? (how === 'file' ? encrypt(vault) : vault) : `v${String(i)}: plain${String(i)}\n`,
  ])
  const content = names.map(name => `{{ ${name} | default('none') }}`).join(' ')
  return {
    ...Object.fromEntries(levels),
    'inventory/hosts': HOSTS,
    'roles/app/tasks/main.yml': `- copy: { dest: "/tmp/out-{{ inventory_hostname }}", content: "${content}", mode: "0600" }`,
    'site.yml': `- hosts: web
  gather_facts: false
  vars_files: [vars/first.yml, vars/second.yml]
  pre_tasks:
  - { include_vars: only-w1.yml, when: "inventory_hostname == 'w1'" }
  - include_vars: included.yml
  roles: [app]`,
  }
}

/** Returns what Ansible writes for each host. It runs on this machine, and writes into the project's folder. */
function runAnsible(files: Files): readonly string[] {
  const cwd = createTempFolder(onTestFinished)
  for (const [path, text] of Object.entries({ ...files, password: 'pw' })) {
    mkdirSync(dirname(join(cwd, path)), { recursive: true })
    writeFileSync(join(cwd, path), text.replace(/^- copy: .*content: (".*"), mode.*/, '- debug: { msg: $1 }'))
  }
  const words = '-i inventory -c local --forks 1 --vault-password-file password site.yml'.split(' ')
  const env = { PATH: process.env['PATH'], HOME: cwd, LC_ALL: 'C.UTF-8' }
  const { stdout, stderr } = spawnSync('ansible-playbook', words, {
    cwd,
    env,
    encoding: 'utf8',
    stdio: ['ignore', 'pipe', 'pipe'],
  })
  const lines = [...stdout.matchAll(/\[(w\d)\] => \{\s+"msg": "(.*)"/g)].map(
    ([, host, text]) => `${String(host)}: ${String(text)}`,
  )
  if (lines.length === 0) throw new Error(stdout + stderr)
  return lines.sort()
}

function runImported(files: Files): readonly string[] {
  const { expand, left } = importFiles(files, { inventory: 'inventory' })
  expect(
    left.filter(
      why => !/encrypted|secrets are not imported|may override|another definition overrides/.test(why),
    ),
  ).toEqual([])
  const { effects, codes } = expand()
  expect(codes).toEqual([])
  const written = effects.filter(line => /plain|env:/.test(line))
  return written.map(line => line.replaceAll(/secret:\/\/env:V\d+/g, SECRET)).sort()
}

const cases = LEVELS.flatMap((path, i) => (['file', 'value'] as const).map(how => [path, how, i] as const))

it.each(cases)('gives a secret wherever %s wins as an encrypted %s', (path, how, level) => {
  const expected = ['w1', 'w2'].map(host => {
    const applies = (file = ''): boolean => host === 'w1' || !/w1|near/.test(file)
    const values = LEVELS.map((file, i) => {
      if (i > level && applies(file)) return `plain${String(i)}`
      if (applies(path)) return SECRET
      return i !== level && applies(file) ? `plain${String(i)}` : 'none'
    })
    return `${host}: ${values.join(' ')}`
  })
  expect(runImported(buildProject(level, how))).toEqual(expected)
})

it.skipIf(!hasAnsible)('has the levels in the order of Ansible, whether they are encrypted or not', () => {
  // Each level sets its own variable and those of all levels above it, so it must win exactly its own.
  const levels = LEVELS.map((path, level): [string, string] => {
    const text = LEVELS.map((_, i) => (i < level ? '' : `v${String(i)}: ${String(level)}\n`)).join('')
    return [path, level % 2 === 0 ? encrypt(text) : text]
  })
  const [onW1] = runAnsible({ ...buildProject(0, 'file'), ...Object.fromEntries(levels) })
  expect(onW1).toBe(`w1: ${[...LEVELS.keys()].join(' ')}`)
})

const VAULT = encrypt('a: b\n')
const write = (value: string): string => `copy: { dest: /x, content: "${value}", mode: "0600" }`
const project = (tasks: string, more: Files = { 'group_vars/all.yml': VAULT }): Files => ({
  'site.yml': '- hosts: all\n  roles: [app]',
  'roles/app/defaults/main.yml':
    'login: factory\nusers: [factory]\nis_on: false\nproxy: ""\nline: "a={{ login }}"',
  'roles/app/tasks/main.yml': tasks,
  ...more,
})

it.each([
  ['a command line', '- command: "tool {{ login }}"'],
  ['a list', `- ${write('{{ item }}')}\n  loop: "{{ users }}"`],
  ['a switch', `- ${write('x')}\n  when: is_on`],
  ['a text as a condition', `- ${write('x')}\n  when: proxy`],
  ['a condition, on one host', `- ${write('x')}\n  when: proxy`, { 'host_vars/w1.yml': VAULT }],
  ['a comparison', `- ${write('x')}\n  when: proxy != ""`],
  [
    "another host's value",
    `- ${write("{{ hostvars['w1'].size | default(1) }}")}`,
    { 'host_vars/w1.yml': VAULT },
  ],
  [
    'a map of an encrypted file',
    `- include_vars: { file: v.yml, name: v }\n- ${write("{{ v.login | default('factory') }}")}`,
    { 'vars/v.yml': VAULT },
  ],
] as const)('converts no task that needs a value which may be encrypted as %s', (_, tasks, more?: Files) => {
  const { playbook } = importFiles(project(tasks, more))
  expect(playbook.steps).toEqual([expect.objectContaining({ steps: [placeholder(expect.any(String))] })])
  expect(JSON.stringify(playbook)).not.toContain('factory')
})

it.each([
  ['through another variable', `- ${write('{{ line }}')}`, undefined, { vaultVars: 'log*' }],
  [
    'as the default of set_fact',
    `- set_fact: { other: factory }\n  when: other is not defined\n- ${write('{{ other }}')}`,
  ],
  [
    'after include_vars of a folder',
    `- include_vars: { dir: more }\n- ${write('{{ login }}')}`,
    { 'vars/more/v.yml': VAULT },
  ],
  ['without an inventory', `- ${write('{{ login }}')}`, undefined, { inventory: undefined }],
  [
    'beside a dynamic inventory',
    `- ${write('{{ login }}')}`,
    { 'ansible.cfg': 'inventory = inv', 'inv/cloud.yml': 'plugin: cloud', 'inv/group_vars/web.yml': VAULT },
    { inventory: undefined },
  ],
  [
    'in an encrypted file of the inventory folder',
    `- ${write('{{ login }}')}`,
    { 'ansible.cfg': 'inventory = inv', 'inv/hosts': HOSTS, 'inv/secrets': VAULT },
    { inventory: undefined },
  ],
] as const)('gives a secret in place of the default %s', (_, tasks, more?: Files, options?: object) => {
  const text = JSON.stringify(importFiles(project(tasks, more), options).playbook)
  expect(text).toMatch(/secret\(\\"env:(LOGIN|OTHER)/)
  expect(text).not.toContain('factory')
})

it('gives a template the secret on the hosts of the vault, and the default on the others', () => {
  const more = { 'host_vars/w1.yml': VAULT, 'roles/app/templates/t.j2': 'a={{ login }}' }
  const { expand } = importFiles(project('- template: { src: t.j2, dest: /x, mode: "0600" }', more))
  expect(expand().effects.filter(line => line.includes('a='))).toEqual([
    'w1: a=secret://env:LOGIN',
    'w2: a=factory',
  ])
})

it('keeps the values that --vault-vars leaves out, and those of hosts without a vault', () => {
  const tasks = '- command: "tool {{ login }}"'
  const named = importFiles(project(tasks), { vaultVars: 'vault_*' })
  expect(named.expand().effects).toEqual(['w1: tool factory', 'w2: tool factory'])
  const elsewhere = importFiles({
    ...project(tasks, { 'host_vars/w1.yml': VAULT }),
    'site.yml': '- hosts: w2\n  roles: [app]',
  })
  expect(elsewhere.expand().effects).toEqual(['w2: tool factory'])
})

it('copies no value of an inventory that something encrypted may override', () => {
  const cwd = createTempFolder(onTestFinished)
  const files = {
    'hosts.ini': 'w1 own=kept\nw2\n[all:vars]\nlogin=factory\n',
    'group_vars/all/a.yml': VAULT,
    'group_vars/all/b.yml': 'later: kept\nhidden: factory\n',
    'host_vars/w2.yml': 'hidden: !vault x\n',
  }
  for (const [path, text] of Object.entries(files)) {
    mkdirSync(dirname(join(cwd, path)), { recursive: true })
    writeFileSync(join(cwd, path), text)
  }
  const path = join(cwd, 'hosts.ini')
  const imported = importAnsibleInventoryFile(readFileSync(path, 'utf8'), path, '')
  if ('message' in imported) throw new Error(imported.message)
  const { playbook, remarks } = imported.draft
  expect([playbook.vars, playbook.hosts['w1']?.vars]).toEqual([{ later: 'kept' }, { own: 'kept' }])
  expect(remarks.map(({ text }) => text)).toContain(
    'login: the encrypted group_vars/all/a.yml may override this variable',
  )
})
