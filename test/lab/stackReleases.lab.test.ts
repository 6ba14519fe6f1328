import { writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { setTimeout as sleep } from 'node:timers/promises'
import { afterAll, beforeAll, describe, expect, test } from 'vitest'
import { until } from './command.ts'
import { type Lab, labDown, type LabHost } from './harness.ts'
import { whyNoLab } from './machine.ts'
import { placeExample, raiseHosts, type Site } from './shipped.ts'

const reason = await whyNoLab()
if (reason !== undefined) console.warn(`skipped: this machine cannot carry a lab: ${reason}`)

const [FAILED, REFUSED] = [15, 12]
/** Each is a swarm of its own, so that the slow tests run side by side. */
const LONE_MANAGERS = ['m2', 'm3', 'm4', 'm5']
const COMMANDS = ['resume', 'apply', 'rollback'] as const
const ORDERS = COMMANDS.flatMap(a => COMMANDS.flatMap(b => COMMANDS.map(c => [a, b, c])))

const IMPORT_BUSYBOX = `mkdir -p /tmp/box/bin /tmp/box/tmp && cd /tmp/box && cp /bin/busybox bin/
for name in sh sleep touch test httpd wget echo; do ln -s busybox bin/$name; done
tar -c . | docker import - busybox:1 >/dev/null`

/** A release crashes at once if its name begins with `crash`, and is healthy only if its name begins with `good`. */
const WEB = `
  web:
    image: busybox:1
    environment: ['RELEASE=\${TAG}']
    command: [sh, -c, 'case $$RELEASE in crash*) exit 3 ;; good*) touch /tmp/up ;; esac; sleep 9999']
    healthcheck: { test: [CMD, test, -e, /tmp/up], interval: 2s, retries: 2 }
    stop_grace_period: 1s
    deploy: { replicas: 3, update_config: { monitor: 2s } }`
/** Has one spare place, which an update fills for a few seconds at a time. The migration fails meanwhile if the release ends in `x`. */
const CROWDED = `${WEB.replace('touch', 'sleep 4; touch')
  .replace('retries: 2', 'start_period: 30s')
  .replace(
    'update_config: {',
    'placement: { max_replicas_per_node: 4 }, update_config: { order: start-first, failure_action: rollback,',
  )}
  migrate:
    image: busybox:1
    command: [sh, -c, 'case \${TAG} in *x) exit 5 ;; esac']
    deploy: { restart_policy: { condition: none } }`
const SERVER = `
    image: busybox:1
    command: [sh, -c, 'trap "exit 0" TERM; httpd -f -p 80 & wait']`

/** A swarm with one stack, whose services a test gives. */
class Shop {
  readonly site: Site
  readonly manager: LabHost

  constructor(site: Site, manager: LabHost) {
    this.site = site
    this.manager = manager
    site.remove('stacks.shop.secrets')
  }

  async replaceServices(services: string): Promise<void> {
    await this.manager.exec('docker stack rm shop')
    await until('the end of the stack', 90_000, async () =>
      (await this.manager.must('docker network ls -q -f name=shop_')) === '' ? true : undefined,
    )
    writeFileSync(
      join(this.site.directory, 'files/shop/compose.yml'),
      `version: '3.8'\nservices:${services}\n`,
    )
  }

  async type(...words: string[]) {
    const { code, out, err } = await this.site.run(words)
    return { code, text: (out + err).replaceAll(/\s+/g, ' ') }
  }

  apply(tag: string, ...flags: string[]) {
    return this.type('apply', this.site.file, '--yes', '--set', `tag=${tag}`, ...flags)
  }

  async release(tag: string, ...flags: string[]): Promise<string> {
    const { code, text } = await this.apply(tag, ...flags)
    expect(code, text).toBe(0)
    return /run (\S+) begins/.exec(text)?.[1] ?? ''
  }

  async releaseBroken(tag: string): Promise<string> {
    const { code, text } = await this.apply(tag)
    expect(code, text).toBe(FAILED)
    return text
  }

  /** Lists the ids of the healthy containers on the manager, as its engine sees them. */
  async listHealthy(): Promise<readonly string[]> {
    const ids = await this.manager.must('docker ps -q -f health=healthy')
    return ids.split('\n').filter(Boolean).sort()
  }

  /** Answers the lowest number of healthy containers during the work. */
  async countLowest(work: () => Promise<unknown>): Promise<number> {
    const state = { isOver: false, lowest: Infinity }
    const watch = async (): Promise<void> => {
      do state.lowest = Math.min(state.lowest, (await this.listHealthy()).length)
      while (!(await sleep(1500).then(() => state.isOver)))
    }
    await Promise.all([watch(), work().finally(() => (state.isOver = true))])
    return Math.min(state.lowest, (await this.listHealthy()).length)
  }

  /** Answers the release of each healthy container. */
  listReleases(): Promise<string> {
    return this.manager.must(
      `docker inspect -f '{{index .Config.Env 0}}' $(docker ps -q -f health=healthy) | cut -d = -f 2 | xargs`,
    )
  }
}

/** True if a broken release is in place after these commands, which follow a broken release. */
const isBrokenAfter = (commands: readonly string[]): boolean =>
  commands.findLast(command => command !== 'resume') !== 'rollback'

/** Joins orders into one sequence in which each begins while the release is broken. They overlap, to save releases. */
function joinOrders(orders: readonly (readonly string[])[]): readonly string[] {
  const [left, sequence] = [new Set(orders), [] as string[]]
  while (left.size > 0) {
    const [next] = [2, 1, 0].flatMap(overlap => {
      const start = sequence.length - overlap
      if (start < 0 || !isBrokenAfter(sequence.slice(0, start))) return []
      const order = [...left].find(one => sequence.slice(start).every((command, i) => command === one[i]))
      return order ? { order, overlap } : []
    })
    sequence.push(...(next?.order.slice(next.overlap) ?? ['apply']))
    if (next) left.delete(next.order)
  }
  return isBrokenAfter(sequence) ? [...sequence, 'rollback'] : sequence
}

/** Types the commands after a broken release. Every container that was healthy must stay so. */
async function tryCommands(shop: Shop, tag: string, commands: readonly string[]): Promise<void> {
  await shop.replaceServices(WEB)
  await shop.release('good')
  await shop.releaseBroken(tag)
  for (const [index, command] of commands.entries()) {
    const [before, wasBroken] = [await shop.listHealthy(), isBrokenAfter(commands.slice(0, index))]
    const words = command === 'resume' ? [command] : [command, '--yes']
    const { code, text } = await (command === 'apply' ? shop.apply(tag) : shop.type(...words))
    const after = await shop.listHealthy()
    console.info(
      `${shop.manager.name} ${tag}: ${command} ends with ${code}, ${before.length} → ${after.length} healthy`,
    )
    // After a rollback, `apply` is a new release, and its plan says that tasks restart.
    if (wasBroken || command !== 'apply') expect(after, text).toEqual(expect.arrayContaining([...before]))
    if (command === 'rollback') expect(await shop.listReleases(), text).toBe('good good good')
    else if (wasBroken || command === 'apply') expect(text).toMatch(/next: runbook rollback \S+/)
  }
}

describe.skipIf(reason !== undefined)('releases that go wrong, on real swarms', () => {
  let lab: Lab
  let shop: Shop
  const loneShops: Shop[] = []
  beforeAll(async () => {
    lab = await raiseHosts('stack.yml', { spare: LONE_MANAGERS, unused: true, release: 'bookworm' })
    await Promise.all(lab.hosts.map(host => host.must(IMPORT_BUSYBOX)))
    shop = new Shop(await placeExample(lab, 'stack.yml'), lab.host('m1'))
    for (const name of LONE_MANAGERS) {
      const site = await placeExample(lab, 'stack.yml', { without: ['m1', 'w1'] })
      site.addHost(name)
      site.set('swarm', { managers: [name] })
      loneShops.push(new Shop(site, lab.host(name)))
    }
  })
  afterAll(async () => {
    await labDown()
    for (const { site } of [shop, ...loneShops]) site.discard()
  })

  test.concurrent.each([
    ['crash', 0],
    ['unhealthy', 1],
  ])('no order of three commands stops a healthy task after a release: %s', (tag, index) =>
    tryCommands(loneShops[index] ?? shop, tag, joinOrders(ORDERS)),
  )

  test.concurrent.each([
    ['stop-first', 2],
    ['start-first', 3],
  ])(
    'further broken releases take no more tasks down, and one rollback undoes all: %s',
    async (order, index) => {
      const lone = loneShops[index] ?? shop
      // Without a delay, a busy swarm sometimes takes a second task before it sees the first one fail.
      await lone.replaceServices(WEB.replace('monitor', `order: ${order}, delay: 1s, monitor`))
      await lone.release('good')
      await lone.releaseBroken('crash1')
      const healthy = (await lone.listHealthy()).length
      const lowest = await lone.countLowest(async () => {
        for (const tag of ['unhealthy2', 'crash3']) await lone.releaseBroken(tag)
        await lone.site.done('rollback', '--yes')
      })
      console.info(`${order}: ${healthy} healthy after the first broken release, at least ${lowest} since`)
      expect(await lone.listReleases()).toBe('good good good')
      expect(lowest).toBe(healthy)
    },
  )

  // The swarm takes the slots in random order, so a plain update would jam in about two runs of three.
  test('a rollback and a new release get through in the middle of a start-first update', async () => {
    const lone = loneShops[2] ?? shop
    const breakOffRelease = async (tag: string): Promise<void> => {
      await lone.releaseBroken(tag)
      const count = `docker inspect $(docker ps -q) | grep -c '"RELEASE=${tag}"'`
      await until('the last new task', 90_000, async () =>
        (await lone.manager.exec(count)).out.trim() === '3' ? true : undefined,
      )
    }
    await lone.replaceServices(CROWDED)
    await lone.release('good1')
    await breakOffRelease('good2x')
    await lone.site.done('rollback', '--yes')
    expect(await lone.listReleases()).toBe('good1 good1 good1')
    expect(await lone.manager.must('docker service inspect -f {{.Spec.UpdateConfig}} shop_web')).toMatch(
      / rollback .* start-first/,
    )
    await breakOffRelease('good3x')
    expect(await lone.countLowest(() => lone.release('good4'))).toBe(3)
    expect(await lone.listReleases()).toBe('good4 good4 good4')
  })

  test('a drain deploys nothing, so the release before it can be rolled back, and an older one is refused', async () => {
    await shop.replaceServices(WEB)
    await shop.release('good1')
    const [older, last] = [await shop.release('good2'), await shop.release('good3')]
    shop.site.set('swarm.nodes', { w1: { availability: 'drain' } })
    const drain = await shop.apply('good3')
    expect(drain.code, drain.text).toBe(0)
    expect(drain.text).not.toContain('Deploy stack')
    expect(await shop.listReleases()).toBe('good3 good3 good3')
    expect(await shop.type('rollback', older, '--yes')).toMatchObject({ code: REFUSED })
    await shop.site.done('rollback', last, '--yes')
    expect(await shop.listReleases()).toBe('good2 good2 good2')
    shop.site.set('swarm.nodes', { w1: { availability: 'active' } })
  })

  test('a server that the swarm does not restart comes back after a backup, and by apply', async () => {
    const policy = 'mode: global, restart_policy: { condition: on-failure }'
    await shop.replaceServices(
      `\n  proxy:${SERVER}\n    ports: [{ target: 80, published: 8080, mode: host }]\n    deploy: { ${policy} }`,
    )
    shop.site.set('backup', { to: { directory: 'backups' } })
    await shop.release('1')
    const isServing = async () => (await shop.manager.exec('curl -s http://127.0.0.1:8080/')).code === 0
    const onWorker = await lab.host('w1').must('docker ps -q')
    const backup = await shop.type('backup', 'create', shop.site.file, '--yes')
    expect(backup.code, backup.text).toBe(0)
    expect(backup.text).toContain('the swarm might not restart service proxy of stack shop')
    expect(await isServing()).toBe(true)

    await shop.manager.must('docker stop $(docker ps -q) && sleep 2')
    const status = await shop.type('status', shop.site.file, '--verbose')
    expect(status.text).toMatch(/degraded service shop_proxy 1 of 2 tasks are running/)
    await shop.release('1')
    expect(await isServing()).toBe(true)
    expect(await lab.host('w1').must('docker ps -q')).toBe(onWorker)
  })

  test('a migration that ends with 0 is no failure', async () => {
    await shop.replaceServices(
      "\n  migrate: { image: 'busybox:1', command: [echo, '${TAG}'], deploy: { restart_policy: { condition: none } } }",
    )
    for (const tag of ['1', '2', '3', '4']) await shop.release(tag, '--on-failure', 'rollback')
    expect((await shop.type('status', shop.site.file, '--verbose')).text).toContain(
      '1 of 1 tasks have finished',
    )
  })

  test('a server that crashes after 12 s fails its release, if the swarm watches it for longer', async () => {
    await shop.replaceServices(`\n  web:
    image: busybox:1
    command: [sh, -c, 'case \${TAG} in late) sleep 12; exit 4 ;; esac; sleep 9999']
    stop_grace_period: 1s
    deploy: { update_config: { monitor: 20s } }`)
    await shop.release('good')
    expect(await shop.releaseBroken('late')).toContain('non-zero exit (4)')
  })

  test.each(['any', 'on-failure'])('a health check that never passes is named: %s', async condition => {
    await shop.replaceServices(`\n  web:${SERVER}
    healthcheck: { test: [CMD, sh, -c, 'echo no database; exit 1'], interval: 1s, retries: 2 }
    deploy: { restart_policy: { condition: ${condition}, delay: 1s }, placement: { constraints: [node.role == manager] } }`)
    expect(await shop.releaseBroken('1')).toMatch(/its health check fails.*health check: "no database/)
  })
})
