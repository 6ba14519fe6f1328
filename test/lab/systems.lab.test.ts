import { writeFileSync } from 'node:fs'
import { connect } from 'node:net'
import { join } from 'node:path'
import { afterAll, beforeAll, describe, expect, test } from 'vitest'
import { changeArchive, removeEngine } from './archive.ts'
import { type Lab, labDown, type LabHost, labUp } from './harness.ts'
import { whyNoLab } from './machine.ts'
import { stopAtFirstFailure } from './ordered.ts'
import { offerImageScript, registryImage } from './registryImage.ts'
import { placeNewPlaybook, type Site } from './shipped.ts'

const reason = await whyNoLab()
if (reason !== undefined) console.warn(`skipped: this machine cannot carry a lab: ${reason}`)

/** Returns shell lines that build a Debian package of the files in /srv/stage, into the working folder. */
const buildPackage = (name: string, version: number): string => `mkdir -p /srv/stage/DEBIAN
printf 'Package: ${name}\\nVersion: ${version}\\nArchitecture: all\\nMaintainer: lab\\nDescription: lab\\n' >/srv/stage/DEBIAN/control
dpkg-deb --build /srv/stage ${name}.deb && rm -r /srv/stage`

/** Takes the engine away, and leaves unattended-upgrades holding dpkg's lock for 20 s. */
async function prepareUbuntu(host: LabHost): Promise<void> {
  expect(await host.must('df --version; sudo --version 2>&1; systemctl is-enabled ssh.socket')).toMatch(
    /^df \S*.*0\.\d[^]*sudo-rs[^]*enabled$/,
  )
  await removeEngine(host)
  await changeArchive(
    host,
    `${buildPackage('slow', 1)} && dpkg -i slow.deb
mkdir -p /srv/stage/DEBIAN && printf '#!/bin/sh\\ntouch /run/upgrading; sleep 20\\n' >/srv/stage/DEBIAN/postinst && chmod 755 /srv/stage/DEBIAN/postinst
${buildPackage('slow', 2)}`,
  )
  await host.must(
    `systemd-run unattended-upgrade && timeout 60 sh -c 'until [ -e /run/upgrading ]; do sleep 1; done'`,
  )
}

async function prepareDnf(host: LabHost): Promise<void> {
  expect(await host.must('grep -cE " /(tmp|var/tmp|home|dev/shm) .*noexec" /proc/mounts')).toBe('4')
}

/** The lab's hosts reach no mirror, so the engine's version and source are the lab's. */
const SYSTEMS = [
  { system: 'ubuntu', release: 'ubuntu', prepare: prepareUbuntu, engine: { version: '26.1' } },
  {
    system: 'rhel',
    release: 'dnf',
    prepare: prepareDnf,
    engine: { version: '20.10', install: { manager: 'dnf', packages: ['docker-ce'] } },
  },
]

const COMPOSE = `version: '3.8'
services:
  web:
    image: shop:1
    command: [/busybox, httpd, -f, -p, '80', -h, /uploads]
    volumes: [uploads:/uploads]
    ports: [{ target: 80, published: 8001, mode: host }]
    stop_grace_period: 1s
    deploy: { placement: { constraints: [node.hostname == m1] } }
volumes: { uploads: {} }
`
const UPLOADS = '/var/lib/docker/volumes/shop_uploads/_data'

