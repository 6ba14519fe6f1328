import { mkdtempSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { afterAll, beforeAll, describe, expect, test } from 'vitest'
import { until } from './command.ts'
import type { Lab } from './harness.ts'
import { labDown, labUp } from './harness.ts'
import { whyNoLab } from './machine.ts'
import { stopAtFirstFailure } from './ordered.ts'
import { writePlaybook } from './playbook.ts'
import { runbook } from './run.ts'
import { enzi, etcdctl, healthy } from './vendor.ts'

const reason = await whyNoLab()
if (reason !== undefined) console.warn(`skipped: this machine cannot carry a lab: ${reason}`)

/** Exit code for: the cluster changed between plan and lock. */
const moved = 13
const managers = ['m1', 'm2', 'm3']

/** Three managers on real hosts, with a real swarm and a real etcd, of which two lose their power and come back later. */
describe.skipIf(reason !== undefined)('managers without their majority, on real hosts', () => {
  let lab: Lab
  let directory: string
  stopAtFirstFailure()
  beforeAll(async () => {
    await labDown()
    lab = await labUp({ hosts: [...managers, 'd1', 'lb1'] })
    directory = mkdtempSync(join(tmpdir(), 'runbook-lab-'))
    writePlaybook(lab, directory, { workers: [], replicas: ['d1'], balancer: undefined })
  })
  afterAll(async () => {
    await labDown()
    rmSync(directory, { recursive: true, force: true })
  })

  const done = async (...words: string[]): Promise<string> => {
    const began = Date.now()
    for (let times = 1; ; times++) {
      const end = await runbook(directory, words, undefined, undefined, 900_000)
      const seconds = ((Date.now() - began) / 1000).toFixed(0)
      console.info(`${words.join(' ')}: exit ${String(end.code)}, ${seconds} s`)
      // A cluster that moved while it was looked at: the message asks to give the command again.
      if (end.code === moved && times < 4) continue
      expect(end.code, `${end.err.slice(-3000)}\n${end.out.slice(-3000)}`).toBe(0)
      return end.out
    }
  }
  /** What the databases themselves say, asked with the product's own tools. */
  const membersAre = async (hosts: readonly string[]): Promise<void> => {
    for (const host of hosts) await healthy(lab, host)
    const listed = (await etcdctl(lab, 'm1', 'member list')).out
    expect([...listed.matchAll(/name=orca-kv-(\S+)/g)].map(found => found[1]).sort()).toEqual(
      hosts.map(host => lab.host(host).address),
    )
    expect((await etcdctl(lab, 'm1', 'cluster-health')).out).toMatch(/^cluster is healthy$/m)
    const store = JSON.parse((await enzi(lab, 'm1', 'db-status')).out) as {
      readonly members: readonly { readonly id: string }[]
    }
    expect(store.members.map(each => each.id).sort()).toEqual(hosts.map(host => lab.host(host).address))
  }

  test('from bare hosts to three managers', async () => {
    await done('apply', 'lab.yml', '--yes')
    await membersAre(managers)
  }, 900_000)

  test('two of three without power: the last one goes on alone', async () => {
    for (const host of ['m2', 'm3']) await lab.host(host).kill()
    // The last one believes in its leader for some seconds more.
    await until('a swarm without a leader', 60_000, async () =>
      (await lab.host('m1').exec('docker node ls')).code === 0 ? undefined : true,
    )
    expect((await etcdctl(lab, 'm1', 'cluster-health')).code).not.toBe(0)
    expect(await done('recover', 'lab.yml', '--without', 'm2,m3')).toMatch(/^-> ucp-quorum-loss/m)
    await done('recover', 'ucp-quorum-loss', 'lab.yml', '--without', 'm2,m3', '--yes-name', 'lab')
    await membersAre(['m1'])
  }, 900_000)

  test('both come back at once, believing in the old group: one after another becomes a manager again', async () => {
    for (const host of ['m2', 'm3']) await lab.host(host).start()
    expect(await done('recover', 'lab.yml')).toMatch(/^-> site-rejoin/m)
    await done('recover', 'site-rejoin', 'lab.yml', '--yes-name', 'lab')
    await membersAre(managers)
    expect(await done('apply', 'lab.yml', '--yes')).toMatch(/\b0 changes\b/)
  }, 900_000)

  test('a manager that was demoted is promoted again', async () => {
    expect((await lab.host('m1').exec('docker node demote m3')).code).toBe(0)
    await until('an etcd without m3', 120_000, async () => {
      const { code, out } = await etcdctl(lab, 'm1', 'member list')
      return code === 0 && !out.includes(lab.host('m3').address) ? true : undefined
    })
    expect(await done('apply', 'lab.yml', '--yes')).toContain('Promote the worker m3')
    await membersAre(managers)
  }, 900_000)
})
