import { afterAll, beforeAll, describe, expect, test } from 'vitest'
import { products } from '../../src/procedures/catalog/products.ts'
import { loadValidPlaybook } from '../../src/workflow/survey/load.ts'
import { connectWorld } from '../../src/workflow/survey/connect.ts'
import { secondRun } from '../e2e/cli/secondRun.ts'
import { admPassword } from './access.ts'
import { until } from './command.ts'
import { estateOf } from './estate.ts'
import type { Lab } from './harness.ts'
import { labDown } from './harness.ts'
import { sampleImage } from './images.ts'
import { whyNoLab } from './machine.ts'
import { stopAtFirstFailure } from './ordered.ts'
import { adminPassword, registryName, sudoVariable } from './playbook.ts'
import { layLines } from './roundTrips.ts'
import type { RunbookEnd } from './run.ts'
import { raiseExample, type Site } from './shipped.ts'
import { clusterStatus, dtr, get, healthy } from './vendor.ts'

const reason = await whyNoLab()
if (reason !== undefined) console.warn(`skipped: this machine cannot carry a lab: ${reason}`)

/** What a reader needs first: logs are cut at the front and reports at the back. */
const whyFailed = (end: RunbookEnd): string => `exit ${String(end.code)}: ${end.err.slice(-1500)}`

const joinSeen = /Starting UCP connectivity test/

