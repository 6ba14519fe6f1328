import { readFileSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { expect, it } from 'vitest'
import { Unreachable } from '../../../src/hosts/session.ts'
import { powerOff } from '../../../src/simulated/faults/damage.ts'
import { getSwarms, readEngineState } from '../../../src/simulated/state/docker.ts'
import { getSimulatedDtr, simulateReplicaCrash } from '../../../src/simulated/state/dtr.ts'
import { editPlaybook, installForTest, operate, type Operated } from './operated.ts'
import { interceptCommands } from './wrapSessions.ts'

it("advises no emergency repair while only DTR's health requests time out", async () => {
  const timedOut = { code: 28, stdout: '', stderr: 'curl: (28) Operation timed out' }
  const isHealthRequest = (argv: readonly string[] = []): boolean =>
    argv.includes('runbook-dtr-cluster') || argv.at(-1)?.endsWith('/_ping') === true
  const site = await installForTest('dtr-ha', '', connect => async host => {
    const session = await connect(host)
    if (!host.name.startsWith('d')) return session
    return {
      ...session,
      probe: async (lines, options) =>
        (await session.probe(lines, options)).map((exit, i) =>
          isHealthRequest(lines[i]?.argv) ? timedOut : exit,
        ),
    }
  })
  const { text } = await site.type('runbook status dtr-ha.yml --verbose')
  expect(text).toMatch(
    /^dtr-ha: AT RISK\. Clients are served.* d1 to d3: DTR does not answer its health check/,
  )
  expect(text).not.toMatch(/next: runbook (recover|repair)/)
})

it('gives up no host that only refuses the login', async () => {
  const site = await installForTest(
    'swarm-ha',
    '',
    connect => host =>
      host.name === 'm2'
        ? Promise.reject(
            new Unreachable('m2', 'auth', 'm2 (root@192.0.2.2:22): login refused', 'add your key'),
          )
        : connect(host),
  )
  const { text, next, code } = await site.type('runbook status swarm-ha.yml --verbose')
  expect(text).toMatch(/m2 \(\S+\): runs, but SSH fails: login refused .* Add your key\./)
  expect({ next, code }).toEqual({ next: [], code: 11 })
})

it('neither awaits the hosts of a site that was given up, nor gives them up again', async () => {
  const site = await installForTest('dtr-ha')
  for (const host of ['m1', 'd1']) powerOff(site.simulation, host)
  expect((await site.type('runbook recover dc-loss dtr-ha.yml --give-up m1,d1 --yes')).code).toBe(0)
  const { text } = await site.type('runbook status dtr-ha.yml')
  expect(text).toMatch(/Replace m1, d1, which the swarm does not list/)
  expect(text).not.toContain('gone for good')
  expect(text).not.toContain('by itself')
})

it('does not wait for hosts that the swarm has given up', async () => {
  const site = await installForTest('swarm-ha')
  for (const host of ['m2', 'm3']) Object.assign(site.simulation.hosts[host] ?? {}, { up: false })
  await site.type('runbook recover swarm-quorum-loss swarm-ha.yml --give-up m2,m3 --yes')
  const { text } = await site.type('runbook status swarm-ha.yml')
  expect(text).toContain('Replace m2, m3, which the swarm does not list: put new machines at their addresses')
})

it('ends a run that has failed for want of a quorum with the remedy, and not with a resume', async () => {
  const site: Operated = await installForTest(
    'dtr-ha',
    '',
    interceptCommands((_line, _, options) => {
      for (const name of options.job.includes('dtr.start') ? ['d1', 'd2'] : []) {
        const { containers, volumes } = readEngineState(site.simulation, name)
        for (const objects of [containers, volumes])
          for (const key of Object.keys(objects))
            if (key.startsWith('dtr-')) Reflect.deleteProperty(objects, key)
      }
      return undefined
    }),
  )
  const [id = ''] =
    Object.entries(getSimulatedDtr(site.simulation)?.members ?? {}).find(([, { host }]) => host === 'd3') ??
    []
  simulateReplicaCrash(site.simulation, id)
  const { text, next, code } = await site.type('runbook apply dtr-ha.yml --yes')
  expect(text).toMatch(
    /dtr-ha: DOWN\. .* d1, d2: no DTR replica Rebuild DTR from the replica with the newest data\./,
  )
  expect({ next, code }).toEqual({
    next: ['runbook repair dtr-ha.yml'],
    code: 15,
  })
})

it("names a stack's volume, which no backup has, in the backup, its check and status", async () => {
  const site = await installForTest(
    'stack',
    'backup: { to: { directory: backups }, encrypt: { identity: file:backup.agekey } }\n',
  )
  editPlaybook(site, 'cache: { disposable: true }', '{}')
  for (const command of ['backup create stack.yml --yes', 'backup verify stack.yml'])
    expect((await site.type(`runbook ${command}`)).text).toContain('not in the backup: volume shop_cache')
  expect((await site.type('runbook status stack.yml')).text).toMatch(
    /backup does NOT cover volume shop_cache/,
  )
})

it("counts the open registry's images as backed up, which they are by default", async () => {
  const site = await installForTest(
    'registry-ha',
    'backup: { to: { directory: backups }, encrypt: { identity: file:backup.agekey } }\n',
  )
  expect((await site.type('runbook backup create registry-ha.yml --yes')).text).toMatch(
    /^(?!.*not in the backup).*done/,
  )
  expect((await site.type('runbook status registry-ha.yml')).text).toMatch(
    /^(?!.*NOT cover).*checksums match/,
  )
})

it('advises to resume a run that Ctrl-C has stopped, as that run did, until it is given up', async () => {
  const site = await operate(
    'stack',
    '',
    interceptCommands((_line, _, options) => {
      if (options.job.includes('swarm.init')) process.emit('SIGINT', 'SIGINT')
      return undefined
    }),
  )
  const { next } = await site.type('runbook apply stack.yml --yes')
  expect(next).toEqual([expect.stringMatching(/^runbook resume /)])
  const status = await site.type('runbook status stack.yml')
  expect([status.next, status.text]).toEqual([next, expect.stringContaining('was stopped')])
  await site.type('runbook abandon --yes')
  expect(await site.adviseByHand()).toContain('runbook apply stack.yml')
  await site.close()
})

it('deploys although a task that the swarm keeps replacing has changed its state since the plan', async () => {
  let onLock = (): void => undefined
  const site = await installForTest('stack', '', connect => async host => {
    const session = await connect(host)
    const lease = session.lease?.bind(session)
    if (!lease) return session
    return {
      ...session,
      lease(act) {
        if (act.verb === 'take') onLock()
        return lease(act)
      },
    }
  })
  const web = Object.values(getSwarms(site.simulation))[0]?.stacks?.['shop']?.services['shop_web']
  onLock = () => void Object.assign(web ?? {}, { changedMs: site.simulation.clockMs })
  const compose = join(site.folder, 'files/shop/compose.yml')
  writeFileSync(
    compose,
    readFileSync(compose, 'utf8').replace(
      'replicas: 2',
      'replicas: 2\n      placement: { max_replicas_per_node: 2 }',
    ),
  )
  const { code, text } = await site.type('runbook apply stack.yml --yes --set tag=2')
  expect(code, text).toBe(0)
})

it('names no restore that a silent host would keep from starting', async () => {
  const site = await installForTest(
    'dtr-ha',
    'backup: { to: { directory: backups }, encrypt: { identity: file:backup.agekey }, images: { copy: true } }\n',
  )
  await site.type('runbook backup create dtr-ha.yml --yes')
  site.reinstall(['m1', 'm2', 'm3', 'd2', 'd3'])
  powerOff(site.simulation, 'd1')
  const { text, next } = await site.type('runbook status dtr-ha.yml')
  expect(text).not.toContain('runbook restore')
  expect(text).toMatch(/Bring d1 back.* new machine .* the restore of backup \S+ needs that host/)
  expect(next.join()).not.toContain('explain')
})
