import { mkdtempSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { afterAll, beforeAll, describe, expect, test } from 'vitest'
import { findLostImages, type PushedImage, pushImages } from './dtrClient.ts'
import { type Lab, labDown, labUp } from './harness.ts'
import { whyNoLab } from './machine.ts'
import { stopAtFirstFailure } from './ordered.ts'
import { writePlaybook } from './playbook.ts'
import { runbook } from './run.ts'

const reason = await whyNoLab()
if (reason !== undefined) console.warn(`skipped: this machine cannot carry a lab: ${reason}`)

const REPLICAS = ['d1', 'd2', 'd3']

describe.skipIf(reason !== undefined)("a replica's node is left drained or paused, on real hosts", () => {
  let lab: Lab
  let directory: string
  const pushed: PushedImage[] = []
  stopAtFirstFailure()
  beforeAll(async () => {
    await labDown()
    lab = await labUp({ hosts: ['m1', ...REPLICAS, 'lb1'] })
    directory = mkdtempSync(join(tmpdir(), 'runbook-lab-'))
    writePlaybook(lab, directory, { managers: ['m1'], workers: [], replicas: REPLICAS })
  })
  afterAll(async () => {
    await labDown()
    rmSync(directory, { recursive: true, force: true })
  })

  async function type(verb: string, ...flags: string[]) {
    const { code, out, err } = await runbook(directory, [verb, 'lab.yml', ...flags])
    console.info(`$ runbook ${verb}\n${out.slice(-2500)}${err.slice(-2500)}`)
    return { code, head: out.split('\n').slice(0, 5).join(' ').replaceAll(/\s+/g, ' ') }
  }

  /** Returns once the engine has given up on the replica's containers, and answers again. */
  async function reboot(name: string): Promise<void> {
    const host = lab.host(name)
    const readBoot = 'cat /proc/sys/kernel/random/boot_id'
    const before = await host.must(readBoot)
    host.reboot()
    const isBack = async () => {
      const { code, out } = await host.exec(`systemctl is-active --quiet docker && ${readBoot}`)
      return code === 0 && out.trim() !== before
    }
    await expect.poll(isBack, { timeout: 300_000, interval: 2000 }).toBe(true)
  }

  test('a client pushes', async () => {
    expect((await type('apply', '--yes')).code).toBe(0)
    pushed.push(...(await pushImages({ lab }, 'm1', ['1', '2'], ['app'])))
  })

  test.each([
    ['drain', 'drained', 'd2'],
    ['pause', 'paused', 'd3'],
  ])('after a %s and a reboot, status names it, and repair leads back', async (availability, word, host) => {
    await lab.host('m1').must(`docker node update --availability ${availability} ${host}`)
    expect((await type('status')).head).toMatch(
      new RegExp(`${host} \\S+ ${word} in the swarm; its DTR replica runs`),
    )
    await reboot(host)
    const cause = new RegExp(`${host} \\S+ ${word} in the swarm, so its DTR replica cannot start`)
    await expect
      .poll(async () => (await type('status')).head, { timeout: 120_000, interval: 5000 })
      .toMatch(cause)
    pushed.push(...(await pushImages({ lab }, 'm1', ['1'], [word])))

    expect((await type('repair', '--yes')).code).toBe(0)
    const { code, head } = await type('status')
    expect(code, head).toBe(0)
    expect(await findLostImages(lab.host('m1'), pushed)).toEqual([])
  })
})
