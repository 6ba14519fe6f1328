import { mkdtempSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { afterAll, beforeAll, describe, expect, test } from 'vitest'
import type { Lab } from './harness.ts'
import { labDown, labUp } from './harness.ts'
import { whyNoLab } from './machine.ts'
import { stopAtFirstFailure } from './ordered.ts'
import { writePlaybook } from './playbook.ts'
import { runbook } from './run.ts'
import { clusterStatus, dtr, replicasHealthy } from './vendor.ts'

const reason = await whyNoLab()
if (reason !== undefined) console.warn(`skipped: this machine cannot carry a lab: ${reason}`)

const inDoubt = 17
const joinSeen = /Starting UCP connectivity test/

describe.skipIf(reason !== undefined)('a join that is interrupted, on real hosts', () => {
  let lab: Lab
  let directory: string
  stopAtFirstFailure()
  beforeAll(async () => {
    await labDown()
    lab = await labUp({ hosts: ['m1', 'd1', 'd2', 'd3', 'lb1'] })
    directory = mkdtempSync(join(tmpdir(), 'runbook-lab-'))
    writePlaybook(lab, directory, { managers: ['m1'], workers: [], balancer: undefined })
  })
  afterAll(async () => {
    await labDown()
    rmSync(directory, { recursive: true, force: true })
  })

  /** The command that the last lines name. */
  const next = (text: string): string[] => {
    const [, words = ''] = /^next: runbook (.+)$/m.exec(text) ?? []
    return words.split(' ')
  }

  // The second phase of a join stands still for ever. Whoever sees it has the screen, and no other help.
  test('it hangs: abort, resume, done', async () => {
    const frozen = lab
      .host('d2')
      .exec('until docker kill --signal STOP dtr-phase2 >/dev/null 2>&1; do sleep 0.2; done', {
        timeoutMs: 900_000,
      })
    const applied = runbook(directory, ['apply', 'lab.yml', '--yes'])
    const early = await Promise.race([frozen.then(() => undefined), applied])
    expect(early, 'apply ended before anything hung').toBeUndefined()
    await new Promise(resolve => setTimeout(resolve, 10_000))
    const aborted = await runbook(directory, ['abort', '--yes', '--reason', 'it hangs'])
    console.info(aborted.out, aborted.err)
    expect(aborted.code, aborted.err).toBe(0)
    const end = await applied
    console.info(end.out.slice(-2500), end.err.slice(-1500))
    expect(end.code).toBe(inDoubt)
    expect((await lab.host('d2').exec("docker ps --all --format '{{.Names}}'")).out).not.toContain(
      'dtr-phase2',
    )

    const began = Date.now()
    const resumed = await runbook(directory, next(aborted.err))
    console.info(`resume: exit ${String(resumed.code)}, ${((Date.now() - began) / 1000).toFixed(0)} s`)
    expect(resumed.code, `${resumed.out.slice(-3000)}\n${resumed.err.slice(-3000)}`).toBe(0)
    expect(Object.values((await clusterStatus(lab, 'd1'))?.replica_health ?? {})).toEqual(['OK', 'OK', 'OK'])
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
    await replicasHealthy(lab, 2)
    const since = (await lab.host('d3').exec('date +%s')).out.trim()

    const killed = await runbook(directory, ['apply', 'lab.yml', '--yes'], joinSeen)
    expect(killed.code).toBeUndefined()
    expect(killed.err).toMatch(joinSeen)
    expect(killed.err).not.toContain('Join is complete')

    const resumed = await runbook(directory, ['resume'])
    expect(resumed.code, resumed.err.slice(-3000)).toBe(0)
    await replicasHealthy(lab, 3)
    expect(Object.keys((await clusterStatus(lab, 'd1'))?.replica_health ?? {})).toContain(victim)
    const filters = `--filter type=container --filter container=dtr-phase2 --filter event=start`
    const starts = await lab
      .host('d3')
      .exec(`docker events --since ${since} --until "$(date +%s)" ${filters}`)
    expect(starts.out.trim().split('\n')).toHaveLength(1)
    const names = await lab.host('d3').exec(`docker ps --filter name=-${victim} --format '{{.Names}}'`)
    expect(names.out.trim().split('\n')).toHaveLength(9)
  })
})
