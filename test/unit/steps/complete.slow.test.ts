import { mkdirSync, writeFileSync } from 'node:fs'
import { beforeAll, describe, expect, it } from 'vitest'
import { loadStepTools } from '../../../src/steps/language/interpreters.ts'
import type { ActionSpec, StepSpec } from '../../../src/playbook/steps.ts'
import { ownMachine } from './ownMachine.ts'
import { step } from './toy.ts'

/** `SEEDS=500 npx vitest run test/unit/steps/complete.slow.test.ts` for more, at half a second of processor time each; `SEED=n` for one. */
const seeds = process.env['SEED'] === undefined ? Number(process.env['SEEDS'] ?? 20) : 1
const first = Number(process.env['SEED'] ?? 1)

/** Numbers from 0 to below 1, always the same ones for a seed. */
function chance(seed: number): () => number {
  let state = seed * 0x9e3779b9
  return () => {
    state = (state + 0x6d2b79f5) | 0
    let mixed = Math.imul(state ^ (state >>> 15), 1 | state)
    mixed = (mixed + Math.imul(mixed ^ (mixed >>> 7), 61 | mixed)) ^ mixed
    return ((mixed ^ (mixed >>> 14)) >>> 0) / 2 ** 32
  }
}

/**
 * A machine in any state, and a playbook that makes something of it. Its steps depend on each other in chains, which are shuffled into each
 * other; no step undoes for good what an earlier one wants, so that a second apply has nothing to do.
 */
function playbook(seed: number, root: string): readonly StepSpec[] {
  const random = chance(seed)
  const below = (limit: number): number => Math.floor(random() * limit)
  const often = (): boolean => random() < 0.6
  const put = (path: string, text: string): void => writeFileSync(`${root}/${path}`, text)
  const file = (path: string, content: string): ActionSpec => ({
    kind: 'file',
    path: `${root}/${path}`,
    state: 'file',
    content,
  })
  const shell = (line: string, more: Partial<Extract<ActionSpec, { kind: 'command' }>>): ActionSpec => ({
    kind: 'command',
    shell: line,
    timeoutSeconds: 20,
    ...more,
  })
  const observe = (line: string) => ({ shell: line })

  const chains: ((n: number) => readonly ActionSpec[])[] = [
    // Settings, the service that reads them, and its restart when they are newer.
    n => {
      const name = `runbook-toy-s${n}`
      put(`units/${name}`, often() ? 'active enabled\n' : 'inactive disabled\n')
      if (often()) put(`etc/${name}.conf`, often() ? 'new\n' : 'old\n')
      if (often()) put(`run/${name}`, often() ? 'new\n' : 'old\n')
      const isSame = `cmp ${root}/etc/${name}.conf ${root}/run/${name}`
      return [
        file(`etc/${name}.conf`, 'new\n'),
        { kind: 'service', name, state: 'running', enabled: true },
        {
          kind: 'command',
          argv: ['systemctl', 'restart', name],
          timeoutSeconds: 20,
          ...(often() ? { unless: observe(isSame) } : { goal: { argv: isSame.split(' ') } }),
        },
        shell(`cp ${root}/run/${name} ${root}/srv/seen${n}`, {
          goal: observe(`cmp -s ${root}/run/${name} ${root}/srv/seen${n} && true`),
        }),
      ]
    },
    // Data that is converted when its release is another.
    n => {
      const [wanted, converted] = [`srv/wanted${n}`, `srv/converted${n}`]
      if (often()) put(wanted, often() ? '1\n' : '2\n')
      if (often()) put(converted, often() ? '1\n' : '2\n')
      const line = often()
        ? `cp ${root}/${wanted} ${root}/${converted}`
        : `release=$(cat ${root}/${wanted}); echo "$release" > ${root}/${converted}`
      return [
        file(wanted, '2\n'),
        shell(line, { goal: { argv: ['cmp', `${root}/${wanted}`, `${root}/${converted}`] } }),
        shell(`touch ${root}/srv/told${n}`, {
          unless: observe(`grep -q 2 ${root}/${converted} && test -e ${root}/srv/told${n}`),
        }),
      ]
    },
    // A cache that goes when its settings change, by a command or by a script of the site's own, and comes back.
    n => {
      const cache = `srv/cache${n}`
      if (often()) {
        mkdirSync(`${root}/${cache}`, { mode: 0o755 })
        if (often()) put(`${cache}/index`, 'index\n')
        if (often()) put(`${cache}/made`, '')
      }
      if (often()) put(`etc/cache${n}`, often() ? 'a\n' : 'b\n')
      if (often()) put(`srv/cached${n}`, often() ? 'a\n' : 'b\n')
      const clear = `rm -rf ${root}/${cache} && cp ${root}/etc/cache${n} ${root}/srv/cached${n}`
      put(`srv/clear${n}`, clear)
      const how = [
        clear,
        `sh ${root}/srv/clear${n}`,
        `cd ${root}/srv; ${clear}`,
        `for one in ${root}/srv/cache${n}*; do rm -rf "$one"; done; ${clear}`,
      ]
      return [
        file(`etc/cache${n}`, 'a\n'),
        shell(how[below(how.length)] ?? '', {
          goal: observe(`cmp ${root}/etc/cache${n} ${root}/srv/cached${n}`),
        }),
        { kind: 'file', path: `${root}/${cache}`, state: 'directory', mode: '0755' },
        file(`${cache}/index`, 'index\n'),
        shell(`touch ${root}/${cache}/made`, { creates: `${root}/${cache}/made` }),
      ]
    },
    // A package brings a page that nobody wants, and a service that is to rest.
    n => {
      const name = `runbook-toy-p${n}`
      if (often()) {
        put(`packages/${name}`, '1.0\n')
        put(`units/${name}`, often() ? 'active enabled\n' : 'inactive disabled\n')
      }
      return [
        { kind: 'package', names: [name], state: 'present' },
        { kind: 'file', path: `${root}/etc/${name}.default`, state: 'absent' },
        { kind: 'service', name, state: 'stopped', enabled: false },
        shell(`echo none > ${root}/srv/page${n}`, {
          unless: observe(`test ! -e ${root}/etc/${name}.default && test -e ${root}/srv/page${n}`),
        }),
      ]
    },
    // A marker that one step sets and the next takes away.
    n => {
      const [marker, patched] = [`${root}/run/reboot${n}`, `${root}/srv/patched${n}`]
      if (often()) put(`srv/patched${n}`, '')
      return [
        shell(`touch ${marker}`, { goal: observe(`test -e ${patched} || test -e ${marker}`) }),
        shell(`touch ${patched}; rm ${marker}`, { unless: { argv: ['test', '!', '-e', marker] } }),
        { kind: 'file', path: marker, state: 'absent' },
      ]
    },
    // Nothing tells whether these are needed.
    () => [shell(often() ? 'true' : `date > ${root}/srv/last`, {})],
  ]
  const open = Array.from({ length: 2 + below(4) }, (_, n) => [...(chains[below(chains.length)]?.(n) ?? [])])
  const steps: StepSpec[] = []
  while (open.some(chain => chain.length > 0)) {
    const action = open[below(open.length)]?.shift()
    // Any step may be left out: then its host has to be as it is.
    if (action !== undefined) steps.push(step(action, { name: `${steps.length + 1} ${action.kind}` }))
  }
  return steps
}

