import { spawnSync } from 'node:child_process'
import { createHash } from 'node:crypto'
import { mkdirSync, readdirSync, readFileSync, writeFileSync } from 'node:fs'
import { createServer } from 'node:https'
import type { AddressInfo } from 'node:net'
import { join } from 'node:path'
import { describe, expect, it } from 'vitest'
import { findManagersAwaitingNewCa } from '../../../../src/diagnosis/ucpNodes.ts'
import { createBareSimulation } from '../../../../src/os/bareHost.ts'
import {
  RESTORE_CERTIFICATE_SCRIPT,
  BACKUP_CERTIFICATE_SCRIPT,
  READ_CERTIFICATE_SCRIPT,
  customCertificateFact,
} from '../../../../src/products/ucp/customCertificate.ts'
import { checkUcp } from '../../../../src/procedures/apply/ucp/findings.ts'
import { factKey } from '../../../../src/plan/fact.ts'
import { forecastPlan } from '../../../../src/plan/forecast.ts'
import type { Topology } from '../../../../src/playbook/topology.ts'
import { simulateRun } from '../../../../src/simulator/simulateRun.ts'
import { rehearse } from '../../../../src/simulator/rehearse.ts'
import type { Simulation } from '../../../../src/simulator/simulation.ts'
import { installOnce } from '../../../support/installOnce.ts'
import { testBench } from '../../procedures/testBench.ts'
import { observe, planOf, createSetup } from './onSimulator.ts'
import { platform } from './topology.ts'

const digest = (text: string): string => createHash('sha256').update(text).digest('hex')
const texts: { readonly [file: string]: string } = { ca: 'CA', old: 'OLD', new: 'NEW', other: 'OTHER CA' }
const fileOf = (file: string): string => texts[file] ?? ''
const pinned = (file: string) => ({ file, sha256: digest(fileOf(file)) })

/** The platform with a certificate of its own. */
function wearing(cert: string, ca = 'ca'): Topology {
  const topology = platform()
  if (!topology.ucp) throw new Error('the platform has UCP')
  const certificates = { ca: pinned(ca), cert: pinned(cert), key: { secret: 'file:key.pem' } }
  return { ...topology, ucp: { ...topology.ucp, certificates } }
}
const setUp = (topology: Topology, simulation: Simulation) => ({
  ...createSetup(topology, simulation),
  file: fileOf,
})

const standing = (topology: Topology) => installOnce(['recertify', topology], () => install(topology))

async function install(topology: Topology): Promise<Simulation> {
  const bare = setUp(topology, createBareSimulation(topology))
  const { run, simulation } = await simulateRun(planOf(topology, await observe(topology, bare)), bare, {})
  expect(run.outcome).toBe('done')
  for (const host of Object.values(simulation.hosts)) host.jobs = {}
  return simulation
}

describe('a new certificate of the same authority', () => {
  it('comes into force on one manager after another, and a second plan does nothing', async () => {
    const simulation = await standing(wearing('old'))
    const after = wearing('new')
    const facts = await observe(after, setUp(after, structuredClone(simulation)))
    const plan = planOf(after, facts)
    const steps = plan.steps.filter(step => step.kind === 'ucp.recertify')
    const managers = after.ucp?.managers ?? []
    expect(steps.map(step => step.host)).toEqual(managers)
    expect(steps.slice(1).map(step => step.needs)).toEqual(steps.slice(0, -1).map(step => [step.id]))
    for (const step of steps)
      for (const host of managers)
        expect(step.requires).toContainEqual(expect.objectContaining({ fact: 'ucp.ping', host }))
    expect(forecastPlan(plan, facts).filter(one => one.will !== 'hold')).toHaveLength(managers.length)
    expect(checkUcp(after, facts).filter(one => one.severity === 'error')).toEqual([])
    const done = await simulateRun(plan, setUp(after, simulation), { guardProbes: true })
    expect(done.run.outcome).toBe('done')
    expect(JSON.stringify(done.simulation.hosts['m1'])).not.toContain('"OLD"}')
    const again = await observe(after, setUp(after, structuredClone(done.simulation)))
    expect(forecastPlan(planOf(after, again), again).filter(one => one.will !== 'hold')).toEqual([])
  })

  it('can be undone, to the certificate that was seen in force', async () => {
    const before = wearing('old')
    const after = wearing('new')
    const simulation = await standing(before)
    const plan = planOf(after, await observe(after, setUp(after, structuredClone(simulation))))
    const done = await simulateRun(plan, setUp(after, simulation), {})
    for (const host of Object.values(done.simulation.hosts)) host.jobs = {}
    const steps = plan.steps
      .filter(step => step.kind === 'ucp.recertify')
      .map(({ undo, ...step }) => ({ ...step, ...undo, needs: [] }))
    const back = await simulateRun({ ...plan, steps }, setUp(before, done.simulation), {})
    expect(back.run.outcome).toBe('done')
    const facts = await observe(before, setUp(before, structuredClone(back.simulation)))
    expect(forecastPlan(planOf(before, facts), facts).filter(one => one.will !== 'hold')).toEqual([])
  })

  it('survives a failure at any point', async () => {
    const simulation = await standing(wearing('old'))
    const after = wearing('new')
    const plan = planOf(after, await observe(after, setUp(after, structuredClone(simulation))))
    const { stuck, diverged, cases } = await rehearse(
      plan,
      setUp(after, simulation),
      fault => fault.at % 3 === 0,
    )
    expect(cases).toBeGreaterThan(20)
    expect({ stuck, diverged }).toEqual({ stuck: [], diverged: [] })
  })

  it('of another authority is left to the registry that trusts the old one, and made at once where there is none', async () => {
    const simulation = await standing(wearing('old'))
    const made = async (topology: Topology): Promise<readonly (string | undefined)[]> => {
      const facts = await observe(topology, setUp(topology, structuredClone(simulation)))
      expect(findManagersAwaitingNewCa(topology.ucp ?? expect.fail(), facts)).toEqual(['m1', 'm2', 'm3'])
      return planOf(topology, facts)
        .steps.filter(step => step.kind === 'ucp.recertify')
        .map(step => step.host)
    }
    expect(await made(wearing('new', 'other'))).toEqual([])
    const { dtr, ...without } = wearing('new', 'other')
    expect(dtr).toBeDefined()
    expect(await made(without)).toEqual(['m1', 'm2', 'm3'])
  })

  it('is unknown without openssl, and is then not taken for a change of authority', () => {
    const exit = { code: 3, stdout: '', stderr: 'there is no openssl on this host\n' }
    expect(customCertificateFact.parse(exit, undefined)).toBeUndefined()
    const facts = new Map([[factKey({ fact: 'ucp.node', host: 'm1' }), { version: '3.2.6', image: '' }]])
    expect(findManagersAwaitingNewCa(wearing('new').ucp ?? expect.fail(), facts)).toEqual([])
  })
})

