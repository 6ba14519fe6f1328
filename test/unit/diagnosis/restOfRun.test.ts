import { expect, it } from 'vitest'
import type { Diagnosis } from '../../../src/diagnosis/diagnosis.ts'
import { explainWhyRunShouldNotResume, type UnfinishedWork } from '../../../src/diagnosis/restOfRun.ts'
import { stepDefaults } from '../../../src/os/steps.ts'
import { factKey } from '../../../src/plan/fact.ts'
import type { Plan, Step } from '../../../src/plan/step.ts'

function buildStep(kind: Step['kind'], host: string, timeoutSeconds = 60): Step {
  const id = `${kind}@${host}`
  return {
    ...stepDefaults,
    ...{ id, kind, host, title: id, section: 'Steps', needs: [], withinSeconds: 1 },
    goal: [{ fact: 'os.service', host, args: id, is: true }],
    run: [{ exec: { argv: ['true'] }, timeoutSeconds }],
    takes: { p50Seconds: 1, p90Seconds: 1 },
  }
}

const quick = buildStep('swarm.node', 'm1')
const installer = { ...buildStep('dtr.join', 'd3', 1800), lane: 'installer' }
const installerWithPeers = { ...installer, goal: [...installer.goal, ...quick.goal] }
const wait = { ...buildStep('dtr.awake', 'd1'), run: [] }
const stopped = { swarm: 'lost', enginesToStart: ['m2'] } as const

interface Case extends Partial<UnfinishedWork> {
  /** The steps that the new plan has before those of the run. */
  readonly added?: readonly Step[]
  readonly changed?: Step
  readonly refusal?: string
  readonly diagnosis?: Partial<Diagnosis>
}

it.each<[string, Case, string]>([
  ['a new plan that agrees', {}, 'resume'],
  ['a missing step', { added: [buildStep('dtr.start', 'd2')] }, 'now needed: dtr.start@d2'],
  ['a missing step of the user', { added: [buildStep('step.service', 'd2')] }, 'resume'],
  ['another goal of a change', { changed: { ...quick, goal: installer.goal } }, 'resume'],
  [
    'another goal of a wait',
    { changed: { ...wait, goal: installer.goal } },
    'a different condition: dtr.awake@d1',
  ],
  [
    'a step that interrupts now',
    { changed: { ...quick, risk: 'interrupts' } },
    'did not show: swarm.node@m1',
  ],
  ['a refusal', { refusal: 'no quorum', begun: [quick] }, 'no quorum'],
  ['a refusal while its installer runs', { refusal: 'busy', begun: [installer] }, 'resume'],
  ["work on its installer's host", { added: [buildStep('dtr.clear', 'd3')], begun: [installer] }, 'resume'],
  [
    'work of another product, for which its installer waits',
    { added: [buildStep('loadBalancer.configure', 'm1')], begun: [installerWithPeers] },
    'now needed: loadBalancer.configure@m1',
  ],
  ['a refusal before a due cleanup', { refusal: 'no quorum', canBeFinishedOnlyByResume: true }, 'resume'],
  [
    'a backup that would use another host',
    { verb: 'backup', added: [buildStep('backup.swarm', 'm2')] },
    'resume',
  ],
  ['a recipe that no longer fits', { verb: 'recover', refusal: 'unfit' }, 'resume'],
  [
    'such a recipe, on stopped engines',
    { verb: 'recover', refusal: 'unfit', diagnosis: stopped },
    'stopped on m2',
  ],
  [
    'a lost volume',
    { canBeFinishedOnlyByResume: true, begun: [installer], diagnosis: { isVolumeLost: true } },
    'data is lost',
  ],
])('judges a run with %s', (_, { added = [], changed = quick, refusal, diagnosis, ...run }, expected) => {
  const rest = {
    verb: 'apply',
    steps: [quick, installer, wait],
    begun: [],
    canBeFinishedOnlyByResume: false,
    ...run,
  }
  const plan = { steps: [...added, changed, installer], quorums: [] } as unknown as Plan
  const facts = new Map(plan.steps.flatMap(({ goal }) => goal.map(check => [factKey(check), false])))
  const healthy = { swarm: 'healthy', enginesToStart: [], data: { is: 'intact' }, isVolumeLost: false }
  const why = explainWhyRunShouldNotResume(rest, { plan, facts, refusal }, {
    ...healthy,
    ...diagnosis,
  } as Diagnosis)
  expect(why ?? 'resume').toContain(expected)
})
