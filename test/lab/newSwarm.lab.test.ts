import { writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { afterAll, beforeAll, describe, expect, test } from 'vitest'
import { removeEngine } from './archive.ts'
import { labDown, type LabHost, labUp } from './harness.ts'
import { whyNoLab } from './machine.ts'
import { stopAtFirstFailure } from './ordered.ts'
import { placeNewPlaybook, type Site } from './shipped.ts'

const reason = await whyNoLab()
if (reason !== undefined) console.warn(`skipped: this machine cannot carry a lab: ${reason}`)

/** Clients from 29.3 on deploy these ports in another order. */
const COMPOSE = `services:
  web:
    image: shop:1
    command: [/busybox, httpd, -f, -p, '80', -h, /]
    ports:
      - { target: 80, published: 8001, protocol: udp, mode: host }
      - { target: 80, published: 8001, protocol: tcp, mode: host }
    deploy: { placement: { constraints: [node.role == manager] } }
`

describe.skipIf(reason !== undefined)(
  'what `runbook new swarm` writes, on bare Debian 13 with cgroup v2',
  () => {
    let site: Site
    let m1: LabHost
    stopAtFirstFailure()
    beforeAll(async () => {
      await labDown()
      const lab = await labUp({
        hosts: ['m1', 'w1'],
        release: 'trixie',
        images: false,
        prefersCgroupV2: true,
      })
      m1 = lab.host('m1')
      // Debian's own client takes over while the lab's is set aside.
      await m1.must('[ ! -e /usr/local/bin/docker ] || ln /usr/local/bin/docker /usr/local/docker')
      await Promise.all(lab.hosts.map(removeEngine))
      const hosts = ['--managers', m1.address, '--workers', lab.host('w1').address]
      site = await placeNewPlaybook(lab, ['swarm', '--docker', '26.1', ...hosts])
    })
    afterAll(async () => {
      await labDown()
      site.discard()
    })

    test('installs engines and clients, and forms the swarm', async () => {
      await site.done('apply', '--yes')
      expect(await m1.must(`docker node ls --format '{{.Status}} {{.EngineVersion}}'`)).toMatch(
        /^Ready 26\.1\S+\nReady 26\.1\S+$/,
      )
      expect(await m1.must(`docker info --format '{{.DriverStatus}}'`)).toContain('containerd.snapshotter')
    })

    test("deploys a local image with the lab's later client, and a second apply changes nothing", async () => {
      await m1.must('[ ! -e /usr/local/docker ] || mv /usr/local/docker /usr/local/bin/')
      console.info(await m1.must('docker --version'))
      await m1.must(
        'echo shop >/tmp/index.html && tar -c -C /usr/bin busybox -C /tmp index.html | docker import - shop:1',
      )
      writeFileSync(join(site.directory, 'compose.yml'), COMPOSE)
      site.set('stacks.shop.files', ['compose.yml'])
      await site.done('apply', '--yes')
      expect(await (await fetch(`http://${m1.address}:8001/`)).text()).toBe('shop\n')
      expect(await site.done('apply', '--yes')).toMatch(/\b0 changes\b/)
    })
  },
)
