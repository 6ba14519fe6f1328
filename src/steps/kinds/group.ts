import { exit } from '../../os/exit.ts'
import { scriptOp, parseScriptCall, type InstantSimulator } from '../../os/scriptCall.ts'
import { requireStringArg } from '../../os/text.ts'
import type { Fact } from '../../plan/fact.ts'
import type { GroupSpec } from '../../playbook/steps.ts'
import { invalidValue, type KeyPath } from '../errors.ts'
import { readAccountName } from './paths.ts'
import { getMutableSimulatedHostState, readSimulatedHostState } from './simulatedState.ts'
import { groupShellCheck } from './shellChecks.ts'
import {
  listCheckedValues,
  QUICK_STEP_TIMING,
  type StepKind,
  type StepDraft,
  type HostContext,
} from './stepKind.ts'
import { buildRollbackFromUndoRecord, nameUndoRecordOfStep, UNDO_RECORD_FUNCTIONS } from './undoRecord.ts'

/** Shell script that creates a Unix group or changes its gid. A newly created group is recorded, so a rollback can delete it. */
const SET_GROUP_SCRIPT = `name=$1 gid=$2 record=$3
shift 3
${UNDO_RECORD_FUNCTIONS}
if ! getent group "$name" >/dev/null; then
  groupadd "$@" "$name" || exit
  [ -z "$record" ] || { begin_note "$record" && end_note; }
elif [ -n "$gid" ]; then groupmod --gid "$gid" "$name"
fi`
const REMOVE_GROUP_SCRIPT = '! getent group "$1" >/dev/null || groupdel "$1" || exit'

/** The id of a group, or null if it does not exist. `getent` also queries directory services such as LDAP. */
export const groupFact: Fact<{ readonly gid: number }> = {
  name: 'step.group',
  about: 'A group on the host, args {name}: null, or {gid}.',
  scope: 'host',
  probe: args => ({ argv: ['getent', 'group', requireStringArg(args, 'name')] }),
  shellCheck: groupShellCheck,
  parse({ code, stdout }) {
    // Exit code 2 means that the group was not found [man getent].
    if (code === 2) return null
    const [, gid] = /^[^:\n]+:[^:\n]*:(\d+):/.exec(stdout) ?? []
    return code === 0 && gid !== undefined ? { gid: Number(gid) } : undefined
  },
}

function draftGroupStep(spec: GroupSpec, context: HostContext, keyPath: KeyPath): StepDraft {
  const { host, read } = context
  const name = readAccountName(read, spec.name, [...keyPath, 'name'])
  const check = { fact: groupFact.name, host, args: { name } }
  if (spec.state === 'absent') {
    if (name === 'root') throw invalidValue([...keyPath, 'name'], "'root' is protected and cannot be removed")
    const remove = { exec: { argv: ['groupdel', name] }, timeoutSeconds: 30 }
    return { goal: [{ ...check, is: null }], run: [remove], ...QUICK_STEP_TIMING }
  }
  const gid = spec.gid === undefined ? undefined : read.number(spec.gid, [...keyPath, 'gid'])
  const options = [...(spec.system ? ['--system'] : []), ...(gid === undefined ? [] : ['--gid', String(gid)])]
  // Offer no rollback if a gid is given, because the step may then change the id of an existing group.
  const undoRecord = gid === undefined ? nameUndoRecordOfStep(context, `group ${name}`, null) : ''
  const words = [name, gid === undefined ? '' : String(gid), undoRecord, ...options]
  return {
    goal: [{ ...check, is: { ...(gid !== undefined && { gid }) } }],
    run: [scriptOp(SET_GROUP_SCRIPT, 'runbook-step-group', words, 30)],
    ...QUICK_STEP_TIMING,
    ...(undoRecord !== '' && {
      undo: buildRollbackFromUndoRecord(host, undoRecord, REMOVE_GROUP_SCRIPT, [name]),
    }),
  }
}

/** Simulates groups. Every simulated user also has a group of the same name. */
const simulateGroups: InstantSimulator = (line, host, simulation) => {
  const { groups = {}, users } = readSimulatedHostState(simulation, host)
  const script = parseScriptCall(line)
  const [program, ...words] = line.argv
  if (program === 'getent' && words[0] === 'group') {
    const name = words[1] ?? ''
    const gid = groups[name] ?? users[name]?.uid
    return gid === undefined ? exit(2) : exit(0, `${name}:x:${gid}:\n`)
  }
  if (program === 'groupdel') {
    const name = words.at(-1) ?? ''
    if (groups[name] === undefined) return exit(6, '', `groupdel: group '${name}' does not exist\n`)
    Reflect.deleteProperty(getMutableSimulatedHostState(simulation, host).groups ?? {}, name)
    return exit(0)
  }
  if (script?.name !== 'runbook-step-group') return undefined
  const [name = '', gid = '', undoRecord = ''] = script.args
  const simulated = getMutableSimulatedHostState(simulation, host)
  if (undoRecord !== '' && (groups[name] ?? users[name]) === undefined)
    simulated.undo = { ...simulated.undo, [undoRecord]: { createdGroup: name } }
  const nextGid = 1000 + Object.keys(groups).length
  simulated.groups = { ...groups, [name]: gid === '' ? (groups[name] ?? nextGid) : Number(gid) }
  return exit(0)
}

export const groupKind: StepKind<GroupSpec> = {
  title: 'Create or remove a Unix group',
  does: 'Creates, changes or removes a Unix group with groupadd, groupmod and groupdel. To add members, list the group under `groups` in a `user` step.',
  care: "When a group's gid changes, existing files keep the old gid. A user's primary group cannot be removed.",
  facts: [groupFact],
  draft: draftGroupStep,
  touches: draft => ({ names: listCheckedValues(draft, 'name'), paths: ['/etc/group', '/etc/gshadow'] }),
  deletesData: spec => spec.state === 'absent',
  simulate: simulateGroups,
}
