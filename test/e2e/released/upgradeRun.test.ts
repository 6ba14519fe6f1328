import { existsSync, readFileSync } from 'node:fs'
import { join } from 'node:path'
import { expect, it } from 'vitest'
import { digest, planDigest } from '../../../src/plan/canonical.ts'
import type { SavedPlan } from '../../../src/plan/saved.ts'
import type { Op, Plan, Step } from '../../../src/plan/step.ts'
import { findResticScript } from '../../../src/products/restic/commands.ts'
import { upgradePlan } from '../../../src/workflow/runs/upgradeRun.ts'
import { unpackReleases } from './versions.ts'

const PLAN = 'plans/stack-change.json'
const allReleases = unpackReleases()
const releases = allReleases.filter(([, released]) => existsSync(join(released, PLAN)))
const omitScript = (op: Op) => ('exec' in op ? op.exec.argv.slice(3) : op)

it.each(releases)(
  "the undo of a release by %s keeps its arguments, and gets today's requests",
  (_, released) => {
    const text = readFileSync(join(released, PLAN), 'utf8').replaceAll(
      '"SCALED":""',
      '"SCALED":"shop_a shop_b"',
    )
    const scaled = text.includes('"SCALED":') ? ['shop_a', 'shop_b'] : []
    const { plan } = JSON.parse(text) as SavedPlan
    const deployment = plan.steps.find(({ kind }) => kind === 'stack.deploy') ?? expect.fail('no deployment')
    const upgraded = upgradePlan({ ...plan, steps: [deployment] })
    const ops = upgraded.steps.flatMap(({ undo }) => undo?.run ?? [])
    expect(ops.map(omitScript)).toEqual(deployment.undo?.run.map(omitScript))
    expect([ops[0], ops.at(-1)]).toMatchObject([
      { exec: { stdin: { fact: { args: { stack: 'shop', change: 'undo', scaled } } } } },
      { exec: { stdin: { fact: { args: { stack: 'shop', change: 'own-config' } } } } },
    ])
    expect(upgradePlan(upgraded)).toEqual(upgraded)
  },
)

/** The scripts of version 0.2.0 changed no spec by themselves, and stay. */
const releasesSince030 = releases.filter(([version]) => version !== '62d1fbdd')

it.each(releasesSince030)(
  "a release by %s keeps each op's position, and gets today's requests",
  (_, released) => {
    const { plan } = JSON.parse(readFileSync(join(released, PLAN), 'utf8')) as SavedPlan
    const findOps = ({ steps }: Plan) => steps.find(({ kind }) => kind === 'stack.deploy')?.run ?? []
    const ops = findOps(upgradePlan(plan))
    // A command's job is named by its position, so a resume attaches to the job that the old version has started.
    expect(ops.map(omitScript)).toEqual(findOps(plan).map(omitScript))
    for (const change of ['note', 'revive'])
      expect(ops.find(op => 'exec' in op && op.exec.argv[3] === `runbook-stack-${change}`)).toMatchObject({
        exec: { stdin: { fact: { fact: 'stack.requests', args: { stack: 'shop', change } } } },
      })
  },
)

const readPlan = (path: string): Plan => (JSON.parse(readFileSync(path, 'utf8')) as SavedPlan).plan

it.each(allReleases)(
  "a plan of %s keeps its digest, and installs a balancer by today's script",
  (_, released) => {
    const plan = readPlan(join(released, 'plans/dtr-ha.json'))
    const upgraded = upgradePlan(plan)
    expect(planDigest(upgraded)).toBe(digest(plan))
    const install = upgraded.steps.find(({ kind }) => kind === 'loadBalancer.install')
    const packages = expect.stringMatching(/^haproxy socat/) as string
    expect(install?.run.map(omitScript)).toEqual([['runbook-install', packages, packages, packages]])
  },
)

function upgradeSteps(steps: readonly Partial<Step>[]): readonly Step[] {
  const empty = { goal: [], run: [], requires: [], during: [] }
  return upgradePlan({ steps: steps.map(step => ({ ...empty, ...step })) } as unknown as Plan).steps
}

const toOp = (...argv: readonly string[]): Op => ({ exec: { argv }, timeoutSeconds: 60 })

const toOldOp = (name: string, args: readonly string[], env = {}): Op => ({
  exec: { argv: ['sh', '-c', 'read_service() { :; }', `runbook-${name}`, ...args], env },
  timeoutSeconds: 60,
})

function upgradeOldOp(op: Op, stacks: readonly string[]): Op | undefined {
  const goal = stacks.map(stack => ({ fact: 'stack.tasks', host: 'm1', args: { stack }, is: {} }) as const)
  return upgradeSteps([{ host: 'm1', goal, run: [op] }])[0]?.run[0]
}

it.each([
  [
    toOldOp('stack-return', ['shop', '/stacks/shop', '2', 'shop_web'], { REMOVED: 'shop_new', SCALED: '' }),
    { change: 'return', release: '2', names: ['shop_web'], removed: ['shop_new'], scaled: [] },
  ],
  [
    toOldOp('stack-revive', [], { REVIVALS: 'shop_a shop_b' }),
    { change: 'revive', names: ['shop_a', 'shop_b'] },
  ],
])('an op of version 0.3.0 gets the requests for $1.change', (op, change) => {
  expect(upgradeOldOp(op, ['shop'])).toMatchObject({
    exec: { stdin: { fact: { host: 'm1', args: { stack: 'shop', ...change } } } },
  })
})

it("an op of version 0.3.0 keeps its script if a service's stack is not certain", () => {
  const op = toOldOp('volume-start', ['shop_eu_db'])
  expect(upgradeOldOp(op, ['shop', 'shop_eu'])).toEqual(op)
  expect(upgradeOldOp(op, [])).toEqual(op)
})

it('the removal of a dead replica names the dead ones of later steps too', () => {
  const remove = (ids: string) => toOp('docker', 'run', 'dtr:2.10.0', 'remove', '--replica-ids', ids)
  const steps = Object.entries({ a: 'failed replica', b: 'ghost replica', c: 'replica' }).map(
    ([id, replica]): Partial<Step> => ({
      id: `dtr.remove@d1:${id}`,
      kind: 'dtr.remove',
      title: `Remove ${replica} ${id} on d5 for good`,
      run: [remove(id)],
    }),
  )
  expect(upgradeSteps(steps).flatMap(({ run }) => run)).toEqual([remove('a,b'), remove('b'), remove('c')])
})

it("restic's commands get today's scripts, and no other command does", () => {
  const name = 'runbook-restic-fetch-blobs'
  const others = [toOp('sh', '-c', 'old', 'runbook-other'), toOp('echo', 'a', 'b', name)]
  const [step] = upgradeSteps([{ run: [toOp('sh', '-c', 'old', name, 'x'), ...others] }])
  expect(step?.run).toEqual([toOp('sh', '-c', findResticScript(name) ?? 'none', name, 'x'), ...others])
})

it('a former NFS export must be without images, and not only without markers', () => {
  const query = { fact: 'storage.earlier', host: 'r1' } as const
  const [step] = upgradeSteps([{ requires: [{ ...query, is: { showsMarkers: false } }] }])
  expect(step?.requires).toEqual([{ ...query, is: { hasImages: false } }])
})
