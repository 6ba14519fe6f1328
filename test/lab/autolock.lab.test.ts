import { mkdtempSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { afterAll, beforeAll, describe, expect, test } from 'vitest'
import { until } from './command.ts'
import type { Lab } from './harness.ts'
import { labDown, labUp } from './harness.ts'
import { debianEngine, laterEngine, offerLaterEngine } from './laterEngine.ts'
import { whyNoLab } from './machine.ts'
import { stopAtFirstFailure } from './ordered.ts'
import { type PlaybookOptions, writePlaybook } from './playbook.ts'
import { outputOf, runbook, type RunbookEnd } from './run.ts'

const reason = await whyNoLab()
if (reason !== undefined) console.warn(`skipped: this machine cannot carry a lab: ${reason}`)

const managers = ['m1', 'm2', 'm3']

/** A swarm with autolock: each engine of a manager that restarts waits for its key. */
describe.skipIf(reason !== undefined)('managers that lock themselves, on real engines', () => {
  let lab: Lab
  let directory: string
  let key = ''
  stopAtFirstFailure()
  const options: PlaybookOptions = {
    docker: debianEngine,
    workers: [],
    replicas: ['d1'],
    balancer: undefined,
    spare: ['w1'],
    backup: { imagesElsewhere: 'the lab keeps none' },
  }
  beforeAll(async () => {
    await labDown()
    lab = await labUp({ hosts: [...managers, 'd1', 'w1', 'lb1'], engine: 'debian' })
    directory = mkdtempSync(join(tmpdir(), 'runbook-lab-'))
    writePlaybook(lab, directory, options)
  })
  afterAll(async () => {
    await labDown()
    rmSync(directory, { recursive: true, force: true })
  })

  const readOutput = async (...words: string[]): Promise<RunbookEnd> => {
    const began = Date.now()
    const end = await runbook(directory, words)
    const seconds = ((Date.now() - began) / 1000).toFixed(0)
    console.info(`${words.join(' ')}: exit ${String(end.code)}, ${seconds} s`)
    // Whatever it was: the key is nowhere in it.
    if (key !== '') expect(`${end.out}${end.err}`).not.toContain(key.slice(9))
    return end
  }
  const done = async (...words: string[]): Promise<string> => outputOf(await readOutput(...words))
  const stateOf = async (host: string): Promise<string> =>
    (await lab.host(host).exec(`docker info --format '{{.Swarm.LocalNodeState}}'`)).out.trim()
  const allUnlocked = async (): Promise<void> => {
    expect(await Promise.all(managers.map(stateOf))).toEqual(['active', 'active', 'active'])
  }

  test('from bare hosts to three managers, then autolock on', async () => {
    await done('apply', 'lab.yml', '--yes')
    const on = await lab
      .host('m1')
      .exec('docker swarm update --autolock=true >/dev/null && docker swarm unlock-key -q')
    key = on.out.trim()
    expect(key).toMatch(/^SWMKEY-1-/)
  })

  test('an engine that somebody restarted is told as locked, and nothing else is made of it', async () => {
    const m2 = lab.host('m2')
    await m2.exec('systemctl restart docker')
    expect(await stateOf('m2')).toBe('locked')
    await until('m2 to be missed', 60_000, async () =>
      /m2 Down/.test((await lab.host('m1').exec(`docker node ls --format '{{.Hostname}} {{.Status}}'`)).out)
        ? true
        : undefined,
    )
    const status = await readOutput('status', 'lab.yml', '--verbose')
    expect(status.code).toBe(18)
    expect(status.out).toContain('RB0810')
    expect(status.err).toContain('runbook recover ucp-locked lab.yml')
    expect(`${status.out}${status.err}`).not.toMatch(
      /ucp-(manager|quorum|total)-loss|absent\.nodes|not installed/,
    )
    const plan = await readOutput('plan', 'lab.yml')
    expect(plan.code).toBe(12)
    expect(plan.out).not.toMatch(/Demote|Remove m2|Join |Install UCP/)
    expect((await readOutput('recover', 'lab.yml')).out).toMatch(/^-> +ucp-locked/m)
    expect(await done('recover', 'ucp-locked', 'lab.yml', '--yes')).toMatch(/\b1 change\b/)
    await allUnlocked()
  })

  test('after a power cut none tells the key, and the one that the playbook refers to opens all', async () => {
    await Promise.all(managers.map(async host => await lab.host(host).exec('systemctl restart docker')))
    expect(await Promise.all(managers.map(stateOf))).toEqual(['locked', 'locked', 'locked'])
    expect((await readOutput('status', 'lab.yml', '--verbose')).err).toContain(
      'runbook recover ucp-locked lab.yml',
    )
    writeFileSync(join(directory, 'unlock.key'), `${key}\n`, { mode: 0o600 })
    writePlaybook(lab, directory, { ...options, unlockKey: 'file:unlock.key' })
    await done('recover', 'ucp-locked', 'lab.yml', '--yes')
    await allUnlocked()
    expect(await done('apply', 'lab.yml', '--yes')).toMatch(/\b0 changes\b/)
  })

  test('a backup leaves the manager unlocked whose engine it stops', async () => {
    await done('backup', 'create', 'lab.yml', '--yes')
    await allUnlocked()
  })

  test('so does the start of an engine that was off', async () => {
    await lab.host('m3').exec('systemctl stop docker.socket docker')
    await done('apply', 'lab.yml', '--yes')
    await allUnlocked()
    expect(await done('apply', 'lab.yml', '--yes')).toMatch(/\b0 changes\b/)
  })

  test('a host whose join never came through joins on the next apply', async () => {
    const w1 = lab.host('w1')
    const token = (await lab.host('m1').exec('docker swarm join-token -q worker')).out.trim()
    const m3 = lab.host('m3').address
    await w1.exec(`iptables -I OUTPUT -p tcp -d ${m3} --dport 2377 -j DROP`)
    expect((await w1.exec(`docker swarm join --token ${token} ${m3}:2377`)).err).toContain(
      'Timeout was reached',
    )
    expect(await stateOf('w1')).toBe('pending')
    writePlaybook(lab, directory, { ...options, workers: ['w1'], spare: [] })
    const plan = await done('apply', 'lab.yml', '--dry-run')
    expect(plan.replaceAll(/\s+/g, ' ')).toContain('after cancelling its failed join')
    await done('apply', 'lab.yml', '--yes')
    expect(await stateOf('w1')).toBe('active')
    await w1.exec(`iptables -D OUTPUT -p tcp -d ${m3} --dport 2377 -j DROP`)
    expect(await done('apply', 'lab.yml', '--yes')).toMatch(/\b0 changes\b/)
  })

  test('an upgrade of their engines leaves all unlocked', async () => {
    await offerLaterEngine(lab.hosts)
    writePlaybook(lab, directory, { ...options, unlockKey: 'file:unlock.key', docker: laterEngine })
    await done('apply', 'lab.yml', '--yes')
    await allUnlocked()
    expect(await done('apply', 'lab.yml', '--yes')).toMatch(/\b0 changes\b/)
    const versions = await Promise.all(
      managers.map(
        async host => (await lab.host(host).exec("docker info --format '{{.ServerVersion}}'")).out,
      ),
    )
    expect(new Set(versions)).toEqual(new Set(['20.10.25+dfsg1\n']))
  })
})
