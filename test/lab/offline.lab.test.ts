import { copyFileSync, mkdirSync, mkdtempSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { afterAll, beforeAll, describe, expect, test } from 'vitest'
import type { Lab } from './harness.ts'
import { labDown, labUp } from './harness.ts'
import { dtrVersion, laterDtrVersion, laterUcpVersion, sampleImage, ucpVersion } from './images.ts'
import { whyNoLab } from './machine.ts'
import { stopAtFirstFailure } from './ordered.ts'
import { adminPassword, type PlaybookOptions, writePlaybook } from './playbook.ts'
import { runbook } from './run.ts'
import { asClient, get } from './vendor.ts'

const reason = await whyNoLab()
if (reason !== undefined) console.warn(`skipped: this machine cannot carry a lab: ${reason}`)

const members = ['m1', 'd1', 'w1']
const registry = 'd1.lab'

/** Hosts that reach nothing but each other, and have no image of UCP or DTR: all comes from a bundle beside the playbook. */
describe.skipIf(reason !== undefined)('a site without internet', () => {
  let lab: Lab
  let directory: string
  stopAtFirstFailure()
  const options: PlaybookOptions = {
    managers: ['m1'],
    replicas: ['d1'],
    workers: ['w1'],
    balancer: undefined,
    bundle: 'bundle',
  }

  beforeAll(async () => {
    await labDown()
    lab = await labUp({ hosts: members })
    directory = mkdtempSync(join(tmpdir(), 'runbook-lab-'))
    mkdirSync(join(directory, 'bundle'))
    // The archives as the vendor has them for download; then every host forgets what the lab gave it.
    for (const [archive, repository, product, version] of [
      ['ucp_images_old', 'docker', 'ucp', ucpVersion],
      ['ucp_images_new', 'docker', 'ucp', laterUcpVersion],
      ['dtr_images_old', 'docker', 'dtr', dtrVersion],
      ['dtr_images_new', 'mirantis', 'dtr', laterDtrVersion],
    ] as const) {
      const saved = await lab
        .host('m1')
        .exec(
          `docker save $(docker images --format '{{.Repository}}:{{.Tag}}' | grep -E '^${repository}/${product}(-[a-z-]+)?:${version}$') | gzip -1 >/root/${archive}.tar.gz`,
          { timeoutMs: 600_000 },
        )
      expect(saved.code, saved.err).toBe(0)
      copyFileSync(
        lab.host('m1').path(`/root/${archive}.tar.gz`),
        join(directory, 'bundle', `${archive}.tar.gz`),
      )
    }
    for (const host of lab.hosts) {
      const bare = await host.exec(
        `rm -f /root/*.tar.gz; docker rmi -f $(docker images --format '{{.Repository}}:{{.Tag}}' | grep -v '^${sampleImage}$') >/dev/null; docker images --format '{{.Repository}}'`,
        { timeoutMs: 300_000 },
      )
      expect(bare.out.trim(), host.name).toBe(sampleImage.replace(/:.*/, ''))
    }
  })
  afterAll(async () => {
    await labDown()
    rmSync(directory, { recursive: true, force: true })
  })

  const call = async (...words: readonly string[]): Promise<string> => {
    const end = await runbook(directory, words)
    expect(end.code, `${end.out.slice(-4000)}\n${end.err.slice(-3000)}`).toBe(0)
    return end.out + end.err
  }
  const pulled = (): Promise<{ readonly code: number | null; readonly out: string; readonly err: string }> =>
    lab.host('w1').exec(
      asClient(
        lab.host('d1').address,
        registry,
        `docker rmi ${registry}/admin/offline:1 >/dev/null 2>&1 || true
docker pull -q ${registry}/admin/offline:1`,
      ),
    )

  test('has no way out', async () => {
    for (const host of lab.hosts) {
      const closed = await host.exec('ip route del default && ip route add unreachable default')
      expect(closed.code, closed.err).toBe(0)
      // Asks the host's own table: no packet is sent.
      expect((await host.exec('ip route get 192.0.2.1')).code, host.name).not.toBe(0)
    }
  })

  test('from bare hosts to push and pull', async () => {
    writePlaybook(lab, directory, options)
    const refused = await runbook(directory, ['apply', 'lab.yml', '--yes'])
    expect(refused.code).toBe(12)
    expect(refused.err).toContain('bundle/bundle.json does not exist')
    await call('bundle', 'lab.yml')
    const output = await call('apply', 'lab.yml', '--yes', '--verbose')
    expect(output).toContain(`Load the images of UCP ${ucpVersion}`)
    expect(output).not.toContain('pulled ')
    const name = `https://${lab.host('d1').address}/api/v0/repositories/admin`
    await get(lab, name, `-u 'admin:${adminPassword}' -d '{"name":"offline"}'`)
    const pushed = await lab
      .host('w1')
      .exec(
        asClient(
          lab.host('d1').address,
          registry,
          `docker tag ${sampleImage} ${registry}/admin/offline:1 && docker push ${registry}/admin/offline:1`,
        ),
      )
    expect(pushed.code, pushed.err).toBe(0)
    expect(await pulled()).toMatchObject({ code: 0 })
    for (const host of lab.hosts)
      expect((await host.exec('ls -A /var/lib/runbook/archives')).out, host.name).toBe('')
    expect(await call('apply', 'lab.yml', '--yes')).toMatch(/\b0 changes\b/)
  })

  test('an upgrade of both, with an archive whose sending broke off', async () => {
    const before = join(directory, 'before.yml')
    copyFileSync(join(directory, 'lab.yml'), before)
    writePlaybook(lab, directory, {
      ...options,
      ucpVersion: laterUcpVersion,
      dtrVersion: laterDtrVersion,
      backup: { imagesElsewhere: 'the lab keeps none' },
    })
    const bundled = await call('bundle', 'lab.yml', '--after', 'before.yml')
    expect(bundled).toContain(`dtr ${laterDtrVersion}`)
    await call('backup', 'create', 'lab.yml', '--yes')
    const killed = await runbook(directory, ['apply', 'lab.yml', '--yes'], /Load the images of UCP/)
    expect(killed.code).toBeUndefined()
    const resumed = await runbook(directory, ['resume'])
    expect(resumed.code, `${resumed.out.slice(-3000)}\n${resumed.err.slice(-3000)}`).toBe(0)
    const versions = await lab.host('d1').exec("docker ps --format '{{.Image}}'")
    expect(versions.out).toContain(`mirantis/dtr-registry:${laterDtrVersion}`)
    expect(versions.out).toContain(`docker/ucp-agent:${laterUcpVersion}`)
    expect(await pulled()).toMatchObject({ code: 0 })
    expect(await call('apply', 'lab.yml', '--yes')).toMatch(/\b0 changes\b/)
  })
})
