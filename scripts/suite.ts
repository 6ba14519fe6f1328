// `npm run suite NAME [-- ARGUMENT …]` runs one suite of test/README.md. Without a name, it lists them.
import { isStale } from './stale.mjs'
import { suites } from './suites.ts'
import updateValidators from './updateValidators.mjs'

const [name, ...args] = process.argv.slice(2)
const [, command] = Object.entries(suites).find(([known]) => known === name) ?? []

if (command === undefined) {
  if (name !== undefined) console.error(`There is no suite '${name}'.`)
  console.error(`usage: npm run suite NAME [-- ARGUMENT …]\nnames: ${Object.keys(suites).join(', ')}`)
  process.exit(64)
}
updateValidators()
const build = isStale() ? 'npm run --silent build && ' : ''
// The suite replaces this process, so that it gets signals itself and can take its lab down.
process.execve?.('/bin/sh', ['sh', '-c', `${build}exec ${command} "$@"`, 'suite', ...args])