describe.skipIf(reason !== undefined).each(SYSTEMS)(
  'what `runbook new --system $system` writes, by sudo',
  ({ system, release, prepare, engine }) => {
    let lab: Lab
    let host: LabHost
    const sites: Site[] = []
    stopAtFirstFailure()
    beforeAll(async () => {
      await labDown()
      lab = await labUp({ hosts: [`m1@${release}`], images: false })
      host = lab.host('m1')
      await prepare(host)
    })
    afterAll(async () => {
      await labDown()
      for (const site of sites) site.discard()
    })

    async function write(...words: string[]): Promise<Site> {
      const site = await placeNewPlaybook(lab, [...words, '--system', system, '--name', words[0] ?? ''])
      sites.push(site)
      site.set('ssh.user', 'deploy')
      site.set('ssh.sudo', 'nopasswd')
      site.set('backup', { to: { directory: 'backups' } })
      for (const [key, value] of Object.entries(engine)) site.set(`docker.${key}`, value)
      return site
    }

    test('a swarm with a stack and a volume is backed up, lost and restored', async () => {
      const site = await write('swarm', '--managers', host.address, '--workers', '0')
      await site.done('apply', '--yes')
      await host.must('tar -c -C /usr/bin busybox | docker import - shop:1')
      writeFileSync(join(site.directory, 'compose.yml'), COMPOSE)
      site.set('stacks.shop', { files: ['compose.yml'], volumes: { uploads: { copy: true } } })
      await site.done('apply', '--yes')
      expect(await site.done('apply', '--yes')).toMatch(/\b0 changes\b/)
      await host.must(`cd ${UPLOADS} && echo paid >order && chown 4321:4321 order && chmod 640 order`)
      await site.done('backup', 'create', '--yes')

      await host.must(`docker swarm leave --force && docker ps -aq | xargs -r docker rm -f
until docker volume rm shop_uploads; do sleep 1; done`)
      expect((await site.run(['status'])).code).not.toBe(0)
      await site.done('restore', '--yes-name', 'swarm')
      expect(await (await fetch(`http://${host.address}:8001/order`)).text()).toBe('paid\n')
      expect(await host.must(`stat -c '%u %a' ${UPLOADS}/order`)).toBe('4321 640')
      expect((await site.run(['status'])).out).toMatch(
        /The swarm reports that the tasks are running[^]*data +present/,
      )
    })

    test('the open registry in a container is backed up, lost and restored', async () => {
      await host.must(offerImageScript(''))
      const site = await write('registry', '--replicas', host.address, '--balancers', '0')
      site.set('registry.image', registryImage)
      site.set('registry.version', '2.8')
      await site.done('apply', '--yes')
      expect(await site.done('apply', '--yes')).toMatch(/\b0 changes\b/)
      const image = 'localhost:5000/shop:1'
      await host.must(`docker tag shop:1 ${image} && docker push ${image} && docker rmi ${image}`)
      await site.done('backup', 'create', '--yes')

      await host.must('rm -r /var/lib/docker-registry/docker && systemctl restart docker-registry')
      expect((await host.exec(`docker pull ${image}`)).code).not.toBe(0)
      await site.done('restore', '--yes-name', 'registry')
      await host.must(`docker pull ${image}`)
      await site.done('status')
    })
  },
)

/** A server that uses the library of the package libmember, and takes 3 s to start. */
const MEMBER_UNIT = `[Service]
Environment=LD_PRELOAD=/usr/lib/libmember.so
ExecStartPre=/bin/sleep 3
ExecStart=/usr/bin/socat TCP-LISTEN:7000,fork,reuseaddr /dev/null
`
const buildLibrary = (version: number): string => `mkdir -p /srv/stage/usr/lib
cp -L /usr/lib/x86_64-linux-gnu/libz.so.1 /srv/stage/usr/lib/libmember.so
${buildPackage('libmember', version)}`

function isServing({ address }: LabHost): Promise<boolean> {
  return new Promise(resolve => {
    const socket = connect(7000, address, () => resolve(!!socket.destroy()))
    socket.on('error', () => resolve(false))
  })
}

describe.skipIf(reason !== undefined)('needrestart in automatic mode', () => {
  afterAll(labDown)

  test('restarts three members one at a time', async () => {
    await labDown()
    const lab = await labUp({ hosts: ['e1', 'e2', 'e3'], release: 'ubuntu', images: false })
    for (const host of lab.hosts) {
      await changeArchive(host, `${buildLibrary(1)} && dpkg -i libmember.deb\n${buildLibrary(2)}`)
      await host.must('cat >/etc/systemd/system/member.service && systemctl start member', MEMBER_UNIT)
    }
    const site = await placeNewPlaybook(lab, [
      'service',
      '--hosts',
      lab.hosts.map(host => host.address).join(),
    ])
    site.set('services', { member: { unit: 'member', needs: 'majority', healthy: 'nc -z 127.0.0.1 7000' } })
    site.set('steps', [{ name: 'Updates', package: { upgrade: 'all' } }])

    const rounds: Promise<boolean[]>[] = []
    const timer = setInterval(() => rounds.push(Promise.all(lab.hosts.map(isServing))), 200)
    await site.done('apply', '--yes').finally(() => {
      clearInterval(timer)
      site.discard()
    })
    const observed = await Promise.all(rounds)
    expect(lab.hosts.map((_, i) => observed.some(round => !round[i]))).toEqual([true, true, true])
    expect(Math.min(...observed.map(round => round.filter(Boolean).length))).toBe(2)
    expect(await Promise.all(lab.hosts.map(isServing))).toEqual([true, true, true])
  })
})
