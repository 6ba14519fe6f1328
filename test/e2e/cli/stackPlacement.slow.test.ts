import { readFileSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { afterAll, beforeAll, describe, expect, it } from 'vitest'
import { type Operated, operate } from './operated.ts'

const playbook = `runbook: 1
name: places
hosts:
  m1: { address: 198.51.100.11 }
  w1: { address: 198.51.100.31 }
  w2: { address: 198.51.100.32 }
docker: { version: '20.10', install: { manager: apt, packages: [docker.io] } }
swarm:
  managers: [m1]
  workers: [w1, w2]
  nodes:
    w1: { labels: { disk: ssd } }
accept: [{ code: RB0311, reason: only for a test }]
stacks:
  shop: { files: [compose.yml] }
`
const compose = `version: '3.8'
services:
  db:
    image: postgres:16
    ports: ['5432:5432']
    deploy: { placement: { constraints: [node.labels.disk == ssd] } }
  web:
    image: nginx:1
    ports: ['8000:80']
    deploy: { replicas: 2, placement: { constraints: [node.role == worker], max_replicas_per_node: 1 } }
  cache:
    image: redis:7
`
const writeDrill = (url: string): string => `drill: 1
name: worker
cluster: places.yml
canaries: { from: m1, url: '${url}' }
objectives: { rto: { url: 1s } }
phases:
  - fault: { faults: [{ do: stop-engine, on: { host: w1 } }] }
  - verify: { within: 1m, groups: majority }
  - recover: { recipe: undo }
  - verify: {}
`

let site: Operated
const write = (name: string, text: string): void => writeFileSync(join(site.folder, name), text)

async function planEdited(name: string, from: string | RegExp, to: string, flags = ''): Promise<string> {
  const before = readFileSync(join(site.folder, name), 'utf8')
  write(name, before.replace(from, to))
  const { code, text } = await site.type(`runbook plan places.yml${flags}`)
  write(name, before)
  expect(code, text).toBe(0)
  return text
}

beforeAll(async () => {
  site = await operate('places', playbook.replace(/^stacks:[^]*/m, ''))
  write('places.yml', playbook)
  write('compose.yml', compose)
  const { code, text } = await site.type('runbook apply places.yml --yes')
  expect(code, text).toBe(0)
  expect(text).not.toMatch(/no suitable node|cannot schedule/)
})
afterAll(() => site.close())

describe('a plan says which services are left without a place', () => {
  it('by a drain', async () => {
    const text = await planEdited('places.yml', 'w1: { labels', 'w1: { availability: drain, labels')
    expect(text).toContain('service db of stack shop has no suitable node: w1 is drained')
    expect(text).toContain('the service needs another active node with node.labels.disk == ssd')
    expect(text).toContain(
      'service web of stack shop has no suitable node for 1 of its 2 tasks: w1 is drained',
    )
    expect(text).not.toContain('service cache')
  })

  it('by a removed worker, but not by one that only leaves the playbook', async () => {
    const withoutW2 = /^ {2}w2: .*\n|, w2/gm
    expect(await planEdited('places.yml', withoutW2, '')).not.toMatch(/no suitable node|cannot schedule/)
    const text = await planEdited('places.yml', withoutW2, '', ' --prune')
    expect(text).toContain(
      'service web of stack shop has no suitable node for 1 of its 2 tasks: w2 is removed',
    )
    expect(text).not.toContain('service db')
  })

  it('by an upgrade', async () => {
    const text = await planEdited('places.yml', "version: '20.10'", "version: '23.0'")
    expect(text).toContain('service db of stack shop has no suitable node while the engine on w1 is upgraded')
    expect(text).not.toMatch(/service cache|service db[^.]{0,50} on w2|engine on m1 is/)
  })
})

describe('a new constraint', () => {
  it('restarts only tasks whose node does not meet it', async () => {
    const planWith = (constraint: string) => planEdited('compose.yml', 'node.labels.disk == ssd', constraint)
    expect(await planWith('node.role == worker')).toContain('db: no task restarts')
    expect(await planWith('node.role == manager')).toContain('db: tasks restart 1 at a time')
  })
})

describe("a drill with a service's URL as its client", () => {
  it('needs no registry, and meets its RTO while another task serves', async () => {
    write('drill.yml', writeDrill('http://198.51.100.11:8000/'))
    const { code, text } = await site.type('runbook drill run drill.yml --mode rehearse')
    expect(code, text).toBe(0)
    expect(text).toMatch(/url 0 of \d+ requests failed; no outage/)
  })

  it('misses it when the only node of the service is lost', async () => {
    write(
      'drill.yml',
      writeDrill('http://198.51.100.11:5432/').replace(/ {2}- verify: \{ within.*/, '  - detect: {}'),
    )
    const { code, text } = await site.type('runbook drill run drill.yml --mode rehearse')
    expect(text).toMatch(/RTO url MISSED.*url fails: curl.*url works again/)
    expect(code).not.toBe(0)
  })

  it('is warned of an objective that nothing measures', async () => {
    write('drill.yml', writeDrill('http://198.51.100.11/').replace('url: 1s', 'pull: 1s'))
    expect((await site.type('runbook validate drill.yml')).text).toContain('the drill does not test pull')
  })
})
