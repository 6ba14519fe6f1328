import { mkdtempSync, readdirSync, readFileSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { describe, expect, test } from 'vitest'
import type { Document } from 'yaml'
import { copyExampleFiles, examplesFolder, fillExample, type OwnValues, readExample } from '../lab/example.ts'
import { editedExample } from '../lab/playbook.ts'

const own: OwnValues = {
  addressOf: host => `${host}.lab`,
  sharedAddress: '192.0.2.9',
  clients: '192.0.2.0/24',
  storageServer: '192.0.2.40',
  storageFolder: '/mnt/shared',
  names: { ucp: 'ucp.lab', dtr: 'dtr.lab' },
  login: { identityFile: 'key', knownHosts: ['known_hosts'] },
}

/** The keys that the README tells a user to fill in: addresses, names and login. */
const usersOwn =
  /^(hosts\.\w+\.address|(loadBalancer|vars)\.address|steps\.\d+\.with\.clients\.0|storage\.url|name|loadBalancer\.\w+\.name|dtr\.externalUrl|ssh\.(identityFile|knownHosts\.0))$/

function leavesOf(value: unknown, path = ''): readonly (readonly [string, unknown])[] {
  if (typeof value !== 'object' || value === null) return [[path, value]]
  return Object.entries(value).flatMap(([key, inner]) =>
    leavesOf(inner, path === '' ? key : `${path}.${key}`),
  )
}

/** The keys that a playbook adds to its example, drops from it or changes, beside a user's own. */
function departures(example: string, playbook: Document): readonly string[] {
  const shipped = new Map(leavesOf(readExample(example).toJS()))
  const filled = new Map(leavesOf(playbook.toJS()))
  const paths = new Set([...shipped.keys(), ...filled.keys()])
  return [...paths].filter(path => shipped.get(path) !== filled.get(path) && !usersOwn.test(path))
}

const everyday = ['everyday', 'library/examples']
  .flatMap(folder => readdirSync(join(examplesFolder, folder)).map(name => `${folder}/${name}`))
  .filter(example => example.endsWith('.yml') && readExample(example).has('runbook'))

describe("the lab's playbooks", () => {
  test.each([
    'registry-ha.yml',
    'swarm-ha.yml',
    'stack.yml',
    'shop/production.yml',
    'shop/staging.yml',
    ...everyday,
  ])('%s is run as it ships', example => {
    expect(departures(example, fillExample(example, own))).toEqual([])
  })

  test("dtr-ha.yml is run as it ships, but for the lab's folder in place of NFS", () => {
    for (const playbook of [fillExample('dtr-ha.yml', own), editedExample(own, {})])
      expect(departures('dtr-ha.yml', playbook).filter(path => path !== 'storage.options')).toEqual([
        'storage.kind',
        'storage.path',
      ])
  })

  test('a key that the example leaves to its default is found', () => {
    const playbook = fillExample('registry-ha.yml', own)
    playbook.setIn(['registry', 'uid'], 0)
    expect(departures('registry-ha.yml', playbook)).toEqual(['registry.uid'])
  })

  test("a lab's folder has no example with its made-up addresses", () => {
    const folder = mkdtempSync(join(tmpdir(), 'runbook-examples-'))
    copyExampleFiles(folder)
    const copied = readdirSync(folder, { recursive: true })
    rmSync(folder, { recursive: true })
    expect(copied).toContain('drills/registry-total-loss.yml')
    for (const playbook of ['dtr-ha.yml', 'drills/clusters/registry-backed-up.yml'])
      expect(copied).not.toContain(playbook)
  })

  test('no lab writes a playbook of its own, or runs the registry as root', () => {
    const lab = join(import.meta.dirname, '../lab')
    const bending = readdirSync(lab)
      .filter(name => name.endsWith('.ts'))
      .filter(name => /\brunbook: 1\b|\buid'?[:,] 0\b/.test(readFileSync(join(lab, name), 'utf8')))
    expect(bending).toEqual([])
  })
})
