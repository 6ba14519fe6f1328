import { writeFileSync } from 'node:fs'
import { get } from 'node:http'
import { loadavg } from 'node:os'
import { join } from 'node:path'
import { setTimeout as sleep } from 'node:timers/promises'
import { afterAll, describe, expect, test } from 'vitest'
import { random } from '../simulation/faults/random.ts'
import { askEngine } from './compose/judge.ts'
import { type Lab, labDown, type LabHost } from './harness.ts'
import { whyNoLab } from './machine.ts'
import { placeExample, raiseHosts, type Site } from './shipped.ts'

const reason = await whyNoLab()
if (reason !== undefined) console.warn(`skipped: this machine cannot carry a lab: ${reason}`)

const seed = Number(process.env['SEED'] ?? Date.now() % 100_000)
const releaseCount = Number(process.env['RELEASES'] ?? 100)
/** A run locks its manager. So each of these deploys a stack of its own, and their waits overlap. */
const MANAGERS = ['m1', 'm2', 'm3']
const REPLICAS = 2
const MAX_SECONDS_TO_CAUSE = 30

const IMPORT_BUSYBOX = `mkdir -p /tmp/box/bin /tmp/box/tmp && cd /tmp/box && cp /bin/busybox bin/
for name in sh sleep test httpd echo; do ln -s busybox bin/$name; done
tar -c . | docker import - busybox:1 >/dev/null`

/** The bad releases, each with the words that name its cause. */
const CAUSES = {
  crash: /non-zero exit \(3\)/,
  late: /non-zero exit \(4\)/,
  unhealthy: /unhealthy|health check/,
  imageless: /cannot be looked up|No such image/,
  placeless: /no suitable node/,
  job: /non-zero exit \(5\)/,
}
type Kind = keyof typeof CAUSES | 'good'
type Pick = <Item>(items: readonly Item[]) => Item

/** Draws a Compose file whose server answers with `tag`. A swarm sees a crash after 12 s only with a longer `monitor`. */
function drawCompose(kind: Kind, tag: string, port: number, pick: Pick): object {
  const lifeSeconds = pick([3, 12])
  const serve = `echo ${tag} >/tmp/index.html; httpd -p 80 -h /tmp`
  const scripts: { [key in Kind]?: string } = {
    crash: 'exit 3',
    late: `${serve}; sleep ${lifeSeconds}; exit 4`,
    unhealthy: 'sleep 9999',
  }
  const common = { image: 'busybox:1', environment: { RELEASE: tag }, stop_signal: 'SIGKILL' }
  const web = {
    ...common,
    ...(kind === 'imageless' && { image: pick(['busybox:missing', `busybox@sha256:${'0'.repeat(64)}`]) }),
    command: ['sh', '-c', scripts[kind] ?? `${serve}; sleep 9999`],
    ports: [{ target: 80, published: port, mode: 'host' }],
    ...((kind === 'unhealthy' || pick([true, false])) && {
      healthcheck: { test: ['CMD', 'test', '-e', '/tmp/index.html'], interval: '2s', retries: 2 },
    }),
    deploy: {
      replicas: REPLICAS,
      placement: { constraints: kind === 'placeless' ? ['node.labels.gpu == yes'] : [] },
      update_config: {
        order: pick(['stop-first', 'start-first']),
        failure_action: pick(['pause', 'pause', 'rollback']),
        ...(kind === 'late' && lifeSeconds === 12 && { monitor: '20s' }),
      },
    },
  }
  const command = ['sh', '-c', `exit ${kind === 'job' ? 5 : 0}`]
  const migrate = { ...common, command, deploy: { restart_policy: { condition: 'none' } } }
  return {
    version: '3.8',
    services: { web, ...((kind === 'job' || pick([true, false, false])) && { migrate }) },
  }
}

