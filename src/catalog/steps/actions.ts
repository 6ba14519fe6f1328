import type { ActionKind } from '../../plan/actionKinds.ts'
import type { Fact } from '../../plan/fact.ts'
import type { KindPage } from '../../plan/kind.ts'
import type { ActionSpec } from '../../playbook/steps.ts'
import type { Model } from '../../twin/estate.ts'
import type { Action, Deed, Site } from './action.ts'
import { answerFact, secretAnswerFact } from './askedFacts.ts'
import { answerBalancer, balancerFact } from './balancer.ts'
import { command } from './command.ts'
import { conditionFact } from './condition.ts'
import { answerCommands } from './commands.ts'
import { cron } from './cron.ts'
import { download } from './download.ts'
import { file } from './file.ts'
import { git } from './git.ts'
import { group } from './group.ts'
import { laterFact } from './laterFact.ts'
import { line } from './line.ts'
import type { Mistake } from './mistake.ts'
import { mount } from './mount.ts'
import { answerNetwork } from './network.ts'
import { answerOwed, notesFact, oldNotesFact, owedFact } from './owed.ts'
import { packages } from './package.ts'
import { packageSource } from './packageSource.ts'
import { answerPaths, fileFact, pathFact, sameFact, thereFact } from './paths.ts'
import { pause } from './pause.ts'
import { reboot } from './reboot.ts'
import { answerRestart } from './restart.ts'
import { service } from './service.ts'
import { sysctl } from './sysctl.ts'
import { system } from './system.ts'
import { template } from './template.ts'
import { answerTested } from './tested.ts'
import { user } from './user.ts'
import { answerWrapped } from './wrappedModel.ts'
import { waitFor } from './waitFor.ts'

/** The implementation of every step kind, by its key in the playbook. */
const actions: { readonly [Kind in ActionKind]: Action<Extract<ActionSpec, { kind: Kind }>> } = {
  command,
  file,
  template,
  line,
  download,
  system,
  cron,
  git,
  packageSource,
  package: packages,
  service,
  user,
  group,
  mount,
  sysctl,
  reboot,
  waitFor,
  pause,
}

/** Builds the draft of a step for one host. @throws StepError, UndecidedError */
export function deedOf(spec: ActionSpec, context: Site, at: Mistake['path']): Deed {
  const kind: Action<ActionSpec> = actions[spec.kind]
  const draft = kind.draft(spec, context, at)
  const touches = kind.touches(draft)
  return touches === undefined ? draft : { ...draft, touches }
}

/** True if the action deletes data that nothing restores. */
export function deletesData(spec: ActionSpec): boolean {
  const kind: Action<ActionSpec> = actions[spec.kind]
  return kind.deletesData?.(spec) ?? false
}

/** All facts that playbook steps use, apart from those of the operating system. */
export const facts: readonly Fact[] = [
  ...[thereFact, pathFact, fileFact, sameFact, owedFact, notesFact, oldNotesFact, balancerFact],
  ...[answerFact, secretAnswerFact, laterFact, conditionFact],
  ...Object.values(actions).flatMap(kind => kind.facts ?? []),
]

export const kinds: readonly KindPage[] = [
  ...Object.entries(actions).map(([name, { title, does, care }]) => {
    const when = 'The playbook has such an entry under `steps:`.'
    return { kind: `step.${name}`, title, when, does, care }
  }),
  {
    kind: 'steps.barrier',
    title: 'Wait until a set of steps has finished on all hosts',
    when: 'One of your own steps runs on many hosts, and many steps come before or after it.',
    does: 'Runs no command. The step finishes when all its dependencies have, so that later steps can depend on this one step instead of on all of them. Plans count it as already done.',
    care: 'No host is contacted.',
  },
  {
    kind: 'steps.drain',
    title: 'Take a host out of a load balancer, or put it back',
    when: 'A group has `drain`, and one of its steps runs on the host.',
    does: 'Drains the host in HAProxy, or runs the `out` command of the playbook. After the last step of the group, the host is put back and must pass the health check of HAProxy.',
    care: 'A host that failed stays out until `resume` has done the rest, and so does one that somebody had taken out before.',
  },
  {
    kind: 'steps.forget',
    title: 'Discard the pending action of a renamed or deleted step',
    when: 'A step with `onChange` was renamed or deleted while it was still pending.',
    does: 'Removes the marker file on the host that records the pending action (RB0918).',
    care: 'The pending action is not run. Restart the service yourself if it must pick up the change.',
  },
]

const answers: readonly Model[] = [
  ...[answerOwed, answerRestart, answerBalancer, answerWrapped],
  ...[answerNetwork, answerPaths, answerTested],
  ...Object.values(actions).flatMap(({ simulate }) => simulate ?? []),
  // The fallback for user-written commands must come last.
  answerCommands,
]

export const model: Model = (line, host, estate, within) => {
  for (const simulate of answers) {
    const exit = simulate(line, host, estate, within)
    if (exit !== undefined) return exit
  }
  return undefined
}
