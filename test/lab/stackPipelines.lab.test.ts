import { createHash } from 'node:crypto'
import { rmSync, writeFileSync } from 'node:fs'
import { loadavg } from 'node:os'
import { join } from 'node:path'
import { setTimeout as sleep } from 'node:timers/promises'
import { afterAll, beforeAll, describe, expect, test } from 'vitest'
import { labDown, type LabHost } from './harness.ts'
import { whyNoLab } from './machine.ts'
import { hardSecrets } from './secrets.ts'
import { raiseExample, type Site } from './shipped.ts'
import { serveShopImages, type ShopImages } from './shopImages.ts'

const reason = await whyNoLab()
if (reason !== undefined) console.warn(`skipped: this machine cannot carry a lab: ${reason}`)

const KEY_STORE = Buffer.from([0x30, 0x82, 0x00, 0xff, 0xfe, 0x0a])
const TALK =
  'trap exit QUIT; cat /run/secrets/password; echo -e "\\033[31mred"; while :; do echo tick; sleep 2 & wait; done'
const SPEED_ROUNDS = 5

const renderCompose = (replicas = 2, network = ''): string => `version: '3.8'
services:
  api:
    image: \${REGISTRY}/talk:1
    environment: { OWNER: '\${UID}' }
    secrets: [password, keystore]
    deploy: { placement: { constraints: [node.role == manager] } }
  web:
    image: \${REGISTRY}/talk:\${TAG}
    deploy: { replicas: ${replicas} }
secrets: { password: { file: password }, keystore: { file: keystore } }
networks: { default: { ${network} } }
`

