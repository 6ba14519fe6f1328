import { readFileSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { listRegistryFindings } from '../../../../src/procedures/apply/registry/findings.ts'
import { afterAll, beforeAll, describe, expect, it } from 'vitest'
import { collectFindings, listRequiredFacts } from '../../../../src/compile/compile.ts'
import { products } from '../../../../src/procedures/catalog/products.ts'
import { createBareSimulation } from '../../../../src/os/bareHost.ts'
import { renderRegistryConfig } from '../../../../src/products/registry/config.ts'
import { pulledImageFact } from '../../../../src/products/registry/facts.ts'
import { registryPaths } from '../../../../src/products/registry/paths.ts'
import { pulledScript, pullScript } from '../../../../src/products/registry/scripts.ts'
import { renderUnit } from '../../../../src/products/registry/unit.ts'
import type { Simulation } from '../../../../src/simulator/simulation.ts'
import { rehearse } from '../../../../src/simulator/rehearse.ts'
import { createFaultSampler } from '../../../../src/workflow/plans/rehearsal.ts'
import { observe, planOf, createSetup } from '../dtr/onSimulator.ts'
import { bench } from '../../procedures/sh.ts'
import { apply, contained, statusOf } from './applied.ts'
import { Members, missing } from './real.ts'

const { asPackage, registry, inContainer } = contained()
const members = registry.hosts.map(host => `registry.member@${host}`)

describe('a registry in containers, on pretended hosts', () => {
  let whole: Simulation
  beforeAll(async () => {
    const { simulation, failures } = await apply(inContainer, createBareSimulation(inContainer))
    expect(failures).toEqual([])
    whole = simulation
  })

  it('comes from bare hosts in one apply, engines and all, and the next one has nothing to do', async () => {
    expect((await apply(inContainer, whole)).did).toEqual([])
    expect((await statusOf(inContainer, whole)).rows.map(({ state, detail }) => [state, detail])).toEqual([
      ...registry.hosts.map(() => ['ok', '2.8.0']),
      ['ok', 'https://198.51.100.7:443: both work'],
    ])
  })

  it('warns that version 3 cannot read schema 1', async () => {
    const listCodes = async (version: string) => {
      const topology = { ...inContainer, registry: { ...registry, version, image: `registry:${version}` } }
      const facts = await observe(topology, createSetup(topology, whole))
      return listRegistryFindings(topology, facts).map(({ code }) => code)
    }
    expect(await listCodes('3')).toContain('RB1403')
    expect(await listCodes('2.8')).not.toContain('RB1403')
  })

  it('goes to the next version member by member, with its image there before', async () => {
    const later = { ...inContainer, registry: { ...registry, version: '3', image: 'registry:3' } }
    const { did, failures, plan, simulation } = await apply(later, whole)
    expect(failures).toEqual([])
    expect(did).toEqual([...registry.hosts.map(host => `registry.install@${host}`), ...members])
    const [first] = plan.steps.filter(({ id }) => id === members[0])
    expect(first?.needs).toEqual(
      expect.arrayContaining(registry.hosts.map(host => `registry.install@${host}`)),
    )
    expect((await apply(later, simulation)).did).toEqual([])
  })

  it('was a package before, and is one again, member by member', async () => {
    const engines = { ...inContainer, registry }
    const before = await apply(engines, createBareSimulation(engines))
    const there = await apply(inContainer, before.simulation)
    expect(there.failures).toEqual([])
    expect(there.did.slice(-3)).toEqual(members)
    expect((await apply(inContainer, there.simulation)).did).toEqual([])
    const back = await apply(engines, there.simulation)
    expect(back.failures).toEqual([])
    expect(back.did).toEqual(members)
    expect((await apply(engines, back.simulation)).did).toEqual([])
  })

  it('comes through failures of its calls', async () => {
    const setup = createSetup(inContainer, createBareSimulation(inContainer))
    const plan = planOf(inContainer, await observe(inContainer, setup))
    const { cases, stuck, diverged } = await rehearse(plan, setup, createFaultSampler(15, 1))
    expect(cases).toBeGreaterThan(10)
    expect([stuck, diverged]).toEqual([[], []])
  })

  it('needs an engine, and says where there is none', async () => {
    const alone = { ...inContainer, docker: asPackage.docker }
    const setup = createSetup(alone, createBareSimulation(alone))
    const facts = await observe(alone, setup)
    expect(listRequiredFacts(alone, products, planOf(alone, facts)).length).toBeGreaterThan(0)
    expect(collectFindings(alone, products, facts).filter(({ code }) => code === 'RB1053')).toMatchObject(
      registry.hosts.map(host => ({ severity: 'error', host })),
    )
  })
})

describe('the image of a registry', () => {
  // An engine with one image, and a registry to pull another from.
  const sh = bench({
    docker: `case "$1 $2" in
'image inspect') [ -e "$BENCH/has" ] && echo "sha256:$(cat "$BENCH/has")" || { echo "Error: No such image: $5" >&2; exit 1; } ;;
'run --rm') echo "registry github.com/distribution/distribution/v3 v$(cat "$BENCH/has")" ;;
'pull '*) echo pulled >>"$BENCH/log"; [ -e "$BENCH/offers" ] && cp "$BENCH/offers" "$BENCH/has" || { echo 'no route to host' >&2; exit 1; } ;;
esac`,
  })
  afterAll(() => {
    sh.done()
  })
  const here = (text: string) => text.replaceAll('/etc/docker/registry', join(sh.dir, 'etc'))
  const pull = (version: string) => sh.run(here(pullScript), ['registry:3', version, 'yes'])
  const readActual = async (version: string) => {
    const exit = await sh.run(here(pulledScript), ['registry:3'])
    return pulledImageFact.parse({ ...exit, code: exit.code ?? undefined }, { image: 'registry:3', version })
  }

  it('is pulled where it is missing or too old, and only there', async () => {
    expect(await readActual('3')).toBeNull()
    expect(await pull('3')).toMatchObject({ code: 1, stderr: 'no route to host\n' })
    writeFileSync(join(sh.dir, 'offers'), '3.0.0')
    expect(await pull('3')).toMatchObject({ code: 0 })
    expect(await readActual('3')).toEqual({ version: '3.0.0', asWanted: true })
    expect(await pull('3.0')).toMatchObject({ code: 0 })
    expect(await pull('3.1')).toMatchObject({
      code: 3,
      stderr: expect.stringMatching(/has a registry 3\.0\.0, .* wants 3\.1/) as string,
    })
    expect(readFileSync(join(sh.dir, 'log'), 'utf8')).toBe('pulled\n'.repeat(3))
  })

  it('is looked into again when somebody has replaced it', async () => {
    writeFileSync(join(sh.dir, 'has'), '3.2.0')
    expect(await readActual('3')).toBeNull()
  })
})

describe('what the engine is told of a registry', () => {
  const unit = renderUnit(inContainer, { ...registry, image: 'registry:3' }, 'r1')

  it('has no secrets, which are in a file of its user', () => {
    expect(unit).not.toMatch(/EnvironmentFile|secrets/)
    expect(unit).toMatch(/--user 5000:5000 .* registry:3 serve \/run\/docker-registry\/config\.yml$/m)
    expect(renderRegistryConfig(inContainer, { ...registry, image: 'registry:3' })).toMatchObject({
      join: expect.arrayContaining([{ json: { secret: 'env:REGISTRY_SECRET' } }]) as unknown,
    })
    expect(renderRegistryConfig(asPackage, registry)).toBeTypeOf('string')
  })

  it('has the folder of images, and of all others only that of its files', () => {
    expect([...unit.matchAll(/--volume (\S+)/g)].map(([, volume]) => volume)).toEqual([
      '/run/docker-registry:/run/docker-registry:ro',
      `${registryPaths.shared}:${registryPaths.shared}`,
    ])
  })
})

if (missing !== undefined) process.stdout.write(`a whole configuration is not tried: ${missing}\n`)

describe.skipIf(missing !== undefined)('real registries with their secrets in the configuration', () => {
  const real = new Members()
  afterAll(() => real.done())

  it('take pushes of which each request reaches another member', async () => {
    for (const host of ['r1', 'r2']) {
      await real.write(host, { change: spec => ({ ...spec, image: 'registry:2.8' }) })
      await real.start(host)
    }
    const digest = await real.push('container/1')
    expect(await real.hasWhole('r2', 'container/1', String(digest))).toBe(true)
  })
})
