import { writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { afterAll, beforeAll, expect, it } from 'vitest'
import { type Operated, operate } from './operated.ts'

const SWARM = `runbook: 1
name: seen
hosts:
  m1: { address: 198.51.100.11 }
  w1: { address: 198.51.100.31 }
docker: { version: '20.10', install: { manager: apt, packages: [docker.io] } }
swarm: { managers: [m1], workers: [w1] }
`
/** The text of each stack's Compose file, after `services:`. */
type Stacks = { readonly [name: string]: string }

let site: Operated
beforeAll(async () => void (site = await operate('seen', SWARM)))
afterAll(() => site.close())

function writePlaybook(name: string, stacks: Stacks): void {
  const entries = Object.entries(stacks).map(([stack, text]) => {
    writeFileSync(join(site.folder, `${name}-${stack}.yml`), `version: '3.8'\nservices: ${text}\n`)
    return `${stack}: { files: [${name}-${stack}.yml] }`
  })
  writeFileSync(join(site.folder, `${name}.yml`), `${SWARM}stacks: { ${entries.join()} }\n`)
}

async function planChange(before: Stacks, after: Stacks, flags = ''): Promise<string> {
  writePlaybook('base', before)
  writePlaybook('next', after)
  const { code, text } = await site.type(`runbook plan next.yml --offline --after base.yml${flags}`)
  expect(code, text).toBe(0)
  return text
}

it('a label that was set by hand does not block the plan of a pull request', async () => {
  const shop = (tag: number) =>
    `{ web: { image: 'web:${tag}', deploy: { placement: { constraints: [node.labels.disk == ssd] } } } }`
  expect(await planChange({ shop: shop(1) }, { shop: shop(2) })).toMatch(
    /web:1 → web:2.*RB1320|RB1320.*web:2/,
  )
})
