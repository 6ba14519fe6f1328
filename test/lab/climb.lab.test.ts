import { mkdtempSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { afterAll, beforeAll, describe, expect, test } from 'vitest'
import { archiveSource, downloadFromDebian13, offerPackages } from './archive.ts'
import type { Lab } from './harness.ts'
import { labDown, labUp } from './harness.ts'
import { offerVersions } from './images.ts'
import { debianEngine } from './laterEngine.ts'
import { whyNoLab } from './machine.ts'
import { stopAtFirstFailure } from './ordered.ts'
import { type PlaybookOptions, writePlaybook } from './playbook.ts'
import { pullEverySecond, pushForPulls, tell } from './pulls.ts'
import { runbook } from './run.ts'

const reason = await whyNoLab()
if (reason !== undefined) console.warn(`skipped: this machine cannot carry a lab: ${reason}`)

/** Debian 13's engine, which runs on 12 too. The client is a package of its own there. */
const DOWNLOAD = `${downloadFromDebian13(['docker.io', 'docker-cli'])}
for file in *.deb; do mv "$file" "$(dpkg-deb -f "$file" Package).deb"; done`

/** Seven engines, five versions and three backups, often beside other work. */
const LIMIT_MS = 3_000_000

/** Engine, MKE and MSR over versions of which no two steps can be taken in one go. */
describe.skipIf(reason !== undefined)('an upgrade by turns on real engines', () => {
  let lab: Lab
  let directory: string
  stopAtFirstFailure()
  const options: PlaybookOptions = {
    workers: ['w1'],
    docker: debianEngine,
    ucpVersion: '3.8.5',
    dtrVersion: '2.9.20',
    backup: { imagesElsewhere: 'the lab keeps none' },
  }
  beforeAll(async () => {
    await labDown()
    lab = await labUp({ hosts: ['m1', 'm2', 'm3', 'd1', 'd2', 'd3', 'w1', 'w2', 'lb1'], engine: 'debian' })
    directory = mkdtempSync(join(tmpdir(), 'runbook-lab-'))
    const members = lab.hosts.filter(({ name }) => !['lb1', 'w2'].includes(name))
    await offerVersions(members, 'ucp', { mirantis: ['3.8.5', '3.8.12', '3.9.7'] })
    await offerVersions(members, 'dtr', { mirantis: ['2.9.20'], 'registry.mirantis.com/msr': ['2.10.4'] })
    await offerPackages(members, DOWNLOAD)
    writePlaybook(lab, directory, options)
  })
  afterAll(async () => {
    await labDown()
    rmSync(directory, { recursive: true, force: true })
  })

  /** Once more where the cluster moved between plan and lock: on a busy machine a balancer misses a member now and then. */
  const apply = async (tries = 3): Promise<string> => {
    const began = Date.now()
    const end = await runbook(directory, ['apply', 'lab.yml', '--yes'], undefined, undefined, LIMIT_MS)
    console.info(`apply: exit ${String(end.code)}, ${((Date.now() - began) / 1000).toFixed(0)} s`)
    if (end.code === 13 && tries > 1) return apply(tries - 1)
    expect(end.code, `${end.out.slice(-4000)}\n${end.err.slice(-3000)}`).toBe(0)
    return end.out
  }

  test('from bare hosts to the old versions', async () => {
    await apply()
  })

  test(
    'to the new ones while a client pulls every second',
    async () => {
      // The client is no part of the cluster, so its own engine stays.
      const ca = await lab.host('w1').exec('cat /etc/docker/certs.d/dtr.lab/ca.crt')
      await lab
        .host('w2')
        .exec('mkdir -p /etc/docker/certs.d/dtr.lab && cat >/etc/docker/certs.d/dtr.lab/ca.crt', {
          input: ca.out,
        })
      await pushForPulls(lab, 'w2')
      const versions = await lab.host('m1').exec('dpkg-deb -f /srv/archive/docker.io.deb Version')
      const version = versions.out.trim()
      writePlaybook(lab, directory, {
        ...options,
        ucpVersion: '3.9.7',
        dtrVersion: '2.10.4',
        docker: {
          version: '26.1',
          install: {
            manager: 'apt',
            packages: [`docker.io=${version}`, `docker-cli=${version}`],
            source: archiveSource,
          },
        },
      })
      const plan = await runbook(directory, ['plan', 'lab.yml'])
      const hops = [...plan.out.matchAll(/\d ~ (Upgrade (?:UCP|the registry) from \S+ to \S+)/g)].map(
        ([, hop]) => hop,
      )
      expect(hops, plan.out.slice(0, 3000)).toEqual([
        'Upgrade UCP from 3.8.5 to 3.8.12',
        'Upgrade the registry from 2.9.20 to 2.10.4',
        'Upgrade UCP from 3.8.12 to 3.9.7',
      ])
      const { pulls } = await pullEverySecond(lab, 'w2', () => apply())
      console.info(tell('engine, UCP and registry were upgraded', pulls))
      const engines = await Promise.all(
        ['m1', 'm2', 'm3', 'd1', 'd2', 'd3', 'w1'].map(async host =>
          (await lab.host(host).exec("docker info --format '{{.ServerVersion}}'")).out.trim(),
        ),
      )
      expect(engines.every(one => one.startsWith('26.1'))).toBe(true)
      expect(await apply()).toMatch(/\b0 changes\b/)
    },
    2 * LIMIT_MS,
  )
})
