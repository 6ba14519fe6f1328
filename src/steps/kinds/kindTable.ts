import type { ActionKind } from '../../plan/actionKinds.ts'
import type { Fact } from '../../plan/fact.ts'
import type { KindDoc } from '../../plan/kind.ts'
import type { ActionSpec } from '../../playbook/steps.ts'
import { type KeyPath, invalidValue } from '../errors.ts'
import { laterFact } from '../language/laterFact.ts'
import { playbookFact, secretPlaybookFact } from '../language/playbookFacts.ts'
import { conditionFact, computedFact } from '../language/runtimeCondition.ts'
import { assertKind } from './assert.ts'
import { commandKind } from './command.ts'
import { copyKind, fetchKind } from './copy.ts'
import { cronKind } from './cron.ts'
import { downloadKind } from './download.ts'
import { fileKind } from './file.ts'
import { firewallKind } from './firewall.ts'
import { gitKind } from './git.ts'
import { groupKind } from './group.ts'
import { balancerFact } from './haproxyDrain.ts'
import { httpKind } from './http.ts'
import { blockKind, lineKind } from './line.ts'
import { pendingHandlersFact, leftoverHandlersFact, pendingMarkersFact } from './markerFacts.ts'
import { mountKind } from './mount.ts'
import { packageKind } from './package.ts'
import { packageSourceKind } from './packageSource.ts'
import { fileFact, pathFact, sameContentFact, existsFact } from './paths.ts'
import { manualKind } from './manual.ts'
import { pauseKind } from './pause.ts'
import { permissionsKind } from './permissions.ts'
import { planRemarkFacts } from './planRemarks.ts'
import { rebootKind } from './reboot.ts'
import { replaceKind } from './replace.ts'
import { serviceKind } from './service.ts'
import { showKind } from './show.ts'
import type { StepKind, StepDraft, HostContext } from './stepKind.ts'
import { sysctlKind } from './sysctl.ts'
import { systemKind } from './system.ts'
import { templateKind } from './template.ts'
import { undoableFact } from './undoRecord.ts'
import { userKind } from './user.ts'
import { waitForKind } from './waitFor.ts'
import { withUnitReload } from './unitFiles.ts'
import { listStartTimeFormats } from '../../plan/startTime.ts'
import { itemsFact } from '../language/runtimeLoop.ts'

export const STEP_KINDS: { readonly [Kind in ActionKind]: StepKind<Extract<ActionSpec, { kind: Kind }>> } = {
  command: commandKind,
  file: fileKind,
  template: templateKind,
  line: lineKind,
  block: blockKind,
  replace: replaceKind,
  permissions: permissionsKind,
  firewall: firewallKind,
  download: downloadKind,
  copy: copyKind,
  fetch: fetchKind,
  system: systemKind,
  cron: cronKind,
  git: gitKind,
  packageSource: packageSourceKind,
  package: packageKind,
  service: serviceKind,
  user: userKind,
  group: groupKind,
  mount: mountKind,
  sysctl: sysctlKind,
  reboot: rebootKind,
  http: httpKind,
  waitFor: waitForKind,
  pause: pauseKind,
  manual: manualKind,
  assert: assertKind,
  show: showKind,
}

export function draftStep(spec: ActionSpec, context: HostContext, keyPath: KeyPath): StepDraft {
  const kind: StepKind<ActionSpec> = STEP_KINDS[spec.kind]
  const draft = kind.draft(spec, context, keyPath)
  const touches = kind.touches(draft)
  if (deletesData(spec)) requireStartTimeToTheSecond(draft, keyPath)
  // Append `daemon-reload` to a step that writes a unit file. Skip command steps, because we cannot be sure what they write.
  const complete = spec.kind === 'command' ? draft : withUnitReload(draft)
  return touches === undefined ? complete : { ...complete, touches }
}

/**
 * Requires a timestamp in a deleted path to include seconds.
 * Planning cannot check whether such a path exists, so the path must differ from the paths of earlier runs.
 */