describe.skipIf(reason !== undefined)(
  'dtr-ha.yml as it ships, by a user who becomes root by password',
  () => {
    let lab: Lab
    stopAtFirstFailure()
    let site: Site
    beforeAll(async () => {
      // To save time: one worker beside the replicas, which are workers too.
      site = await raiseExample('dtr-ha.yml', { quick: true, without: ['w2'], sudoByPassword: true })
      site.set('ucp.workers', ['w1'])
      lab = site.lab
    })
    afterAll(async () => {
      await labDown()
      site.discard()
    })

    const replicaIds = async (): Promise<readonly string[]> =>
      Object.keys((await clusterStatus(lab, 'd1'))?.replica_health ?? {}).sort()

    const allWell = (count: number): Promise<true> =>
      until(`${String(count)} healthy replicas`, 120_000, async () => {
        const status = await clusterStatus(lab, 'd1')
        const words = Object.values(status?.replica_health ?? {})
        const tables = status?.rethink_system_tables.table_status ?? []
        const ready = tables.length > 0 && tables.every(table => table.status['all_replicas_ready'] === true)
        return words.length === count && words.every(word => word === 'OK') && ready ? true : undefined
      })

    test('a dry run, and an apply with a wrong sudo password, change nothing on bare hosts', async () => {
      const before = await estateOf(lab)
      const dry = await site.run(['apply', site.file, '--dry-run'])
      expect(dry.code, dry.err).toBe(0)
      const refused = await site.run(['apply', site.file, '--yes'], {
        env: { [sudoVariable]: 'not-the-password' },
      })
      expect(refused.code, refused.err).toBe(11)
      for (const { name } of lab.hosts)
        expect(refused.err).toMatch(new RegExp(`${name}: .*sudo refused the password`))
      expect(await estateOf(lab)).toEqual(before)
    })

    test('apply makes the cluster from bare hosts', async () => {
      const began = Date.now()
      const done = await site.run(['apply', site.file, '--yes'])
      console.info(`apply from bare hosts: ${((Date.now() - began) / 1000).toFixed(0)} s`)
      expect(done.code, whyFailed(done)).toBe(0)
      for (const host of ['m1', 'm2', 'm3', 'd1', 'd2', 'd3']) await healthy(lab, host)
      expect(await replicaIds()).toHaveLength(3)
      for (const password of [adminPassword, admPassword]) expect(done.out + done.err).not.toContain(password)
    })

    test('a second apply has nothing to do, and asks each host once, in one round trip after logging in', async () => {
      const lines = await layLines(
        lab,
        site.directory,
        lab.hosts.map(host => host.name),
      )
      try {
        const { topology, digest, folder } = await loadValidPlaybook(site.file, lines.io)
        const { hosts, ssh } = topology
        const secret = (reference: string): string =>
          reference.includes(sudoVariable) ? admPassword : adminPassword
        const world = connectWorld({ hosts, ssh, folder, products, secret, may: 'look', io: lines.io })
        const { done, asked } = await secondRun(topology, digest, world)
        expect(done).toEqual([])
        expect(asked).toEqual(Object.fromEntries(Object.keys(hosts).map(host => [host, 1])))
        const roundTrips = lines.roundTrips()
        console.info(`round trips of a second apply, logging in included: ${JSON.stringify(roundTrips)}`)
        // Ten until the first answer (test/unit/hosts/openssh.test.ts counts them exactly), and one for sudo's password. On busy hosts the
        // line counts a flight twice when an answer arrives in the middle of it.
        for (const [host, trips] of Object.entries(roundTrips)) expect(trips, host).toBeLessThanOrEqual(13)
      } finally {
        await lines.close()
      }
    })

    test('through the balancer: push, and pull while one replica is off', async () => {
      const auth = `-u 'admin:${adminPassword}'`
      const made = await get(
        lab,
        `https://${registryName}/api/v0/repositories/admin`,
        `${auth} -d '{"name":"sample"}'`,
      )
      expect(made.status).toBe(201)
      const image = `${registryName}/admin/sample:1`
      const login = `export DOCKER_CONFIG=/tmp/login; echo '${adminPassword}' | docker login -u admin --password-stdin ${registryName}`
      const pushed = await lab
        .host('w1')
        .exec(`${login} && docker tag ${sampleImage} ${image} && docker push ${image}`)
      expect(pushed.code, pushed.err).toBe(0)
      await lab.host('d1').kill()
      await until('a pull through the balancer', 60_000, async () => {
        const pulled = await lab
          .host('w1')
          .exec(`${login} && docker rmi -f ${image}; docker pull ${image}`, { timeoutMs: 30_000 })
        return pulled.code === 0 && pulled.out.includes('Digest: sha256:') ? true : undefined
      })
      await lab.host('d1').start()
      // Engines do not always bring all of a replica up again (moby/moby#32607): apply sees it and starts what is left. While the
      // engine is still at it the cluster moves under the plan, which is refused with 13 and the advice to run it again.
      const mended = await until('an apply that finds the cluster at rest', 120_000, async () => {
        const end = await site.run(['apply', site.file, '--yes'])
        return end.code === 13 ? undefined : end
      })
      expect(mended.code, whyFailed(mended)).toBe(0)
      await allWell(3)
    })

    test('kill -9 of runbook in the middle of a join, then resume: one join happened, the cluster is whole', async () => {
      const [keep = ''] = (
        await lab.host('d1').exec(`docker ps --filter name=dtr-rethinkdb- --format '{{.Names}}'`)
      ).out
        .trim()
        .split('-')
        .slice(-1)
      const victim = (
        await lab.host('d3').exec(`docker ps --filter name=dtr-rethinkdb- --format '{{.Names}}'`)
      ).out
        .trim()
        .slice(-12)
      const removed = await dtr(lab, 'm1', `remove --existing-replica-id ${keep} --replica-ids ${victim}`)
      expect(removed.code, removed.err).toBe(0)
      await allWell(2)
      const since = (await lab.host('d3').exec('date +%s')).out.trim()

      const killed = await site.run(['apply', site.file, '--yes'], { killAt: joinSeen })
      expect(killed.code).toBeUndefined()
      expect(killed.err).toMatch(joinSeen)
      expect(killed.err).not.toContain('Join is complete')

      const resumed = await site.run(['resume'])
      expect(resumed.code, whyFailed(resumed)).toBe(0)
      await allWell(3)
      expect(await replicaIds()).toContain(victim)
      const filters = `--filter type=container --filter container=dtr-phase2 --filter event=start`
      const starts = await lab
        .host('d3')
        .exec(`docker events --since ${since} --until "$(date +%s)" ${filters}`)
      expect(starts.out.trim().split('\n')).toHaveLength(1)
      const names = await lab.host('d3').exec(`docker ps --filter name=-${victim} --format '{{.Names}}'`)
      expect(names.out.trim().split('\n')).toHaveLength(9)
    })

    test('status pulls and pushes through the balancer', async () => {
      const { out } = await site.run(['status', site.file])
      expect(out).toMatch(/client: pull .* the login works/)
      expect(out.replaceAll(/\s+/g, ' ')).toMatch(/client: push .* a test layer is accepted/)
    })

    test('a dry run and another apply change nothing', async () => {
      const before = await estateOf(lab)
      const dry = await site.run(['apply', site.file, '--dry-run'])
      expect(dry.code, dry.err.slice(-3000)).toBe(0)
      const again = await site.run(['apply', site.file, '--yes'])
      expect(again.code, again.err.slice(-3000)).toBe(0)
      expect(again.out).toMatch(/\b0 changes\b/)
      expect(await estateOf(lab)).toEqual(before)
    })
  },
)