describe.skipIf(reason !== undefined)("a pipeline's day on a real swarm", () => {
  let site: Site
  let m1: LabHost
  let images: ShopImages
  const write = (name: string, content: string | Buffer): void =>
    writeFileSync(join(site.directory, name), content, { mode: 0o600 })
  const apply = (...flags: string[]) => site.done('apply', site.file, '--yes', ...flags)
  const plan = async () => (await site.done('plan', site.file)).replaceAll(/\s+/g, ' ')
  const inspect = (service: string, path: string) =>
    m1.must(`docker service inspect shop_${service} --format '{{.Spec.${path}}}'`)
  const readSecret = (name: string) =>
    m1.must(`docker exec $(docker ps -q -f name=shop_api) cat /run/secrets/${name} | sha256sum | cut -c -64`)
  const hash = (content: string | Buffer): string => createHash('sha256').update(content).digest('hex')

  beforeAll(async () => {
    site = await raiseExample('stack.yml', { unused: true, release: 'bookworm' })
    m1 = site.lab.host('m1')
    site.env['PULL_TOKEN'] = hardSecrets[0]
    images = await serveShopImages(site.lab, hardSecrets[0])
    for (const tag of ['1', '2']) await images.push(`talk:${tag}`, tag, ['sh', '-c', TALK])
    await m1.must('ln -sf bash /bin/sh')
    write('compose.yml', renderCompose())
    write('password', 'first-Password\n')
    write('keystore', KEY_STORE)
    site.set('vars.tag', '1')
    site.set('stacks.shop', {
      files: ['compose.yml'],
      variables: { TAG: '${{ vars.tag }}', REGISTRY: images.registry, UID: '1000' },
      logins: { [images.registry]: { username: 'deploy', password: 'env:PULL_TOKEN' } },
    })
    await apply()
    await m1.must('ln -sf dash /bin/sh')
  })
  afterAll(async () => {
    await labDown()
    site.discard()
  })

  test('files arrive byte for byte, and a variable may be called UID where sh is bash', async () => {
    expect([await readSecret('password'), await readSecret('keystore')]).toEqual([
      hash('first-Password\n'),
      hash(KEY_STORE),
    ])
    expect(await inspect('api', 'TaskTemplate.ContainerSpec.Env')).toBe('[OWNER=1000]')
    expect(await plan()).toMatch(/^(?!.*warning).*no changes/)
    write('compose.yml', renderCompose(2, 'internal: true'))
    expect(await plan()).toContain('network shop_default differs in internal, but')
    write('compose.yml', renderCompose())
  })

  test("one service gets a tag and keeps it, with its autoscaler's replicas", async () => {
    await m1.must('docker service scale --detach shop_web=3')
    site.set('stacks.shop.keep', { replicas: ['web'] })
    const api = await m1.must("docker service inspect shop_api --format '{{.Version.Index}}'")
    await apply('--only', 'shop_web', '--set', 'tag=2')
    expect(await m1.must("docker service inspect shop_api --format '{{.Version.Index}}'")).toBe(api)
    expect(await inspect('web', 'Mode.Replicated.Replicas')).toBe('3')
    expect(await plan()).toContain('no changes')
    expect(await inspect('web', 'TaskTemplate.ContainerSpec.Image')).toContain('talk:2@')
    site.set('stacks.shop.keep.variables', ['TAG'])
    expect(await plan()).toContain('no changes')
  })

  test('a checkout without runs and secrets returns to the first release', async () => {
    write('password', 'second-Password\n')
    await apply()
    for (const name of ['.runbook', 'password']) rmSync(join(site.directory, name), { recursive: true })
    console.info(await site.done('rollback', '--stack', 'shop', '--to', '1', '-f', site.file, '--yes'))
    expect(await readSecret('password')).toBe(hash('first-Password\n'))
    expect(await inspect('web', 'TaskTemplate.ContainerSpec.Image')).toContain('talk:1@')
    expect(await inspect('web', 'Mode.Replicated.Replicas')).toBe('3')
    const history = await site.done('history', site.file, '--stack', 'shop')
    console.info(history)
    expect(history.match(/release \d: done/g)).toHaveLength(4)
    write('password', 'first-Password\n')
    expect(await plan()).toContain('no changes')
  })

  test('a service is scaled while the registry is down', async () => {
    site.remove('stacks.shop.keep')
    const listTasks = () => m1.must('docker stack ps shop -q -f desired-state=running')
    const before = await listTasks()
    await m1.must('iptables -I INPUT -p tcp --dport 5001 -j REJECT')
    await apply().finally(() => m1.must('iptables -D INPUT -p tcp --dport 5001 -j REJECT'))
    const after = (await listTasks()).split('\n')
    expect(after).toHaveLength(3)
    expect(before.split('\n')).toEqual(expect.arrayContaining(after))
  })

  test('a new tag takes at most 1.3 times as long as with docker stack deploy', async () => {
    await m1.must(
      'mkdir -p /srv/plain && cd /srv/plain && echo x | tee password >keystore && cat >compose.yml',
      renderCompose(),
    )
    const deployByHand = (tag: number) =>
      m1.must(
        `env UID=1000 REGISTRY=${images.registry} TAG=${tag} docker --config /opt/registry/client stack deploy --with-registry-auth -c /srv/plain/compose.yml plain 2>&1`,
      )
    const awaitUpdate = `until [ "$(curl -s --unix-socket /var/run/docker.sock http://localhost/services/plain_web | grep -c '"State":"completed"')" = 1 ]; do sleep 0.2; done`
    const time = async (work: () => Promise<unknown>): Promise<number> => {
      const startedMs = Date.now()
      await work()
      return (Date.now() - startedMs) / 1000
    }
    await deployByHand(1)
    await sleep(10_000)
    const total = { docker: 0, runbook: 0 }
    for (let round = 0; round < SPEED_ROUNDS; round++) {
      const tag = 2 - (round % 2)
      const docker = await time(() => deployByHand(tag).then(() => m1.must(awaitUpdate)))
      const runbook = await time(() => apply('--only', 'shop_web', '--set', `tag=${tag}`))
      console.info(
        `docker ${docker.toFixed(1)} s, runbook ${runbook.toFixed(1)} s, load ${loadavg()[0]?.toFixed(1) ?? ''}`,
      )
      total.docker += docker
      total.runbook += runbook
    }
    await m1.must('docker stack rm plain')
    console.info(`ratio ${(total.runbook / total.docker).toFixed(2)}`)
    expect(total.runbook / total.docker).toBeLessThanOrEqual(1.3)
  })

  test('logs follows, masks, and does not wait for a dead node', async () => {
    const followed = await site.run(['logs', 'shop', site.file, '--follow', '--since', '1h'], {
      killWhen: sleep(12_000),
    })
    const lines = followed.out.trim().split('\n')
    expect(followed.out).toMatch(/Z m1 shop_api\.1\.\w{12} \| ‹masked›\n[^]* \| red\n/)
    expect(followed.out).toMatch(/Z w1 shop_web\.\d\.\w{12} \| tick/)
    expect(Date.now() - Date.parse(lines.at(-1)?.slice(0, 24) ?? '')).toBeLessThan(6000)
    expect(followed.out).not.toMatch(/first-Password|\u001B/)
    const ticks = lines.filter(line => line.endsWith('tick'))
    expect(new Set(ticks).size).toBe(ticks.length)
    expect(await site.done('logs', 'docker', site.file, '--limit', 'm1', '--tail', '3')).toMatch(
      /^(\S+Z m1 docker \| .*\n){3}$/,
    )

    site.lab.host('w1').freeze()
    const startedMs = Date.now()
    const { code, out, err } = await site.run(['logs', 'shop', site.file])
    console.info(`logs with a frozen node: ${((Date.now() - startedMs) / 1000).toFixed(0)} s\n${err}`)
    site.lab.host('w1').thaw()
    expect([code, out, err]).toEqual([
      11,
      expect.stringContaining('m1 shop_api'),
      expect.stringContaining('w1 ! '),
    ])
    expect(Date.now() - startedMs).toBeLessThan(45_000)
  })
})
