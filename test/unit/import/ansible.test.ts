import { readFileSync } from 'node:fs'
import { fileURLToPath } from 'node:url'
import { describe, expect, it } from 'vitest'
import { parseIniInventory } from '../../../src/import/ansible/ini.ts'
import { expandHostRanges } from '../../../src/import/ansible/inventory.ts'
import { parseAnsibleYaml, UNSAFE } from '../../../src/import/ansible/yamlValues.ts'
import type { ImportResult } from '../../../src/import/launchpad.ts'
import { checkPlaybookRules } from '../../../src/procedures/catalog/rules.ts'
import { importAnsibleInventoryFile, isInventory } from '../../../src/cli/commands/importInventory.ts'
import type { Json } from '../../../src/plan/step.ts'
import { renderDraft } from '../../../src/playbook/draft.ts'
import { readPlaybook } from '../../../src/playbook/read.ts'

const folder = fileURLToPath(new URL('../../support/fixtures/ansible/', import.meta.url))
const textOf = (name: string): string => readFileSync(`${folder}${name}`, 'utf8')

function topologyOf(made: ImportResult) {
  if ('message' in made) throw new Error(`${made.line}: ${made.message}`)
  const text = renderDraft(made.draft, 'x.json')
  const { topology, diagnostics } = readPlaybook(text, 'x.yml', () => 'missing', checkPlaybookRules)
  expect(diagnostics.filter(({ severity }) => severity === 'error')).toEqual([])
  if (topology === undefined) throw new Error('no topology')
  return { topology, text }
}

/** What Ansible itself gives each host, without how it is reached, secrets, and what is no value. */
const theirs = Object.entries(
  JSON.parse(textOf('hostvars.json')) as { readonly [host: string]: { readonly [name: string]: Json } },
)
const isOurs = (name: string, value: Json): boolean =>
  !name.startsWith('ansible_') && !['api_token', 'upper'].includes(name) && value !== null

/** Its Jinja was rewritten as runbook expressions, and without the secret in one of its lists. */
function asWritten(value: Json): Json {
  const text = JSON.stringify(value)
    .replace('{{ base }}', '${{ vars.base }}')
    .replace('{{ inventory_hostname }}', '${{ host.name }}')
    .replace('"db_password":"hunter2",', '')
  return JSON.parse(text) as Json
}

describe.each(['inventory.ini', 'exported.yml'])('the inventory %s', name => {
  const made = importAnsibleInventoryFile(textOf(name), `${folder}${name}`, 'From a test.')
  const { topology, text } = topologyOf(made)

  it('gives each host the values that Ansible gives it', () => {
    for (const [host, values] of theirs) {
      if (values['ansible_connection'] === 'winrm') {
        expect(topology.hosts[host]).toBeUndefined()
        continue
      }
      const wanted = Object.entries(values).filter(([key, value]) => isOurs(key, value))
      const seen = { ...topology.vars, ...topology.hostVars?.[host] }
      expect({ host, seen }).toEqual({
        host,
        seen: Object.fromEntries(wanted.map(([key, value]) => [key, asWritten(value)])),
      })
    }
  })

  it('reaches each host as Ansible does', () => {
    expect(topology.hosts['db1']).toMatchObject({ address: '198.51.100.31', port: 5522, user: 'deploy' })
    expect(topology.hosts['edge-a']).toMatchObject({ address: 'edge-a', user: 'admin', sudo: 'nopasswd' })
    expect(topology.hosts['db2']?.identityFile).toMatch(/\.ssh\/db$/)
    expect(topology.hosts['web02.example.com']?.roles).toEqual(expect.arrayContaining(['web', 'production']))
  })

  it('copies no secret', () => {
    expect(text + JSON.stringify(made)).not.toMatch(/hunter2|ANSIBLE_VAULT|346261383/)
  })
})

it.each([
  ['web[01:03]', ['web01', 'web02', 'web03']],
  ['db-[a:c].x', ['db-a.x', 'db-b.x', 'db-c.x']],
  ['n[0:10:5]', ['n0', 'n5', 'n10']],
  ['r[1:2]h[1:2]', ['r1h1', 'r1h2', 'r2h1', 'r2h2']],
  ['plain', ['plain']],
  ['a[1:999999999]', undefined],
  ['a[x:9]', undefined],
])('%s means %j', (pattern, hosts) => {
  expect(expandHostRanges(pattern)).toEqual(hosts)
})

it.each([
  ['[web]\na b', 2, "'b' does not have the form NAME=VALUE"],
  ['[web]\na x="1', 2, 'a quote is not closed'],
  ['[web:hosts:x]', 1, 'is not a valid section'],
  ['[web:all]', 1, '[web:all] is not a valid section'],
  ['[web:vars]\nport', 2, 'does not have the form NAME=VALUE'],
])('%j is refused at its line', (text, line, message) => {
  const read = parseIniInventory(text)
  expect(read).toMatchObject({ line })
  expect('message' in read && read.message).toContain(message)
})

it('reads the values of a group as Python literals', () => {
  const read = parseIniInventory("[web:vars]\na=\"x y\"\nb='it\\'s' # note\nc=80 # port\nd=a # b\ne=2.0\n")
  const values = 'message' in read ? [] : [...(read.groups.get('web')?.vars.values() ?? [])]
  expect(values.map(({ value }) => value)).toEqual(['x y', "it's", 80, 'a # b', '2.0'])
})

it('reads YAML as Ansible does', () => {
  expect(parseAnsibleYaml('a: yes\nb: 0644\nc: !unsafe "{{ x }}"\nd: 2024-01-02\n')).toMatchObject({
    value: { a: true, b: 420, c: `${UNSAFE}{{ x }}`, d: '2024-01-02' },
  })
})

it('tells an inventory from other files', () => {
  expect(
    isInventory('apiVersion: launchpad.mirantis.com/mke/v1.4\nspec:\n  hosts:\n  - role: manager\n'),
  ).toBe(false)
  // One of Launchpad whose first line is missing is told so.
  expect(isInventory('kind: mke\nspec:\n  hosts:\n  - role: manager\n')).toBe(false)
  expect(isInventory('just words\n')).toBe(false)
  expect(isInventory('web1 ansible_host=198.51.100.1\n')).toBe(true)
  expect(isInventory('{"_meta": {"hostvars": {}}, "all": {"children": ["web"]}}')).toBe(true)
})
