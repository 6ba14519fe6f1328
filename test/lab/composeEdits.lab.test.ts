import { writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { afterAll, beforeAll, describe, expect, onTestFinished, test } from 'vitest'
import { compareServices } from '../../src/products/stacks/compose/compareServices.ts'
import { readStack } from '../../src/products/stacks/compose/readStack.ts'
import { normalizeSpec } from '../../src/products/stacks/compose/spec.ts'
import { random } from '../simulation/faults/random.ts'
import { refusedFiles } from '../support/composeRefusals.ts'
import { createEditedStack, images, otherFiles, variables } from './compose/edits.ts'
import { askEngine, judge, type Observed, observeSettled, prepareHost } from './compose/judge.ts'
import { type Lab, labDown, type LabHost, labUp } from './harness.ts'
import { whyNoLab } from './machine.ts'
import { placeExample } from './shipped.ts'

const reason = await whyNoLab()
if (reason !== undefined) console.warn(`skipped: this machine cannot carry a lab: ${reason}`)

const seed = Number(process.env['SEED'] ?? Date.now() % 100_000)
const editCount = Number(process.env['EDITS'] ?? 200)
/** The path of another `docker`, which then deploys to Debian 13's engine. */
const otherClient = process.env['RUNBOOK_LAB_DOCKER']
const runbookEditCount = Number(process.env['RUNBOOK_EDITS'] ?? 40)
const SERVICES = 10
const directory = '/srv/stack'

const byHand = [
  '--env-add HAND=1',
  `--image ${images[1]}`,
  '--replicas 3',
  '--label-add hand=1',
  '--limit-memory 100M',
  '--publish-add 9000:90',
  '--constraint-add node.role==manager',
  '--update-delay 1s',
  '--group-add 50',
  '--force',
]

describe.skipIf(reason !== undefined)(`edits of a Compose file on a real swarm, SEED=${seed}`, () => {
  const stack = createEditedStack(SERVICES, random(seed))
  let lab: Lab
  let host: LabHost
  let client: string
  let before: Map<string, Observed>
  beforeAll(async () => {
    await labDown()
    lab = await labUp({ hosts: [otherClient === undefined ? 'm1@bookworm' : 'm1'], images: false })
    host = lab.host('m1')
    await prepareHost(host, otherClient)
    await host.must(`docker swarm init --advertise-addr ${host.address} --task-history-limit 1`)
    await host.must(`docker node update --label-add zone=a m1 && mkdir ${directory}`)
    for (const [path, text] of Object.entries(otherFiles))
      writeFileSync(host.path(`${directory}/${path}`), text)
    client = await host.must(`docker version --format '{{.Client.Version}}'`)
    for (let times = 0; times < 6; times++) stack.edit()
    await deploy(stack.listFiles())
    before = await observeSettled(host)
  })
  afterAll(labDown)

  async function deploy(files: readonly { path: string; text: string }[]): Promise<void> {
    for (const { path, text } of files) writeFileSync(host.path(`${directory}/${path}`), text)
    const environment = Object.entries(variables).map(pair => pair.join('='))
    const flags = files.map(({ path }) => `-c ${path}`).join(' ')
    await host.must(
      `cd ${directory} && env -i ${environment.join(' ')} "$(command -v docker)" stack deploy ${flags} edits`,
    )
  }

  /** Foretells what deploying the files does to each service, deploys them, and lists what came otherwise. */
  async function listWrongForecasts(edits: ReadonlyMap<string, string>, tally = new Map<string, number>()) {
    const files = stack.listFiles()
    const read = readStack({
      name: 'edits',
      files,
      variables,
      directory,
      client,
      readFile: path => otherFiles[path],
    })
    if ('problems' in read) throw new Error(JSON.stringify(read.problems))
    await deploy(files)
    const after = await observeSettled(host)
    const networks = await askEngine<{ Id: string; Name: string }[]>(host, '/networks')
    const names = Object.fromEntries(networks.map(({ Id, Name }) => [Id, Name]))
    const digests = await host.must(`docker inspect --format '{{index .RepoDigests 0}}' ${images.join(' ')}`)
    const node = { hostname: 'm1', role: 'manager', labels: { zone: 'a' } }

    const wrong = read.stack.services.flatMap(({ name, spec }) => {
      const [old, now] = [before, after].map(services => services.get(spec.Name)) as [Observed, Observed]
      const { ContainerSpec } = spec.TaskTemplate
      const digest = digests
        .split('\n')
        [images.findIndex(image => image === ContainerSpec.Image)]?.split('@')[1]
      const pinned = { ...ContainerSpec, Image: `${ContainerSpec.Image}@${digest ?? ''}` }
      const wanted = normalizeSpec({ ...spec, TaskTemplate: { ...spec.TaskTemplate, ContainerSpec: pinned } })
      const tasks = old.tasks.map(task => ({ placement: task.Spec.Placement, node }))
      const { changes, restarts } = compareServices(normalizeSpec(old.Spec, names), wanted, tasks)
      const left = compareServices(normalizeSpec(now.Spec, names), wanted).changes
      const happened = judge(old, now)
      const outcome = happened.restarts
        ? 'restarted'
        : happened.changes
          ? 'changed without a restart'
          : 'stayed'
      tally.set(outcome, (tally.get(outcome) ?? 0) + 1)
      const isRight =
        changes.length > 0 === happened.changes && restarts === happened.restarts && left.length === 0
      return isRight ? [] : [JSON.stringify({ edit: edits.get(name), outcome, changes, restarts, left })]
    })
    before = after
    return wrong
  }

  test(
    `in ${editCount} edits, restarts and changes are those that were foretold`,
    { timeout: 3_600_000 },
    async () => {
      const [wrong, tally] = [[] as string[], new Map<string, number>()]
      for (let done = 0; done < editCount; done += SERVICES)
        wrong.push(...(await listWrongForecasts(stack.edit(), tally)))
      console.info(
        `client ${client}: ${[...tally].map(([what, count]) => `${count} ${what}`).join(', ')}; ${wrong.length} wrong`,
      )
      expect(wrong).toEqual([])
    },
  )

  test('so they are after `docker service update`', async () => {
    await host.must(byHand.map((flags, n) => `docker service update -d ${flags} edits_s${n}`).join(' && '))
    before = await observeSettled(host)
    expect(await listWrongForecasts(new Map(byHand.map((flags, n) => [`s${n}`, flags])))).toEqual([])
  })

  test(
    `so they are in ${runbookEditCount} edits through plan and apply`,
    { timeout: 3_600_000 },
    async () => {
      const site = await placeExample(lab, 'stack.yml', { without: ['w1'] })
      onTestFinished(() => site.discard())
      const write = (path: string, text: string) =>
        writeFileSync(join(site.directory, path), text, { mode: 0o600 })
      const writeFiles = () => stack.listFiles().map(({ path, text }) => write(`edited-${path}`, text))
      for (const [path, text] of Object.entries(otherFiles)) write(path, text)
      site.remove('swarm.workers')
      site.set('docker', { version: /^\d+\.\d+/.exec(client)?.[0] })
      const volumes = {
        data: { disposable: true },
        named: { disposable: true },
        '/srv': { disposable: true },
      }
      site.set('stacks', {
        edits: { files: ['edited-stack.yml', 'edited-override.yml'], variables, volumes },
      })
      writeFiles()
      await site.done('apply', site.file, '--yes')
      before = await observeSettled(host)

      const wrong: string[] = []
      for (let done = 0; done < runbookEditCount; done += SERVICES) {
        const edits = stack.edit()
        writeFiles()
        const plan = await site.done('plan', site.file)
        await site.done('apply', site.file, '--yes')
        const after = await observeSettled(host)
        for (const [name, edit] of edits) {
          const told = new RegExp(`^ +${name}: (.*)`, 'm').exec(plan)?.[1]
          const [old, now] = [before, after].map(all => all.get(`edits_${name}`)) as [Observed, Observed]
          const { changes, restarts } = judge(old, now)
          const isRight = changes === (told !== undefined) && restarts === /^tasks restart/.test(told ?? '')
          if (!isRight) wrong.push(JSON.stringify({ edit, told, changes, restarts }))
        }
        before = after
      }
      expect(wrong).toEqual([])
      expect(await site.done('plan', site.file)).toContain('no changes')
    },
  )

  test('Docker refuses broken files for the reasons that are given', async () => {
    const otherwise: string[] = []
    for (const { text, reason, olderReason = reason } of refusedFiles) {
      const { err } = await host.exec('docker stack deploy -c - refused', { input: text })
      if (!err.includes(reason) && !err.includes(olderReason))
        otherwise.push(`expected ${reason}, got ${err}`)
    }
    expect(otherwise).toEqual([])
  })
})
