import { readFileSync } from 'node:fs'
import { expect, it } from 'vitest'
import { SERVERS } from '../../../../src/products/volumes/databases.ts'

const read = (path: string): string => readFileSync(new URL(`../../../../${path}`, import.meta.url), 'utf8')

it.each(Object.keys(SERVERS))('names %s in the manual, and in the advice after a failed trial', name => {
  const advice = /For .*, write `database: NAME`/.exec(read('src/findings/volumes.ts'))?.[0]
  expect(read('docs/volumes.md').includes(`\`${name}\``), 'docs/volumes.md lacks it').toBe(true)
  expect(advice?.toLowerCase(), 'src/findings/volumes.ts lacks it').toContain(name)
})

it.each(Object.entries(SERVERS))('recognizes the volume of %s by its files', (_, { commands }) => {
  const sameServers = Object.values(SERVERS).filter(server => server.commands === commands)
  expect(sameServers.flatMap(server => server.files)).not.toEqual([])
})
