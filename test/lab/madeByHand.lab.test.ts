import { afterAll, beforeAll, describe, expect, test } from 'vitest'
import { until } from './command.ts'
import { labDown, labUp } from './harness.ts'
import { whyNoLab } from './machine.ts'
import { stopAtFirstFailure } from './ordered.ts'
import { placeNewPlaybook, type Site } from './shipped.ts'

const reason = await whyNoLab()
if (reason !== undefined) console.warn(`skipped: this machine cannot carry a lab: ${reason}`)

const MAKE_BY_HAND = `set -e
create() { name=$1; shift; docker service create --detach --quiet --no-resolve-image --name "$name" "$@" tool:1 /busybox sleep 1d; }
docker network create --driver overlay --internal --attachable --subnet 10.9.0.0/24 --label team=ops back
printf 'a: "b"\\n' | docker config create --label team=ops routes -
echo token | docker secret create token -
create proxy --network back --config routes --env 'PASSWORD=hand "Pa55"'
create agent --mode global --network host
create mail --secret token
create wiki --mount type=volume,source=pages,target=/pages`

describe.skipIf(reason !== undefined)('a swarm with things that were made by hand', () => {
  let site: Site
  const on = (host: string, script: string) => site.lab.host(host).must(script)
  const runIn = (service: string, command: string) =>
    until(`a task of ${service}`, 120_000, async () => {
      const task = await on('m2', `docker ps -q -f name=${service}`)
      return task === '' ? undefined : on('m2', `docker exec ${task} /busybox ${command}`)
    })

  async function type(code: number, ...words: string[]): Promise<string> {
    const { out, err, ...ended } = await site.run(words)
    console.info(`$ runbook ${words.join(' ')}\n${out}${err}`)
    expect(ended.code, out + err).toBe(code)
    return (out + err).replaceAll(/\s+/g, ' ')
  }

  stopAtFirstFailure()
  beforeAll(async () => {
    await labDown()
    const lab = await labUp({ hosts: ['m1', 'm2'], images: false })
    const version = await lab.host('m1').must('docker version -f {{.Server.Version}} | cut -d . -f 1,2')
    site = await placeNewPlaybook(lab, ['swarm', '--docker', '26.1', '--managers', lab.host('m1').address])
    site.set('name', 'tools')
    site.set('hosts', { m1: lab.host('m1').address })
    site.set('swarm', { managers: ['m1'] })
    site.set('docker', { version })
    site.set('backup', { to: { directory: 'backups' }, stopEngine: false })
    site.accept('RB0527', 'the test loses the volume that was made by hand')
    for (const host of lab.hosts) await host.must('tar -c -C /usr/bin busybox | docker import - tool:1')
    await type(0, 'apply', '--yes')
    await on('m1', MAKE_BY_HAND)
    await type(0, 'backup', 'create', '--yes', '--backup', 'night')
  })
  afterAll(async () => {
    await labDown()
    site.discard()
  })

  test('comes back on a manager at another address, but for what lacks its secret or volume', async () => {
    await site.lab.host('m1').kill()
    site.set('hosts', { m2: site.lab.host('m2').address })
    site.set('swarm', { managers: ['m2'] })
    const output = await type(21, 'restore', '--yes-name', 'tools')
    expect(output).not.toContain('Pa55')
    expect(await on('m2', "docker service ls --format '{{.Name}}'")).toBe('agent\nproxy')
    expect(await runIn('proxy', 'cat /routes')).toBe('a: "b"')
    expect(await runIn('proxy', 'env')).toContain('PASSWORD=hand "Pa55"')
    expect(await runIn('agent', 'ip address')).toContain(site.lab.host('m2').address)
    const settings = '{{.Internal}} {{.Attachable}} {{.Labels.team}} {{(index .IPAM.Config 0).Subnet}}'
    expect(await on('m2', `docker network inspect -f '${settings}' back`)).toBe('true true ops 10.9.0.0/24')
    expect((await site.run(['status'])).out.replaceAll(/\s+/g, ' ')).toMatch(
      /AT RISK.*lacks secret token, service mail, service wiki/,
    )
  })

  test('gets the rest by the same restore, once the secret and the volume are there', async () => {
    await on('m2', 'echo again | docker secret create token - && docker volume create pages')
    await type(0, 'restore', '--backup', 'night', '--yes-name', 'tools')
    expect(await runIn('mail', 'cat /run/secrets/token')).toBe('again')
    expect(await runIn('wiki', 'ls -d /pages')).toBe('/pages')
    await type(0, 'backup', 'create', '--yes')
    await type(0, 'status')
  })
})
