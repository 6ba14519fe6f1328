import { dirname, basename, normalize } from 'node:path'
import { describe, expect, it } from 'vitest'
import { formatPlaybook } from '../../../src/playbook/formatPlaybook.ts'
import { readPlaybook } from '../../../src/playbook/read.ts'

type Files = { readonly [name: string]: string | Buffer }

const STEPS = 'runbook: 1\nname: app\nsteps: [{ name: Greet, show: hello }]\n'
const SWARM = `runbook: 1
name: shop
docker: { version: '19.03' }
swarm: { managers: [managers], workers: [workers] }
`
const HOSTS = `inventory: 1
hosts:
  m2: { address: 192.0.2.2, roles: managers }
  m1: { address: 192.0.2.1, roles: managers }
  w1: { address: 192.0.2.3, roles: [workers] }
`
const BACKUP = 'backup: { to: { directory: sets }, encrypt: { identity: env:KEY } }\n'

/** Loads a playbook with the inventory envs/production.yml. */
function load(playbook: string, inventory: string | Buffer | undefined, others: Files = {}) {
  const files: Files = { ...others, ...(inventory !== undefined && { 'envs/production.yml': inventory }) }
  const find = (name: string) => files[normalize(name)]
  const read = Object.assign(
    (name: string) => (find(name) === undefined ? ('missing' as const) : Buffer.from(find(name) ?? '')),
    {
      size: (name: string) => find(name)?.length,
      list: (folder: string) =>
        Object.keys(files)
          .filter(name => `${dirname(name)}/` === normalize(folder))
          .map(name => basename(name)),
    },
  )
  const loaded = readPlaybook(playbook, 'app.yml', read, undefined, [], false, 'envs/production.yml')
  const errors = loaded.diagnostics.map(
    ({ file, line, code, message }) => `${file}:${line} ${code} ${message}`,
  )
  return { ...loaded, errors }
}

const loadAlone = (text: string) => readPlaybook(text, 'app.yml', () => 'missing')

describe('the merge', () => {
  it('gives the very cluster of the playbook from which the hosts were moved', () => {
    const hosts = 'hosts: { m1: 192.0.2.1, w1: 192.0.2.2 }\n'
    const sections = SWARM.replace('[managers]', '[m1]').replace('[workers]', '[w1]')
    const moved = load(sections, `inventory: 1\n${hosts}`)
    expect(moved.errors).toEqual([])
    expect(moved.topology).toMatchObject({ name: 'shop', inventory: 'envs/production.yml' })
    expect(moved.digest).toBe(loadAlone(sections + hosts).digest)
  })

  it("lets a role stand for its hosts in a list of members, in the inventory's order", () => {
    expect(load(SWARM, HOSTS).topology?.roles).toMatchObject({ manager: ['m2', 'm1'], worker: ['w1'] })
  })

  it('knows a role that is declared without hosts', () => {
    const playbook = `${SWARM}steps: [{ name: Greet, hosts: workers, show: hello }]\n`
    const { errors, topology } = load(playbook, HOSTS.replace(/ {2}w1.*/, 'roles:\n  workers:'))
    expect([errors, topology?.roles['worker']]).toEqual([[], []])
  })

  it("puts the inventory's variables over the playbook's at each level, and replaces a map whole", () => {
    const playbook = `${STEPS}varsFiles: [defaults.yml]
vars: { b: playbook, c: playbook, d: playbook, map: { x: 1 } }
roles: { workers: { varsFiles: [role.yml], vars: { f: playbook } } }
`
    const inventory = `${HOSTS}varsFiles: [all.yml]
vars: { d: inventory, map: { z: 2 } }
roles: { workers: { varsFiles: [workers.yml] } }
`
    const { errors, topology, written } = load(playbook, inventory, {
      'defaults.yml': '{ a: defaults, b: defaults }',
      'role.yml': '{ e: role }',
      'envs/all.yml': '{ c: file, d: file }',
      'envs/workers.yml': '{ f: file }',
    })
    expect(errors).toEqual([])
    expect(topology?.vars).toEqual({ a: 'defaults', b: 'playbook', c: 'file', d: 'inventory', map: { z: 2 } })
    expect(topology?.hostVars).toEqual({ w1: { e: 'role', f: 'file' } })
    expect(written && formatPlaybook(written)).toContain('- defaults.yml\n  - envs/all.yml')
  })

  it('refuses a default that would hide the value in a file for one host', () => {
    const inventory = `${HOSTS}varsFiles: ['hosts/\${{ host.name }}.yml']\n`
    const { errors } = load(`${STEPS}vars: { port: 80 }\n`, inventory, { 'envs/hosts/w1.yml': 'port: 81' })
    expect(errors).toEqual([
      expect.stringContaining("app.yml:4 RB0253 the playbook's variable 'port' would override"),
    ])
  })

  it("gives a cluster the inventory's name and sections, and a playbook of steps neither", () => {
    const inventory = `${HOSTS}name: shop-staging\n${BACKUP}`
    expect(load(SWARM, inventory).written).toMatchObject({
      name: 'shop-staging',
      backup: { to: { directory: 'envs/sets' } },
    })
    expect(load(STEPS, inventory).topology?.name).toBe('app')
    expect(load(STEPS, inventory).written?.backup).toBeUndefined()
    expect(load(STEPS.replace('name: app\n', ''), inventory).topology?.name).toBe('shop-staging')
  })
})

