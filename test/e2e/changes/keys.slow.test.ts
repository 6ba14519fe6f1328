import { writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { afterAll, beforeAll, describe, expect, it } from 'vitest'
import { CommandError } from '../../../src/adapters/terminal/exit.ts'
import { loadValidPlaybook } from '../../../src/workflow/observe/load.ts'
import { createSimulatedHosts, planAgainstSimulatedHosts } from '../../../src/workflow/plans/rehearsal.ts'
import { forecastPlan } from '../../../src/plan/forecast.ts'
import type { Simulation } from '../../../src/simulator/simulation.ts'
import { all, type Edit, ioIn, playbookFolder, set } from './changes.ts'
import { clusters } from './keys.ts'
import { schemaKeys } from './schemaKeys.ts'

const licence = (expiration: string): string => {
  const base64 = (value: object): string => Buffer.from(JSON.stringify(value)).toString('base64')
  return `{"key_id":"k","private_key":"p","authorization":"${base64({ payload: base64({ expiration }) })}"}`
}

describe.each(Object.entries(clusters))('on a cluster that stands, %s', (_, { as, keys }) => {
  const { folder, write, remove } = playbookFolder()
  let simulation: Simulation
  let before: readonly string[]

  /** Kinds of steps that have something to do, and codes of all findings. */
  async function observe(edit: Edit): Promise<readonly string[]> {
    let output = ''
    const io = ioIn(folder, text => {
      output += text
    })
    write('after.yml', all(as, edit))
    try {
      const { plan, facts, findings } = await planAgainstSimulatedHosts(
        await loadValidPlaybook('after.yml', io),
        simulation,
      )
      const idle = new Set(
        forecastPlan(plan, facts).flatMap(({ step, will }) => (will === 'hold' ? [step] : [])),
      )
      const kinds = plan.steps.filter(({ id }) => !idle.has(id)).map(({ kind }) => kind)
      return [...kinds, ...findings.map(({ code }) => code)]
    } catch (error) {
      if (!(error instanceof CommandError)) throw error
      return [...output.matchAll(/^error\[(RB\d{4})\]/gm)].map(([, code = '']) => code)
    }
  }

  beforeAll(async () => {
    const files = {
      'a.liquid': 'a {{ a }}\n',
      'b.liquid': 'b {{ a }}\n',
      'a.json':
        '{"spare": {"value": {"w2": {"address": "198.51.100.32"}}}, "apps": {"value": {"w2": "198.51.100.32"}}}',
      'b.json':
        '{"_meta": {"hostvars": {"w2": {"ansible_host": "198.51.100.32"}}}, "apps": {"hosts": ["w2"]}}',
      'a.yml': 'more: a\n',
      'a.steps.yml':
        'vars: { text: }\nsteps: [{ name: a, file: { path: /srv/used, content: "${{ vars.text }}" } }]\n',
      'b.steps.yml': 'vars: { text: }\nsteps: [{ name: b, file: { path: /srv/b, content: b } }]\n',
      'b.yml': 'more: b\n',
      'password.yml': "version: '3.8'\nservices: { web: { environment: [PASSWORD] } }\n",
      'old.lic': licence('2026-01-31T00:00:00Z'),
      'new.lic': licence('2027-01-31T00:00:00Z'),
    }
    for (const [name, text] of Object.entries(files)) writeFileSync(join(folder, 'files', name), text)
    write('before.yml', as)
    const io = ioIn(folder, output => {
      throw new Error(output)
    })
    simulation = (
      await createSimulatedHosts(
        await loadValidPlaybook('before.yml', io),
        await loadValidPlaybook('before.yml', io),
      )
    ).simulation
    before = await observe(() => undefined)
    expect(before.filter(one => !one.startsWith('RB'))).toEqual([])
  })
  afterAll(remove)

  it.each(Object.entries(keys))('%s', async (key, [at, to, fate]) => {
    const more = (await observe(set(at, to))).filter(one => !before.includes(one))
    if (typeof fate === 'string') {
      expect(more).toContain(fate)
      return
    }
    expect(more).toEqual([])
    if (fate.silent === 'installed')
      expect(schemaKeys.get(key)).toMatch(/installed already|when it is missing/)
  })
})
