import { writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { afterAll, beforeAll, describe, expect, test } from 'vitest'
import { until } from './command.ts'
import { labDown, labUp } from './harness.ts'
import { whyNoLab } from './machine.ts'
import { expectExit } from './operator.ts'
import { stopAtFirstFailure } from './ordered.ts'
import { outputOf } from './run.ts'
import { placeUnguardedPlaybook, type Site } from './shipped.ts'
import { useRelease } from './takeover.ts'

const reason = await whyNoLab()
if (reason !== undefined) console.warn(`skipped: this machine cannot carry a lab: ${reason}`)

const DECLARED_STACK = `services:
  web:
    image: tool:1
    command: [/busybox, httpd, -f, -p, '80', -h, /pages]
    stop_signal: SIGKILL
    ports: [{ target: 80, published: 8001, mode: host }]
    volumes: [pages:/pages]
volumes: { pages: {} }
`

const DEPLOY_BY_HAND = `set -e
printf 'a: "b"\\n' >routes
docker stack deploy --detach --resolve-image never --compose-file - edge <<'END'
services:
  proxy:
    image: tool:1
    command: [/busybox, sleep, 1d]
    environment: { PASSWORD: 'hand "Pa55"' }
    networks: [back]
    configs: [routes]
networks:
  back: { internal: true, attachable: true, labels: { team: ops }, ipam: { config: [{ subnet: 10.9.0.0/24 }] } }
configs:
  routes: { file: /root/routes }
END`

const CREATE_BY_HAND = `set -e
create() { name=$1; shift; docker service create --detach --quiet --no-resolve-image --name "$name" "$@" tool:1 /busybox sleep 1d; }
echo token | docker secret create token -
create agent --mode global --network host
create mail --secret token
create files --mount type=volume,source=uploads,target=/uploads`

describe.skipIf(reason !== undefined)(
  'a swarm that 0.7.0 has built, with things that were made by hand',
  () => {
    const runRelease = useRelease('5ce17c4f')
    let site: Site
    let manager = 'm1'
    const onManager = (script: string) => site.lab.host(manager).must(script)
    const runIn = (service: string, command: string) =>
      until(`a task of ${service}`, 120_000, async () => {
        const task = await onManager(`docker ps -q -f name=${service}`)
        return task === '' ? undefined : onManager(`docker exec ${task} /busybox ${command}`)
      })
    const type = (line: string, code = 0) => expectExit(site, code, line)
    const readPage = async () => (await fetch(`http://${site.lab.host(manager).address}:8001/`)).text()
    const listServices = async () => (await onManager("docker service ls --format '{{.Name}}'")).split('\n')

    function setManager(name: string): void {
      manager = name
      site.set('hosts', { [name]: site.lab.host(name).address })
      site.set('swarm', { managers: [name] })
    }

    async function replaceManager(successor: string): Promise<void> {
      await site.lab.host(manager).kill()
      setManager(successor)
    }

    stopAtFirstFailure()
    beforeAll(async () => {
      await labDown()
      const lab = await labUp({ hosts: ['m1', 'm2', 'm3'], images: false })
      for (const host of lab.hosts) await host.must('tar -c -C /usr/bin busybox | docker import - tool:1')
      const version = await lab.host('m1').must('docker version -f {{.Server.Version}} | cut -d . -f 1,2')
      const answers = ['--docker', '26.1', '--managers', lab.host('m1').address, '--yes']
      site = await placeUnguardedPlaybook(lab, async empty =>
        outputOf(await runRelease(empty, 'new', 'swarm', ...answers, '--out')),
      )
      writeFileSync(join(site.directory, 'wiki.yml'), DECLARED_STACK)
      site.set('name', 'tools')
      setManager('m1')
      site.set('docker', { version })
      site.set('stacks', { wiki: { files: ['wiki.yml'] } })
      site.set('backup', { to: { directory: 'backups' } })
      outputOf(await runRelease(site, 'apply', '--yes'))
      await runIn('wiki_web', `sh -c 'echo first >/pages/index.html'`)
      await onManager(DEPLOY_BY_HAND)
      outputOf(await runRelease(site, 'backup', 'create', '--yes'))
    })
    afterAll(async () => {
      await labDown()
      site.discard()
    })

    test('is backed up by this version, which names each risk', async () => {
      expect(await type('backup create --yes', 21)).toMatch(/AT RISK: the backup is complete.*RB0526.*RB0523/)
      expect(await type('status', 18)).toMatch(/AT RISK.*no backup has volume wiki_pages.*unencrypted/)
      expect(await type('apply --yes', 10)).toMatch(/error\[RB0526].*error\[RB0523]/)
    })

    test('is ok after the advised edits', async () => {
      const advice = await type('status', 18)
      expect(advice).toContain("add 'pages: { copy: true }' under stacks.wiki.volumes")
      expect(advice).toMatch(
        /run `runbook new key`.*add 'encrypt: { identity: file:backup.agekey }' under 'backup'/,
      )
      await type('new key')
      site.set('backup.encrypt', { identity: 'file:backup.agekey' })
      site.set('stacks.wiki.volumes', { pages: { copy: true } })
      expect(await type('apply --yes')).toContain('Without a restart, pin wiki_web to m1')
      expect(await type('status', 18)).toContain('next: runbook backup create')
      await type('backup create --yes --backup evening')
      expect(await type('status')).toContain('tools: ok')
    })

    test('comes back whole on a manager at another address', async () => {
      await replaceManager('m2')
      expect(await type('status', 18)).toMatch(/DATA LOST.*Restore backup evening.*next: runbook repair/)
      const output = await type('repair --yes --restore evening')
      expect(output).toMatch(
        /comes back: .*manually created objects \(.*service edge_proxy\); volume wiki_pages/,
      )
      expect(output).not.toContain('Pa55')
      expect(await listServices()).toEqual(['edge_proxy', 'wiki_web'])
      expect(await readPage()).toBe('first\n')
      expect(await runIn('edge_proxy', 'cat /routes')).toBe('a: "b"')
      expect(await runIn('edge_proxy', 'env')).toContain('PASSWORD=hand "Pa55"')
      const settings = '{{.Internal}} {{.Attachable}} {{.Labels.team}} {{(index .IPAM.Config 0).Subnet}}'
      expect(await onManager(`docker network inspect -f '${settings}' edge_back`)).toBe(
        'true true ops 10.9.0.0/24',
      )
      expect(await onManager("docker stack ls --format '{{.Name}}'")).toBe('edge\nwiki')
      await type('backup create --yes')
      await type('status')
    })

    test('comes back once more, but for what lacks its secret or volume', async () => {
      await onManager(CREATE_BY_HAND)
      site.set('backup.stopEngine', false)
      site.accept('RB0527', 'the test loses the volume that was made by hand')
      await type('backup create --yes --backup night')
      await replaceManager('m3')
      await type('restore --yes-name tools', 21)
      expect(await listServices()).toEqual(['agent', 'edge_proxy', 'wiki_web'])
      expect(await runIn('agent', 'ip address')).toContain(site.lab.host('m3').address)
      expect(await type('status', 18)).toMatch(
        /AT RISK.*is missing secret token, service files, service mail/,
      )
    })

    test('gets the rest by the same restore, once the secret and the volume are there', async () => {
      await onManager('echo again | docker secret create token - && docker volume create uploads')
      await type('restore --backup night --yes-name tools')
      expect(await runIn('mail', 'cat /run/secrets/token')).toBe('again')
      expect(await runIn('files', 'ls -d /uploads')).toBe('/uploads')
      await type('backup create --yes')
      await type('status')
    })
  },
)
