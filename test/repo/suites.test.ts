import { spawnSync } from 'node:child_process'
import { existsSync, readdirSync, readFileSync } from 'node:fs'
import { describe, expect, it } from 'vitest'
import { suites } from '../../scripts/suites.ts'

const commands = Object.values(suites)

describe('the suites', () => {
  it('name only files that exist', () => {
    const paths = commands.flatMap(command => command.match(/(?<=^| )(?:test|scripts|\.ci)\/\S+/g) ?? [])
    expect(paths.length).toBeGreaterThan(40)
    expect(paths.filter(path => !existsSync(path))).toEqual([])
  })

  it('have each file of the lab once', () => {
    const named = commands.flatMap(command => command.match(/\w+\.lab\.test\.ts/g) ?? [])
    const files = readdirSync('test/lab').filter(name => name.endsWith('.lab.test.ts'))
    expect(named.toSorted()).toEqual(files.toSorted())
  })

  it('are those that test/README.md lists', () => {
    const [, list = ''] = /^## The suites$(.*)/ms.exec(readFileSync('test/README.md', 'utf8')) ?? []
    const listed = [...list.matchAll(/^\| `([\w/-]+)` \|/gm)].map(([, name]) => name)
    expect(listed.toSorted()).toEqual(Object.keys(suites).toSorted())
  })

  it('are listed for a name that is unknown', () => {
    const { status, stderr } = spawnSync(process.execPath, ['scripts/suite.ts', 'sim/swep'], {
      encoding: 'utf8',
    })
    expect(stderr).toMatch(/no suite 'sim\/swep'[^]*names: .*\bsim\/sweep, /)
    expect(status).toBe(64)
  })
})