describe('the separation of environments', () => {
  it("refuses to take the playbook's store for backups", () => {
    expect(load(SWARM + BACKUP, HOSTS).errors).toEqual([
      expect.stringContaining("app.yml:5 RB0252 production.yml would inherit 'backup.to.directory'"),
    ])
    expect(load(SWARM + BACKUP, `${HOSTS}backup: { to: { directory: own } }`).errors).toEqual([])
  })

  it.each(['hosts: { h: 192.0.2.9 }', 'absent: { nodes: [w1] }'])('refuses a playbook with %s', section => {
    expect(load(SWARM + section, HOSTS).errors).toEqual([expect.stringMatching(/^app.yml:5 RB0251 /)])
  })
})

describe('an inventory as people save it', () => {
  const clean = load(STEPS, HOSTS).digest

  it.each([
    ['CRLF and a byte order mark', `\uFEFF${HOSTS.replaceAll('\n', '\r\n')}`],
    ['UTF-16', Buffer.from(`\uFEFF${HOSTS}`, 'utf16le')],
    ['a document marker and no last line end', `---\n${HOSTS.trimEnd()}`],
    [
      'keys whose entries are commented out',
      `${HOSTS}ssh:\nvars:\n  # a: 1\nvarsFiles:\nroles:\n  workers:\n    vars:\n`,
    ],
  ])('reads like a clean file with %s', (_, text) => {
    expect(load(STEPS, text)).toMatchObject({ errors: [], digest: clean })
  })

  it.each([
    [undefined, ":0 RB0253 the inventory 'production.yml' does not exist"],
    ['[web]\r\nweb1 ansible_host=192.0.2.1\r\n', ":0 RB0253 'production.yml' is in the INI format"],
    ['all:\n  hosts:\n    web1:\n', ":1 RB0253 'production.yml' has no key 'inventory'"],
    [STEPS, ":1 RB0253 'production.yml' has no key 'inventory'"],
    ['inventory: 1\n', ":1 RB0123 the inventory has no 'hosts'"],
    ['inventory: 1\nhosts:\n  web1:\n', ":3 RB0123 'hosts.web1' has no 'address'"],
    [HOSTS.replace('1', '2'), ':1 RB0130 this inventory has format version 2'],
    [`${HOSTS}steps: []`, ":6 RB0122 unknown key 'steps' in the inventory"],
    [`${HOSTS}ssh: { port: many }`, ":6 RB0121 'ssh.port' should be"],
    [`${HOSTS}varsFiles: [gone.yml]`, ':6 RB0204'],
  ])('names the cause for %j', (text, message) => {
    expect(load(STEPS, text).errors).toEqual([expect.stringContaining(`envs/production.yml${message}`)])
  })
})
