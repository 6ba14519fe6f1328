import { readdirSync, readFileSync } from 'node:fs'
import { join } from 'node:path'
import { expect, it } from 'vitest'
import { findPackageRoot } from '../../src/adapters/terminal/package.ts'
import { COMMANDS_WITH_SET_FLAG } from '../../src/adapters/terminal/setValues.ts'

/** The operand of `rollback` is a run, whatever flags it takes. */
const withPlaybook = COMMANDS_WITH_SET_FLAG.filter(command => command !== 'rollback')

/** A verb that takes a playbook, or a computed verb, followed by a computed operand. A recipe may precede FILE. */
const handBuilt = new RegExp(
  `runbook (?:(?:${withPlaybook.join('|')})(?: [a-z-]+)? |\\$\\{[^}]*\\} )\\$\\{(?![^}]*\\}\\S* FILE)`,
)

/** Lines that look like such a command, but name no playbook. */
const notAdvice = [
  'return `runbook plan ${digest}\\n`',
  '`runbook exec ${args.where} -- docker ps`',
  '`as runbook recover ${phase.recipe}`',
]

it.each([
  ['`runbook apply ${quote(file)}`', true],
  ['`next: runbook backup list ${playbook.file}`', true],
  ['`runbook recover ${name} ${file} --dry-run`', true],
  ['`runbook ${verb} ${file}`', true],
  ['`runbook recover ${name} FILE`', false],
  ['`runbook drill resume ${id}`', false],
])('knows whether %s is built by hand', (line, isHandBuilt) => {
  expect(handBuilt.test(line)).toBe(isHandBuilt)
})

it('prints every command that names a playbook with formatCommand, which quotes it and adds --set', () => {
  const src = join(findPackageRoot(), 'src')
  const paths = readdirSync(src, { recursive: true, encoding: 'utf8' }).filter(path =>
    /^(adapters|workflow|drills|team|cli)\/.*\.ts$/.test(path),
  )
  expect(paths.length).toBeGreaterThan(100)
  const wrong = paths.flatMap(path =>
    readFileSync(join(src, path), 'utf8')
      .split('\n')
      .filter(line => handBuilt.test(line) && !notAdvice.some(text => line.includes(text)))
      .map(line => `${path}: ${line.trim()}`),
  )
  expect(wrong).toEqual([])
})
