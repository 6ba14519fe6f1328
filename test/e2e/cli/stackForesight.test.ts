import { appendFileSync, mkdirSync, readFileSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { afterAll, beforeAll, expect, it } from 'vitest'
import { parse } from 'yaml'
import { exits } from '../../../src/adapters/terminal/exit.ts'
import type { Playbook } from '../../../src/playbook/generated/schema.gen.ts'
import { addMachines } from '../../../src/workflow/sandbox/machines.ts'
import type { SandboxHosts } from '../../../src/workflow/sandbox/state.ts'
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

async function planChange(
  before: Stacks,
  after: Stacks,
  flags = '',
  expectedCode: number = exits.ok,
): Promise<string> {
  writePlaybook('base', before)
  writePlaybook('next', after)
  const { code, text } = await site.type(`runbook plan next.yml --offline --after base.yml${flags}`)
  expect(code, text).toBe(expectedCode)
  return text
}

it('a label that was set by hand does not block the plan of a pull request', async () => {
  const shop = (tag: number) =>
    `{ web: { image: 'web:${tag}', deploy: { placement: { constraints: [node.labels.disk == ssd] } } } }`
  expect(await planChange({ shop: shop(1) }, { shop: shop(2) })).toMatch(
    /web:1 → web:2.*RB1320|RB1320.*web:2/,
  )
})

it('names the settings that Docker does not change in an existing network', async () => {
  const shop = (keys: string) => ({
    shop: `{ db: { image: db, networks: [back] } }\nnetworks: { back: { ${keys} } }`,
  })
  expect(
    await planChange(shop(''), shop("internal: true, driver_opts: { encrypted: '' }"), '', exits.refused),
  ).toContain('network shop_back differs in internal, driver_opts')
  expect(await planChange(shop(''), shop('internal: true, name: closed'))).not.toContain('RB1324')
})

it("says that a volume's new options do not take effect", async () => {
  const shop = (keys: string) => ({
    shop: `{ db: { image: db, volumes: ['data:/data'] } }\nvolumes: { data: { ${keys} } }`,
  })
  const [before, after] = ['driver_opts: { device: /a }', 'driver_opts: { device: /b }'] as const
  expect(await planChange(shop(before), shop(after), '', exits.refused)).toContain(
    'volume shop_data gets another driver',
  )
  expect(await planChange(shop(before), shop(`${after}, name: other`))).not.toContain('RB1325')
})

it('says that a service is away if no node meets its new constraint, also with start-first', async () => {
  const shop = (role: string) => ({
    shop: `{ web: { image: web, deploy: { placement: { constraints: [node.role == ${role}] }, update_config: { order: start-first } } } }`,
  })
  expect(await planChange(shop('worker'), shop('manager'))).toContain(
    'all tasks on nodes that no longer match may stop at once',
  )
  expect(await planChange(shop('worker'), shop('none'))).toContain('the service is down meanwhile')
})

const HOST_PORT = 'ports: [{ target: 80, published: 80, mode: host }]'

it.each([
  ['replicas: 2', true],
  ['mode: global', true],
  ['replicas: 1', false],
])('start-first with a host port on two nodes, %s: warns %s', async (keys, isWarned) => {
  const shop = (tag: number) => ({
    shop: `{ web: { image: 'web:${tag}', ${HOST_PORT}, deploy: { ${keys}, update_config: { order: start-first } } } }`,
  })
  expect(
    (await planChange(shop(1), shop(2))).includes(
      'this update of service web of stack shop cannot schedule its tasks',
    ),
  ).toBe(isWarned)
})

it('names a port that another service has, until --prune removes that one', async () => {
  const [old, renamed] = ['old', 'web'].map(name => `{ ${name}: { image: web, ports: ['80:80'] } }`) as [
    string,
    string,
  ]
  expect(await planChange({ shop: old }, { shop: old, blog: renamed })).toContain(
    'service blog_web publishes port 80/tcp, which service shop_old already uses',
  )
  expect(await planChange({ shop: old }, { shop: renamed })).toContain('RB1327')
  expect(await planChange({ shop: old }, { shop: renamed }, ' --prune')).not.toContain('RB1327')
})

it('names a host port for which the nodes do not suffice', async () => {
  const shop = `{ a: { image: web, ${HOST_PORT} }, b: { image: web, ${HOST_PORT}, deploy: { mode: global } } }`
  expect(await planChange({}, { shop })).toContain(
    'services shop_a, shop_b need host port 80/tcp for 3 tasks',
  )
})

const EDGE = '{ proxy: { image: proxy } }'
const BEHIND_EDGE =
  '{ web: { image: web, networks: [edge_default] } }\nnetworks: { edge_default: { external: true } }'

it('names a network of a pruned stack that another stack uses', async () => {
  expect(await planChange({ edge: EDGE, shop: BEHIND_EDGE }, { shop: BEHIND_EDGE }, ' --prune')).toContain(
    'stack edge cannot be removed while service shop_web uses its network edge_default',
  )
})

it('init names the stacks that run, and how to take them over', async () => {
  writePlaybook('seen', { edge: EDGE })
  expect((await site.type('runbook apply seen.yml --yes')).code).toBe(0)
  expect((await site.type('runbook init --from ssh://root@m1 --out empty/found.yml')).text).toMatch(
    /stack edge runs \(proxy\).*stacks: \{ edge: \{ files/,
  )
})

const ON_PUBLIC = "{ web: { image: 'web:2', networks: [public] } }\nnetworks: { public: { external: true } }"

it('names an external network that nothing declares, fails without it in a sandbox, and creates a declared one', async () => {
  writePlaybook('seen', { blog: ON_PUBLIC })
  expect((await site.type('runbook plan seen.yml --offline')).text).toContain(
    'network "public" is declared as external, but nothing in the playbook creates it',
  )
  expect((await site.type('runbook plan seen.yml')).text).toMatch(/RB1314.*networks: \{ public: \{\} \}/)
  addMachines({ simulation: site.simulation, machines: {} } as SandboxHosts, site.topology)
  const failed = await site.type('runbook apply seen.yml --yes')
  expect([failed.code, failed.text]).toEqual([exits.failed, expect.stringContaining('You need to create')])
  const path = join(site.folder, 'seen.yml')
  writeFileSync(
    path,
    readFileSync(path, 'utf8').replace('[w1]', '[w1], networks: { public: { attachable: true } }'),
  )
  const { code, text } = await site.type('runbook apply seen.yml --yes')
  expect([code, text]).toEqual([0, expect.stringContaining('Create network public')])
  expect(text).not.toContain('RB1314')
})

it('init writes the shared networks, and the stacks whose files it finds, with the tags that run', async () => {
  mkdirSync(join(site.folder, 'estate/blog'), { recursive: true })
  const write = (path: string, services: string) =>
    writeFileSync(join(site.folder, 'estate', path), `version: '3.8'\nservices: ${services}\n`)
  write('blog/compose.yml', ON_PUBLIC.replace('web:2', 'web:${TAG:-1}'))
  write('other.yml', ON_PUBLIC.replace('web:2', 'wiki:2'))
  for (const path of ['a.yml', 'b.yml']) write(path, EDGE)
  const { text } = await site.type('runbook init --from ssh://root@m1 --out estate/runbook.yml')
  expect(text).toMatch(/a\.yml and b\.yml match equally well.*its plan is empty/)
  const { swarm, stacks } = parse(readFileSync(join(site.folder, 'estate/runbook.yml'), 'utf8')) as Playbook
  expect(swarm?.networks).toEqual({ public: { attachable: true } })
  expect(stacks).toEqual({ blog: { files: ['blog/compose.yml'], variables: { TAG: '2' } } })
})

it('names a port that two stacks want, without asking a host', async () => {
  const web = "{ web: { image: web, ports: ['8080:80'] } }"
  writePlaybook('twice', { blog: web, shop: web })
  const { code, text } = await site.type('runbook plan twice.yml --offline')
  expect([code, text]).toEqual([0, expect.stringContaining('service shop_web publishes port 8080/tcp')])
})

it('names the steps around the deployment that --only with a stack leaves out', async () => {
  writePlaybook('release', { shop: "{ web: { image: 'web:1' } }" })
  const steps = `steps:
  - { name: Migrate, hosts: m1, before: stack.deploy, command: migrate }
  - { name: Checks, hosts: m1, after: stacks, steps: [{ name: Smoke, command: smoke }] }
  - { name: Tune, hosts: m1, after: docker, command: tune }
`
  appendFileSync(join(site.folder, 'release.yml'), steps)
  for (const flags of ['--only shop_web --offline --after release.yml', '--only shop --offline']) {
    const { code, text } = await site.type(`runbook plan release.yml ${flags}`)
    expect(code, text).toBe(0)
    expect(text).toMatch(/RB1339.*'Migrate' \(before: stack.deploy\).*RB1339.*'Checks' \(after: stacks\)/)
    expect(text.match(/warning.RB1339/g)).toHaveLength(2)
  }
  expect((await site.type('runbook plan release.yml')).text).not.toContain('RB1339')
})