interface Task {
  readonly CreatedAt: string
  readonly Status: { readonly State: string; readonly Timestamp: string; readonly Err?: string }
  readonly Spec: { readonly ContainerSpec: { readonly Env?: readonly string[] } }
}

/** A stack, the checkout that releases it, and its client. */
class Pipeline {
  readonly site: Site
  readonly manager: LabHost
  readonly port: number
  readonly stack: string
  /** The release that was last done. */
  good = ''

  constructor(site: Site, index: number) {
    this.site = site
    this.manager = site.lab.host(MANAGERS[index] ?? '')
    this.port = 8001 + index
    this.stack = `shop${index}`
  }

  /** Answers the release that each serving node gives. */
  async ask(): Promise<readonly string[]> {
    const askNode = ({ address }: LabHost) =>
      new Promise<string>(resolve => {
        get(
          { host: address, port: this.port, agent: false, signal: AbortSignal.timeout(10_000) },
          response => {
            response
              .setEncoding('utf8')
              .once('data', resolve)
              .once('close', () => resolve(''))
          },
        ).on('error', () => resolve(''))
      })
    return (await Promise.all(this.site.lab.hosts.map(askNode))).map(text => text.trim()).filter(Boolean)
  }

  async type(verb: string) {
    const apply = [
      'apply',
      this.site.file,
      '--yes',
      '--verbose',
      '--prune',
      '--only',
      `${this.stack},${this.manager.name}`,
    ]
    const words = verb === 'apply' ? apply : verb === 'rollback' ? [verb, '--yes'] : [verb]
    const [answers, startedMs, state] = [[await this.ask()], Date.now(), { isOver: false }]
    const running = this.site.run(words).finally(() => (state.isOver = true))
    while (!state.isOver) answers.push(await sleep(300).then(() => this.ask()))
    const { code, out, err } = await running
    return { code, text: (out + err).replaceAll(/\s+/g, ' '), answers, startedMs, endedMs: Date.now() }
  }

  /** Answers when the swarm first knew that a task of the release had failed or had no place. Tasks from before `sinceMs` do not count. */
  async findFirstTroubleMs(tag: string, sinceMs: number): Promise<number> {
    const tasks = await askEngine<readonly Task[]>(this.manager, '/tasks')
    const times = tasks
      .filter(({ Spec, Status }) => Spec.ContainerSpec.Env?.includes(`RELEASE=${tag}`) && Status.Err)
      .filter(({ CreatedAt }) => Date.parse(CreatedAt) >= sinceMs)
      .map(({ CreatedAt, Status }) => Date.parse(Status.State === 'pending' ? CreatedAt : Status.Timestamp))
    return times.sort((a, b) => a - b)[0] ?? 0
  }

