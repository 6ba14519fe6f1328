import { compilePlan } from '../../../src/compile/compile.ts'
import { factKey, type Facts } from '../../../src/plan/fact.ts'
import type { Json, Plan } from '../../../src/plan/step.ts'
import { machine, products, step, topologyOf } from './toy.ts'

/**
 * Data that is converted for good when the wanted release is another one. Both are 1 now, so the conversion has nothing to do until the first
 * step has written 2. The step tools have to be loaded.
 */
export function converting(): { readonly plan: Plan; readonly facts: Facts } {
  const topology = topologyOf([
    step(
      { kind: 'file', path: '/srv/wanted', state: 'file', content: '2\n' },
      { name: 'Write the wanted release' },
    ),
    step(
      {
        kind: 'command',
        shell: 'cp /srv/wanted /srv/converted',
        goal: { argv: ['cmp', '/srv/wanted', '/srv/converted'] },
        timeoutSeconds: 20,
      },
      { name: 'Convert the data', risk: 'irreversible' },
    ),
  ])
  const bare = compilePlan(topology, 'x', products, new Map())
  const [, convert] = bare.steps
  const [look] = convert?.goal ?? []
  if (look === undefined) throw new Error('the conversion has no goal')
  const facts = new Map<string, Json>([
    [factKey({ fact: 'os.machine', host: 'm1' }), machine],
    [
      factKey({ fact: 'step.file', host: 'm1', args: { path: '/srv/wanted' } }),
      { kind: 'file', mode: '0644', owner: 'root', group: 'root', sha256: '1' },
    ],
    [factKey(look), { exit: 0 }],
  ])
  return { plan: compilePlan(topology, 'x', products, facts), facts }
}