describe('the scripts, run for real', () => {
  const made = (dir: string, name: string): void => {
    const words = ['req', '-x509', '-newkey', 'ec', '-pkeyopt', 'ec_paramgen_curve:prime256v1', '-nodes']
    const files = [
      '-subj',
      `/CN=${name}`,
      '-keyout',
      join(dir, `${name}.key`),
      '-out',
      join(dir, `${name}.pem`),
    ]
    expect(spawnSync('openssl', [...words, ...files, '-days', '2']).status).toBe(0)
  }

  it('tell whether the served certificate is the one in the volume; keep it and put it back', async () => {
    const one = testBench({ docker: 'echo "$BENCH/volume"' })
    const volume = join(one.dir, 'volume')
    mkdirSync(volume)
    for (const name of ['a', 'b']) made(one.dir, name)
    const read = (name: string): string => readFileSync(join(one.dir, name), 'utf8')
    const put = (name: string): void => {
      writeFileSync(join(volume, 'ca.pem'), `authority of ${name}\n`)
      writeFileSync(join(volume, 'cert.pem'), read(`${name}.pem`))
      writeFileSync(join(volume, 'key.pem'), read(`${name}.key`))
    }
    put('a')
    const server = createServer({ cert: read('a.pem'), key: read('a.key') })
    await new Promise<void>(resolve => server.listen(0, '127.0.0.1', resolve))
    const port = String((server.address() as AddressInfo).port)
    const asked = async () => {
      const { code, ...result } = await one.run(READ_CERTIFICATE_SCRIPT, [port])
      return customCertificateFact.parse({ ...result, code: code ?? undefined }, undefined)
    }
    const files = (name: string) => ({
      ca: digest(`authority of ${name}\n`),
      cert: digest(read(`${name}.pem`)),
      key: true,
    })
    expect(await asked()).toEqual({ ...files('a'), served: true })
    expect((await one.run(BACKUP_CERTIFICATE_SCRIPT, ['tag'])).code).toBe(0)
    put('b')
    // Given again when nobody saw how it ended: what was kept first stays kept.
    expect((await one.run(BACKUP_CERTIFICATE_SCRIPT, ['tag'])).code).toBe(0)
    expect(await asked()).toEqual({ ...files('b'), served: false })
    expect((await one.run(RESTORE_CERTIFICATE_SCRIPT, ['tag'])).code).toBe(0)
    expect(await asked()).toEqual({ ...files('a'), served: true })
    expect((await one.run(RESTORE_CERTIFICATE_SCRIPT, ['another'])).code).toBe(1)
    expect((await one.run(BACKUP_CERTIFICATE_SCRIPT, ['next'])).code).toBe(0)
    expect(readdirSync(volume).filter(name => name.startsWith('.before-tag'))).toEqual([])
    await new Promise(resolve => server.close(resolve))
    expect(await asked()).toEqual({ ...files('a'), served: 'none' })
  })
})