  /** Releases, types a further command, and answers what was wrong. */
  async release(kind: Kind, tag: string, next: readonly string[], pick: Pick): Promise<readonly string[]> {
    writeFileSync(
      join(this.site.directory, 'compose.yml'),
      JSON.stringify(drawCompose(kind, tag, this.port, pick)),
    )
    const [faults, before] = [[] as string[], this.good]
    let firstPlan = ''
    for (const verb of ['apply', ...next]) {
      const { code, text, answers, startedMs, endedMs } = await this.type(verb)
      firstPlan ||= text
      const served = await this.ask()
      const wrong: string[] = []
      let cause = ''
      const isIdle = verb === 'rollback' && /changed nothing|nothing that can be undone/.test(text)
      const expected = verb === 'rollback' ? before : tag
      if (verb === 'rollback' || kind === 'good') {
        if (code !== 0) wrong.push('is not done')
        else if (!isIdle && served.join() !== Array(REPLICAS).fill(expected).join())
          wrong.push(`is done, but not with ${expected}`)
        if (code === 0 && !isIdle) this.good = expected
      } else if (code === 0) wrong.push('is done with a bad release')
      else {
        // A command that deploys again is a new attempt, whose own tasks count.
        const knownMs = await this.findFirstTroubleMs(tag, /failed: Deploy stack/.test(text) ? startedMs : 0)
        const seconds = (endedMs - Math.max(startedMs, knownMs)) / 1000
        cause = `, cause after ${seconds.toFixed(0)} s`
        if (!CAUSES[kind].test(text)) wrong.push('does not name the cause')
        if (seconds > MAX_SECONDS_TO_CAUSE) wrong.push(`names the cause after ${seconds.toFixed(0)} s`)
      }
      // A server that crashes late lowers the count by itself. The first plan counts for a resume that deploys again,
      // and for a release without a place, whose old tasks the swarm stops at a time of its own.
      const lowest = Math.min(...answers.map(({ length }) => length))
      const isPlanned =
        kind === 'placeless' || (verb === 'resume' && /Deploy stack \S+ [^[]*\[m\d\] (?!0s)/.test(text))
      const plan = isPlanned ? firstPlan + text : text
      const isExcused =
        answers.flat().some(one => one.startsWith('late')) || /healthy tasks:|away meanwhile/.test(plan)
      // A start-first update has a surplus task for a while, whose end is no loss.
      if (lowest < Math.min(answers[0]?.length ?? 0, REPLICAS) && !isExcused)
        wrong.push(`lowers the healthy tasks to ${lowest} unsaid`)
      const line = `${this.stack} ${tag} ${verb}: exit ${code ?? 'none'} after ${((endedMs - startedMs) / 1000).toFixed(0)} s, serves ${served.join(' ') || 'nothing'}${cause}, load ${loadavg()[0]?.toFixed(1) ?? ''}`
      console.info(wrong.length === 0 ? line : `WRONG ${line}: ${wrong.join(', ')}\n${text}`)
      faults.push(...wrong.map(fault => `${tag}: ${verb} ${fault}`))
    }
    return faults
  }
}

async function openPipeline(lab: Lab, index: number): Promise<Pipeline> {
  const site = await placeExample(lab, 'stack.yml', { without: ['w1'] })
  for (const name of MANAGERS.slice(1)) site.addHost(name)
  site.set('swarm', { managers: MANAGERS })
  site.remove('stacks')
  if (index === 0) await site.done('apply', site.file, '--yes')
  const pipeline = new Pipeline(site, index)
  site.set('stacks', { [pipeline.stack]: { files: ['compose.yml'], timeoutSeconds: 180 } })
  return pipeline
}

describe.skipIf(reason !== undefined)(`random releases on a real swarm, SEED=${seed}`, () => {
  const pipelines: Pipeline[] = []
  afterAll(async () => {
    await labDown()
    for (const { site } of pipelines) site.discard()
  })

  test(
    `${releaseCount} releases, each followed by resume, apply or rollback`,
    { timeout: 7_200_000 },
    async () => {
      const lab = await raiseHosts('stack.yml', {
        spare: MANAGERS.slice(1),
        without: ['w1'],
        unused: true,
        release: 'bookworm',
      })
      await Promise.all(lab.hosts.map(host => host.must(IMPORT_BUSYBOX)))
      for (const index of MANAGERS.keys()) pipelines.push(await openPipeline(lab, index))
      const faults = await Promise.all(
        pipelines.map(async (pipeline, index) => {
          const draw = random(seed + index)
          const pick: Pick = items => items[Math.floor(draw() * items.length)] as (typeof items)[number]
          const own = [...(await pipeline.release('good', `first${index}`, [], pick))]
          for (let number = index; number < releaseCount; number += pipelines.length) {
            const kind = pick([true, false]) ? 'good' : pick(Object.keys(CAUSES) as Kind[])
            own.push(
              ...(await pipeline.release(
                kind,
                `${kind}${number}`,
                [pick(['resume', 'apply', 'rollback'])],
                pick,
              )),
            )
          }
          return own
        }),
      )
      expect(faults.flat()).toEqual([])
    },
  )
})
