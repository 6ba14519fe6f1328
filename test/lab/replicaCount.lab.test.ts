import { mkdtempSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { afterAll, beforeAll, describe, expect, test } from 'vitest'
import { until } from './command.ts'
import { findLostImages, type PushedImage, pushImages } from './dtrClient.ts'
import { type Lab, labDown, labUp } from './harness.ts'
import { whyNoLab } from './machine.ts'
import { stopAtFirstFailure } from './ordered.ts'
import { writePlaybook } from './playbook.ts'
import { runbook } from './run.ts'
import { clusterStatus } from './vendor.ts'

const reason = await whyNoLab()
if (reason !== undefined) console.warn(`skipped: this machine cannot carry a lab: ${reason}`)

const THREE = ['d1', 'd2', 'd3']
const FIVE = [...THREE, 'd4', 'd5']

describe.skipIf(reason !== undefined)("DTR's number of replicas changes, on real hosts", () => {
  let lab: Lab
  let directory: string
  let images: readonly PushedImage[]
  stopAtFirstFailure()
  beforeAll(async () => {
    await labDown()
    lab = await labUp({ hosts: ['m1', ...FIVE, 'lb1'] })
    directory = mkdtempSync(join(tmpdir(), 'runbook-lab-'))
  })
  afterAll(async () => {
    await labDown()
    rmSync(directory, { recursive: true, force: true })
  })

  async function apply(replicas: readonly string[], ...flags: string[]): Promise<string> {
    writePlaybook(lab, directory, { managers: ['m1'], workers: [], replicas })
    const { code, out, err } = await runbook(directory, ['apply', 'lab.yml', '--yes', ...flags])
    expect(code, `${err.slice(-3000)}\n${out.slice(-3000)}`).toBe(0)
    return out
  }

  const listNodes = async (): Promise<readonly string[]> =>
    (await lab.host('m1').must("docker node ls --format '{{.Hostname}} {{.Status}}'")).split('\n').sort()

  /** Checks the members of DTR, the swarm and the balancer's pool, and pulls the images. */
  async function expectReplicas(hosts: readonly string[]): Promise<void> {
    const health = (await clusterStatus(lab, 'd1'))?.replica_health ?? {}
    expect(Object.values(health)).toEqual(hosts.map(() => 'OK'))
    expect(await listNodes()).toEqual([...hosts, 'm1'].map(host => `${host} Ready`))
    const config = await lab.host('lb1').must('cat /etc/haproxy/haproxy.cfg')
    expect(FIVE.filter(host => config.includes(`server ${host} `))).toEqual(hosts)
    expect(await findLostImages(lab.host('m1'), images)).toEqual([])
  }

  test('three replicas are installed, and get images', async () => {
    await apply(THREE)
    images = await pushImages({ lab }, 'm1', ['1'])
  })

  test('three become five', async () => {
    await apply(FIVE)
    await expectReplicas(FIVE)
  })

  test('five become three, and the host that can be reached is cleaned', async () => {
    await lab.host('d5').must('iptables -I INPUT -p tcp --dport 22 --syn -j REJECT --reject-with tcp-reset')
    await apply(THREE, '--prune')
    await lab.host('d5').enter(['iptables', '-D', 'INPUT', '1'])
    await expectReplicas(THREE)
    const describeRemains =
      "docker info --format '{{.Swarm.LocalNodeState}}'; docker ps --all --quiet --filter name=ucp- --filter name=dtr-"
    expect(await lab.host('d4').must(describeRemains)).toBe('inactive')
    expect(await lab.host('d5').must(describeRemains)).not.toMatch(/^inactive/)
    expect(await lab.host('d3').must('systemctl list-unit-files')).toContain('share-guard')
    expect(await lab.host('d4').must('systemctl list-unit-files')).not.toContain('share-guard')
  })

  test('three become five again, with the same machines', async () => {
    expect(await apply(FIVE)).toMatch(/as a worker, after deleting its old swarm state[^)]* on d5\)/)
    await expectReplicas(FIVE)
  })

  test('two dead replicas are removed in one call, and leave the pool without a successor', async () => {
    for (const host of ['d4', 'd5']) await lab.host(host).kill()
    await until('two nodes that are down', 120_000, async () =>
      (await listNodes()).filter(line => line.endsWith('Down')).length === 2 ? true : undefined,
    )
    const { out, err } = await runbook(directory, ['repair', 'lab.yml', '--yes', '--give-up', 'd4,d5'])
    expect(`${out}${err}`.replaceAll(/\s+/g, ' ')).toMatch(
      /Remove the \w+ replica (on|of) d\d and the \w+ replica/,
    )
    expect(Object.keys((await clusterStatus(lab, 'd1'))?.replica_health ?? {}), out + err).toHaveLength(3)
    await apply(THREE)
    await expectReplicas(THREE)
  })
})
