import { diagnoseColdStart } from '../../diagnosis/customServices.ts'
import { createFinding, type Finding } from '../../findings/finding.ts'
import { serviceFact } from '../../os/facts.ts'
import { NO_UNDO } from '../../os/steps.ts'
import { factQuery, type Facts, lookUpAnswer } from '../../plan/fact.ts'
import type { Step } from '../../plan/step.ts'
import { buildColdStartOps } from '../../products/customServices/clusterOps.ts'
import type { CustomService } from '../../products/customServices/declared.ts'
import { buildHealthyCheck, healthQuery } from '../../products/customServices/facts.ts'
import { listHasIdChecks } from '../../products/customServices/identity.ts'
import { buildServiceStep } from './steps.ts'

export function planColdStart(service: CustomService, facts: Facts): readonly Step[] {
  const { name, members, units } = service
  const [first] = members
  if (!first || diagnoseColdStart(service, facts) !== 'due') return []
  const { position = '', bootstrap = '' } = first.commands
  const step = buildServiceStep(service, first.host, {
    kind: 'service.bootstrap',
    title: `Start ${name} on all members, the one with the newest data first`,
    notes: [`each is stopped, and measured by: ${position}`, `the first is started by: ${bootstrap}`],
    run: buildColdStartOps(service),
    goal: members.flatMap(member => [
      buildHealthyCheck(service, member),
      ...listHasIdChecks(service, member),
    ]),
    afterwards: members.flatMap(({ host }) =>
      units.map(unit => ({ ...factQuery(serviceFact, host, { name: unit }), is: { active: true } })),
    ),
    takes: { p50Seconds: 20 * members.length, p90Seconds: 120 * members.length },
    undo: NO_UNDO,
  })
  return [step]
}

export function checkColdStart(service: CustomService, facts: Facts): readonly Finding[] {
  if (diagnoseColdStart(service, facts) !== 'awaitsAnswers') return []
  const silent = service.members.filter(one => lookUpAnswer(healthQuery(service, one), facts) === undefined)
  const hosts = silent.map(({ host }) => host).join(', ')
  const message = `${service.name} cannot be started without ${hosts}, where the newest data may be`
  const help = `bring ${hosts} back. If that cannot be done, edit the hosts of ${service.name}, and lose what was only there`
  return [createFinding('RB1431', service.path, message, help)]
}