describe('a plan is complete', () => {
  beforeAll(loadStepTools)

  it(`nothing runs that it called done, over ${seeds} playbooks`, { timeout: seeds * 10_000 }, async () => {
    const count = { steps: 0, may: 0, mayRan: 0 }
    const open = Array.from({ length: seeds }, (_, i) => first + i)
    const work = async (): Promise<void> => {
      for (let seed = open.shift(); seed !== undefined; seed = open.shift()) {
        const { steps, may, mayRan } = await applyTwice(seed)
        count.steps += steps
        count.may += may
        count.mayRan += mayRan
      }
    }
    // Most of the time is spent waiting for shells.
    await Promise.all(Array.from({ length: 4 }, work))
    if (process.env['SEEDS'] !== undefined)
      process.stdout.write(
        `${seeds} playbooks, ${count.steps} steps, ${count.may} that may run, of which ${count.mayRan} ran\n`,
      )
  })
})

/** Plans and applies a playbook twice. @throws unless both plans named all that ran, and the second apply had nothing to do */
async function applyTwice(
  seed: number,
): Promise<{ readonly steps: number; readonly may: number; readonly mayRan: number }> {
  const machine = ownMachine()
  try {
    const steps = playbook(seed, machine.root)
    const about = `SEED=${seed}\n${JSON.stringify(steps, null, 1)}\n`
    const one = await machine.apply(steps)
    expect(one.failures, about).toEqual([])
    expect(one.notInPlan, about).toEqual([])
    const two = await machine.apply(steps)
    expect(two.notInPlan, about).toEqual([])
    const opaque = steps.filter(({ actions: [action] }) => isOpaque(action)).map(({ name }) => name)
    const changedAgain = two.changed.filter(name => !opaque.includes(name))
    expect(changedAgain, about).toEqual([])
    const may = Object.keys(one.forecastByStep).filter(name => one.forecastByStep[name] === 'depend')
    const mayRan = may.filter(name => one.changed.includes(name)).length
    return { steps: steps.length, may: may.length, mayRan }
  } finally {
    machine.end()
  }
}

function isOpaque(action: ActionSpec | undefined): boolean {
  return (
    action?.kind === 'command' && action.goal === undefined && !action.unless && action.creates === undefined
  )
}
