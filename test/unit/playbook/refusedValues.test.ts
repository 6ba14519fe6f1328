import { readFileSync } from 'node:fs'
import { expect, it } from 'vitest'
import { checkPlaybookRules } from '../../../src/procedures/catalog/rules.ts'
import { createLocalFileReader, readPlaybook } from '../../../src/playbook/read.ts'

const folder = new URL('../../../playbooks/', import.meta.url).pathname
const source = readFileSync(`${folder}registry-ha.yml`, 'utf8')
const check = (text: string) =>
  readPlaybook(text, 'site.yml', createLocalFileReader(folder), checkPlaybookRules).diagnostics

it.each([
  ['registry:\n', 'registry:\n  externalUrl: registry.example.com\n', 'RB0125'],
  ['registry:\n', 'registry:\n  externalUrl: https://registry.example.com:99999\n', 'RB0125'],
  ['registry:\n', 'registry:\n  externalUrl: https://300.1.1.1\n', 'RB0125'],
  ['registry:\n', 'registry:\n  port: 70000\n', 'RB0126'],
  ["version: '2.8'", 'version: latest', 'RB0125'],
  ['hosts: [r1, r2, r3]', 'hosts: []', 'RB0127'],
  ['name: registry.example.com', "name: 'a b'", 'RB0125'],
])('reports %j written as %j once, and runs no rule on it', (from, to, code) => {
  expect(check(source.replace(from, to)).map(found => found.code)).toEqual([code])
})

it("takes a robot account, and refuses a user's name as that of a user", () => {
  expect(check(source.replace('    ci:', '    robot$team+ci:'))).toEqual([])
  expect(check(source.replace('    ci:', "    'c:i':"))).toMatchObject([
    { message: "'c:i' is not a valid name for a user" },
  ])
})
