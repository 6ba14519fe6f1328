import { existsSync, readFileSync } from 'node:fs'
import { join } from 'node:path'
import { expect, it } from 'vitest'
import type { SavedPlan } from '../../../src/plan/saved.ts'
import type { Op } from '../../../src/plan/step.ts'
import { withCurrentStackUndos } from '../../../src/products/stacks/undoOps.ts'
import { unpackReleases } from './versions.ts'

const PLAN = 'plans/stack-change.json'
const releases = unpackReleases().filter(([, released]) => existsSync(join(released, PLAN)))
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
    const undo = { ...deployment, ...deployment.undo }
    const rollback = withCurrentStackUndos({ ...plan, steps: [undo] })
    const ops = rollback.steps.flatMap(({ run }) => run)
    expect(ops.map(omitScript)).toEqual(undo.run.map(omitScript))
    expect([ops[0], ops.at(-1)]).toMatchObject([
      { exec: { stdin: { fact: { args: { stack: 'shop', change: 'undo', scaled } } } } },
      { exec: { stdin: { fact: { args: { stack: 'shop', change: 'own-config' } } } } },
    ])
    expect(withCurrentStackUndos(rollback)).toEqual(rollback)
  },
)
