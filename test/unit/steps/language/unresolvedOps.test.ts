import { beforeAll, describe, expect, it } from 'vitest'
import { loadStepTools } from '../../../../src/steps/language/interpreters.ts'
import { forecastPlan } from '../../../../src/plan/forecast.ts'
import { showOp, showValue } from '../../../../src/plan/show.ts'
import type { Step } from '../../../../src/plan/step.ts'
import type { ActionSpec, TemplateSpec } from '../../../../src/playbook/steps.ts'
import { made } from '../toy.ts'

beforeAll(loadStepTools)

const unseen = (action: ActionSpec): Step => made(action, {}, new Map())
const shown = (action: ActionSpec): readonly string[] =>
  unseen(action).run.map(op => ('write' in op ? `${showOp(op)}: ${showValue(op.content)}` : showOp(op)))
const template = (text: string): TemplateSpec => ({
  kind: 'template',
  source: { file: 'a.liquid', sha256: '' },
  text,
  path: '/etc/a',
  variables: { pass: '${{ secret("env:TOKEN") }}' },
})

describe('a step of a host that was not seen', () => {
  it('has its commands, with the expressions that ask what the host is', () => {
    const shell = 'echo ${{ host.name }} ${{ machine.release }}'
    expect(shown({ kind: 'command', shell, timeoutSeconds: 9 })).toEqual([
      'sh -c echo m1 ${{ machine.release }}',
    ])
    expect(
      shown({ kind: 'service', name: 'a-${{ machine.release }}', state: 'running', enabled: true }),
    ).toEqual([
      expect.stringContaining(' enable a-${{ machine.release }}'),
      expect.stringMatching(/runbook-os-start a-\$\{\{ machine\.release \}\}$/),
    ])
  })

  it('has the text of its template as far as it is known', () => {
    expect(shown(template('{{ host.name }} {{ machine.cpus }}'))).toEqual([
      'write /etc/a (mode 0644 if new): m1 ${{ machine.cpus }}',
    ])
    expect(shown(template('{{ pass }} {{ machine.cpus }}'))).toEqual([
      'write /etc/a (mode 0600 if new): secret://env:TOKEN ${{ machine.cpus }}',
    ])
  })

  it('has the template itself where more than a value depends on the host', () => {
    const text = '{% if machine.cpus > 2 %}many{% endif %}'
    expect(shown(template(text))).toEqual([
      `write /etc/a (mode 0644 if new): ${text}`,
      'ask: By hand on m1: fill in the host facts that a.liquid uses.',
    ])
  })

  it('is as the playbook has it where a number depends on the host', () => {
    const uid = '${{ machine.cpus }}'
    expect(shown({ kind: 'user', name: 'a', state: 'present', system: false, uid })).toEqual([
      expect.stringMatching(/^ask: By hand on m1, .*"uid":"\$\{\{ machine\.cpus \}\}"/),
    ])
  })

  it('is never begun, and may run as far as anybody knows', () => {
    const step = unseen(template('{{ machine.cpus }}'))
    expect(step.requires).toMatchObject([{ fact: 'step.decided', is: true }])
    const plan = {
      format: 'runbook.plan/1',
      name: 'x',
      from: { playbook: '', facts: '' },
      hosts: {},
      quorums: [],
      steps: [step],
    } as const
    expect(forecastPlan(plan, new Map())).toMatchObject([{ will: 'depend' }])
  })
})
