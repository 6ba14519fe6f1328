import { copyFileSync, readFileSync } from 'node:fs'
import { join } from 'node:path'
import { afterAll, beforeAll, describe, expect, test } from 'vitest'
import { startTokenServer, type TokenServer } from '../unit/products/registry/tokenServer.ts'
import { introduceRegistry, withDockerClient } from './dockerClient.ts'
import { examplesFolder } from './example.ts'
import type { Lab } from './harness.ts'
import { labDown } from './harness.ts'
import { machineAddress, openRegistryName as name } from './layout.ts'
import { whyNoLab } from './machine.ts'
import { offerImageScript, registryImage as image } from './registryImage.ts'
import { raiseExample, type Site } from './shipped.ts'

const reason = await whyNoLab()
if (reason !== undefined) console.warn(`skipped: this machine cannot carry a lab: ${reason}`)

const members = ['r1', 'r2', 'r3']

describe.skipIf(reason !== undefined)('the open registry in containers on real hosts', () => {
  let lab: Lab
  let site: Site
  let tokens: TokenServer
  beforeAll(async () => {
    // The lab's Debian 13 has an engine, but not Docker's client.
    site = await raiseExample('registry-ha.yml', { spare: ['c1'], quick: true, release: 'bookworm' })
    lab = site.lab
    await Promise.all(
      members.map(host =>
        lab
          .host(host)
          .must(
            `dpkg-deb -x /srv/archive/docker-registry_*.deb /tmp/package\n${offerImageScript('/tmp/package')}`,
          ),
      ),
    )
    await introduceRegistry(site, lab.host('c1'))
    tokens = await startTokenServer(site.env.ALICE_PASSWORD, machineAddress(lab.layout))
  })
  afterAll(async () => {
    await labDown()
    site.discard()
    await tokens.done()
  })

  const done = (...words: string[]): Promise<string> => site.done(...words)
  const applyTwice = async (): Promise<void> => {
    await done('apply', site.file, '--yes')
    expect(await done('apply', site.file, '--yes')).toMatch(/\b0 changes\b/)
  }

  test('comes from bare hosts, and a second apply has nothing to do', async () => {
    site.set('registry.image', image)
    await applyTwice()
    expect(await done('status', site.file)).toMatch(/registry/)
    const told = await lab.host('r1').exec('docker inspect docker-registry; ps -eo args')
    expect(told.out).toContain(image)
    for (const secret of [site.env.ALICE_PASSWORD, 'REGISTRY_HTTP_SECRET'])
      expect(told.out).not.toContain(secret)
    const at = `ssh://root@${lab.host('r1').address}`
    const keys = ['--identity-file', lab.keyPath, '--known-hosts', lab.knownHostsPath]
    const balancer = ['--balancer', ['lb1', 'lb2'].map(host => `${host}=${lab.host(host).address}`).join()]
    const read = await done('init', '--from', at, ...keys, ...balancer, '--out', 'read.yml')
    expect(readFileSync(join(site.directory, 'read.yml'), 'utf8')).toContain(`image: ${image}`)
    expect(read).toContain('its plan is empty')
  })

  test('becomes a package and a container again, and fails neither push nor pull', async () => {
    const { pushed, refusedPushes, failures } = await withDockerClient(lab.host('c1'), async () => {
      site.remove('registry.image')
      await applyTwice()
      site.set('registry.image', image)
      await applyTwice()
    })
    console.info(`${String(pushed.length)} images pushed and pulled`)
    expect(pushed.length).toBeGreaterThan(3)
    expect([refusedPushes, failures]).toEqual([0, []])
  })

  test('collects garbage, and takes pushes again', async () => {
    await done('collect', site.file, '--yes')
    expect(await done('apply', site.file, '--yes')).toMatch(/\b0 changes\b/)
  })

  test('goes over to a token server, which lets clients in', async () => {
    const { realm, service, issuer } = tokens.spec
    site.remove('registry.users')
    site.set('registry.tokenServer', {
      ...{ realm, service, issuer, rootCertBundle: 'files/token-ca.pem' },
      ...{ username: 'runbook', password: 'env:ALICE_PASSWORD' },
    })
    // The test's token server signs with the example's key.
    copyFileSync(join(examplesFolder, 'files/registry-ca.pem'), join(site.directory, 'files/token-ca.pem'))
    await applyTwice()
    const own = `${name}/lab/app:tokens`
    const client = await lab.host('c1').exec(`export DOCKER_CONFIG=/tmp/tokens
docker login -u runbook --password-stdin ${name} </root/alice-password &&
  tar -C /etc -c hostname | docker import - ${own} && docker push -q ${own} && docker rmi ${own} && docker pull -q ${own}`)
    expect(client.code, client.err).toBe(0)
    expect(tokens.given.join(' ')).toContain('repository:lab/app:')
    site.remove('registry.tokenServer')
    site.set('registry.users', { alice: 'env:ALICE_PASSWORD', ci: 'env:CI_PASSWORD' })
    await applyTwice()
  })

  test('comes back by itself when its host or its engine starts again', async () => {
    await lab.host('r2').kill()
    await lab.host('r2').start()
    const restarted = await lab.host('r3').exec('systemctl restart docker')
    expect(restarted.code, restarted.err).toBe(0)
    await new Promise(resolve => setTimeout(resolve, 20_000))
    expect(await done('apply', site.file, '--yes')).toMatch(/\b0 changes\b/)
  })
})
