import { cpSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { afterAll, beforeAll, expect, it } from 'vitest'
import { listDtrFindings } from '../../../../src/procedures/apply/dtr/findings.ts'
import { simulateSwarmCommand } from '../../../../src/simulated/docker/swarm.ts'
import { powerOff } from '../../../../src/simulated/faults/damage.ts'
import { loadValidPlaybook } from '../../../../src/workflow/observe/load.ts'
import { createSimulatedHosts, planAgainstSimulatedHosts } from '../../../../src/workflow/plans/rehearsal.ts'
import { findPackageRoot } from '../../../../src/adapters/terminal/package.ts'
import { captureIo } from '../../../e2e/cli/captureIo.ts'

const folder = mkdtempSync(join(tmpdir(), 'runbook-other-nodes-'))
const text = readFileSync(join(findPackageRoot(), 'playbooks/dtr-ha.yml'), 'utf8')

beforeAll(() => {
  cpSync(join(findPackageRoot(), 'playbooks/files'), join(folder, 'files'), { recursive: true })
})
afterAll(() => {
  rmSync(folder, { recursive: true })
})

/** The second playbook on a cluster as the first one left it. */
async function seenAfter(before: string, after: string, prune = false) {
  const [old, next] = [join(folder, 'old.yml'), join(folder, 'next.yml')]
  writeFileSync(old, before)
  writeFileSync(next, after)
  const { io } = captureIo(folder)
  const playbook = await loadValidPlaybook(next, io, prune)
  const { simulation } = await createSimulatedHosts(playbook, await loadValidPlaybook(old, io))
  const planAgain = () => planAgainstSimulatedHosts(playbook, simulation)
  return { ...(await planAgain()), topology: playbook.topology, simulation, planAgain }
}

async function foundAfter(before: string, after: string): Promise<readonly string[]> {
  const { findings } = await seenAfter(before, after)
  return findings.flatMap(({ code, severity }) => (severity === 'error' ? [code] : []))
}

it('installs no empty registry while one may run on nodes that left the playbook all at once', async () => {
  const moved = text
    .replaceAll(/\bd([123])\b/g, (_, digit: string) => `e${digit}`)
    .replaceAll('198.51.100.2', '198.51.100.5')
  expect(await foundAfter(text, moved)).toEqual(['RB0888'])
})

it('installs one once the network is removed, which the swarm allows a day after the last replica has died', async () => {
  const moved = text.replaceAll(/\bd([123])\b/g, 'e$1').replaceAll('198.51.100.2', '198.51.100.5')
  const { simulation, planAgain } = await seenAfter(text, moved)
  const remove = () => simulateSwarmCommand(['network', 'rm', 'dtr-ol'], undefined, 'm1', simulation)
  const inUse = { code: 1, stderr: expect.stringContaining('is in use by task') as string }
  expect(remove()).toMatchObject(inUse)
  for (const host of ['d1', 'd2', 'd3']) powerOff(simulation, host)
  expect(remove()).toMatchObject(inUse)
  simulation.clockMs += 24 * 3_600_000
  expect([remove(), remove()]).toMatchObject([{ code: 0 }, { code: 1 }])
  expect((await planAgain()).findings.map(({ code }) => code)).not.toContain('RB0888')
})

it('takes a registry for possible where no manager could tell whether there is the network of one', async () => {
  const moved = text.replaceAll(/\bd([123])\b/g, 'e$1').replaceAll('198.51.100.2', '198.51.100.5')
  const { topology, facts } = await seenAfter(text, moved)
  const told = new Map([...facts].filter(([key]) => !key.startsWith('docker.networks@')))
  expect(listDtrFindings(topology, told).map(({ code }) => code)).toContain('RB0888')
})

it('installs one beside nodes that the playbook does not name where there was none', async () => {
  const bare = text
    .replace(/^dtr:\n( .*\n)+\n/m, '')
    .replace(/^storage:\n( .*\n)+\n/m, '')
    .replace(/^ {2}dtr: .*\n/m, '')
  expect(await foundAfter(bare, text.replace(/^ {2}w2: .*\n/m, '').replace('[w1, w2]', '[w1]'))).toEqual([])
})

it('has the registry ask a manager that stays before the one that it asks leaves', async () => {
  const unbalanced = text.replace(/^ {2}ucp: .*\n/m, '')
  const replaced = (manager: string): string =>
    unbalanced
      .replace(new RegExp(`${manager}: { address: [\\d.]+`), 'm4: { address: 198.51.100.14')
      .replace('[m1, m2, m3]', `[${['m1', 'm2', 'm3'].filter(one => one !== manager).join(', ')}, m4]`)
  const steps = async (manager: string): Promise<readonly string[]> => {
    const { plan } = await seenAfter(unbalanced, replaced(manager), true)
    return plan.steps.flatMap(({ id }) => (/one-manager|demote/.test(id) ? [id.replace(/:\w{25}$/, '')] : []))
  }
  expect(await steps('m1')).toEqual(['dtr.reconfigure@d1:one-manager', 'ucp.demote@m2'])
  expect(await steps('m3')).toEqual(['ucp.demote@m1'])
})

it('does not take a registry for lost whose replicas are all to listen elsewhere', async () => {
  const at = (ports: string): string =>
    ports
      .split(',')
      .reduce(
        (all, port, i) => all.replace(`- host: d${i + 1}\n`, `- { host: d${i + 1}, httpsPort: ${port} }\n`),
        text,
      )
  expect(await foundAfter(text, at('4443,4443,4443'))).toEqual(['RB0817'])
  expect(await foundAfter(text, at('4443,4443,443'))).toEqual([])
  // One that is there already and does not answer is another story.
  const { topology, facts } = await seenAfter(text, at('4443,4443,4443'))
  const id = topology.dtr?.replicas[0]?.id ?? ''
  const there = {
    [id]: { version: '2.7.6', running: true, containers: 9, up: 9, volumes: 5, httpsPort: 4443 },
  }
  const codes = listDtrFindings(topology, new Map([...facts, ['dtr.replica@d1', there]])).map(
    ({ code }) => code,
  )
  expect(codes).not.toContain('RB0817')
})
