import { mkdtempSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { afterAll, beforeAll, describe, expect, test } from 'vitest'
import type { Lab } from './harness.ts'
import { labDown, labUp } from './harness.ts'
import { debianEngine } from './laterEngine.ts'
import { whyNoLab } from './machine.ts'
import { stopAtFirstFailure } from './ordered.ts'
import { writePlaybook } from './playbook.ts'
import { runbook } from './run.ts'

const reason = await whyNoLab()
if (reason !== undefined) console.warn(`skipped: this machine cannot carry a lab: ${reason}`)

/** Each release brings its own Docker Engine, systemd, OpenSSH, curl, shell and balancer. */
describe.skipIf(reason !== undefined)('one cluster on three releases of Debian', () => {
  let lab: Lab
  let directory: string
  stopAtFirstFailure()
  beforeAll(async () => {
    await labDown()
    const hosts = ['m1', 'm2@bullseye', 'm3', 'd1@bullseye', 'd2', 'd3', 'w1', 'lb1@trixie']
    lab = await labUp({ hosts, engine: 'debian' })
    directory = mkdtempSync(join(tmpdir(), 'runbook-lab-'))
    writePlaybook(lab, directory, { workers: ['w1'], docker: debianEngine })
  })
  afterAll(async () => {
    await labDown()
    rmSync(directory, { recursive: true, force: true })
  })

  test('from bare hosts to push and pull, and nothing to do after that', async () => {
    const versions = await Promise.all(
      ['m1', 'm2', 'lb1'].map(async host =>
        (await lab.host(host).exec('cat /etc/debian_version')).out.trim(),
      ),
    )
    expect(versions.map(version => version.split('.')[0])).toEqual(['12', '11', '13'])
    const first = await runbook(directory, ['apply', 'lab.yml', '--yes'])
    expect(first.code, `${first.out.slice(-4000)}\n${first.err.slice(-2000)}`).toBe(0)
    expect(first.err).toContain('Push a test image')
    const second = await runbook(directory, ['apply', 'lab.yml', '--yes'])
    expect(second.out).toMatch(/\b0 changes\b/)
  })
})