function requireStartTimeToTheSecond({ goal }: StepDraft, keyPath: KeyPath): void {
  if (listStartTimeFormats(JSON.stringify(goal)).every(format => format.includes('ss'))) return
  const message =
    'the plan cannot tell whether this step deletes something, because an earlier run may have put the same timestamp in the path'
  throw invalidValue(keyPath, message, "add %S to the format, or delete with a 'command'")
}

export function deletesData(spec: ActionSpec): boolean {
  const kind: StepKind<ActionSpec> = STEP_KINDS[spec.kind]
  return kind.deletesData?.(spec) ?? false
}

/** All host queries that playbook steps use, apart from the general ones about the operating system. */
export const playbookStepFacts: readonly Fact[] = [
  ...[
    existsFact,
    pathFact,
    fileFact,
    sameContentFact,
    pendingMarkersFact,
    pendingHandlersFact,
    leftoverHandlersFact,
    balancerFact,
  ],
  ...[playbookFact, secretPlaybookFact, laterFact, conditionFact, computedFact, itemsFact, undoableFact],
  ...planRemarkFacts,
  ...Object.values(STEP_KINDS).flatMap(kind => kind.facts ?? []),
]

export const playbookStepKindDocs: readonly KindDoc[] = [
  ...Object.entries(STEP_KINDS).map(([name, { title, does, care }]): KindDoc => {
    const when = 'The playbook has a step of this kind under `steps:`.'
    return { kind: `step.${name as ActionKind}`, title, when, does, care }
  }),
  {
    kind: 'steps.barrier',
    title: 'Wait until a group of steps has finished on all hosts',
    when: 'A custom step runs on many hosts, and many steps come before or after it.',
    does: 'Waits until a group of earlier steps has finished, so that later steps need one dependency instead of many. This step runs no command, so plans count it as already done.',
    care: 'No host is contacted.',
  },
  {
    kind: 'steps.drain',
    title: 'Take a host out of a load balancer, or put it back',
    when: 'A group has `drain`, and one of its steps runs on the host.',
    does: "Takes a host out of the load balancer while a group of steps changes it, and puts it back afterwards. With HAProxy, the host is drained first, and must pass the health check afterwards. For any other load balancer, runbook runs the playbook's `out` command.",
    care: 'A host whose steps failed stays out of the load balancer until `resume` finishes them. A host that was out before the run stays out.',
  },
  {
    kind: 'steps.services',
    title: "Wait for the swarm's services after a node was down",
    when: 'A step reboots a swarm node, or may restart its engine.',
    does: "Waits until the node is back, its routing mesh listens, and every service has all its tasks. If the swarm has given up on a task of the playbook's stacks, the step starts that task. Finally, it removes the temporary placement constraints that runbook added for the downtime.",
    care: 'Restarts no task. If the run is interrupted, its placement constraints stay until the next `resume` or `apply`, and `status` lists them.',
  },
  {
    kind: 'steps.revoke',
    title: 'Remove SSH keys and groups that the playbook no longer lists',
    when: 'A `user` step of this playbook once added an SSH key or a group that no step lists any more.',
    does: 'Removes an SSH key or a group membership that this playbook once gave to a user. Each host records these additions in `/var/lib/runbook/added`.',
    care: 'A key or group is kept if the user had it before, if another playbook lists it, or if runbook needs it to log in (RB1601). Open sessions keep their access. Playbooks are told apart by their `name`. Nothing is removed in a run with `--only`, from a host that the playbook no longer uses, or once the playbook has no `steps` at all. Nor is anything removed from a host where a `user` step is skipped by a `when` that reads `facts`.',
  },
  {
    kind: 'steps.forget',
    title: 'Transfer or discard a pending `onChange` action',
    when: 'A step with `onChange` was renamed or deleted while it was still pending.',
    does: 'An `onChange` step, such as a restart, is still due from an earlier run, but has since been renamed or deleted. runbook marks its replacement as due instead: the step that now has the same trigger.',
    care: 'If no such step exists, accept RB0918 to discard the action. A discarded action is not run. Restart the service yourself if it must pick up the change.',
  },
]
