// `npm run test:GROUP NAME [-- ARGUMENT …]`. Without a name, `test:lab` runs `quick`, and the others list their names.
import { runSuite } from './runSuite.ts'
import { suites } from './suites.ts'

const [group = '', ...given] = process.argv.slice(2)
const isNamed = given[0] !== undefined && !given[0].startsWith('-')
const [name, ...args] = isNamed ? given : ['quick', ...given]
const suite = suites.find(({ id }) => id === `${group}/${name}`)

if (suite === undefined) {
  const names = suites.flatMap(({ id }) => (id.startsWith(`${group}/`) ? [id.slice(group.length + 1)] : []))
  if (isNamed) console.error(`test:${group} has no suite '${name}'`)
  console.error(`usage: npm run test:${group} NAME [-- ARGUMENT …]\nnames: ${names.join(', ')}`)
  process.exitCode = 64
} else process.exitCode = (await runSuite(suite, args)).exitCode
