import type { Change, Check, Step, StepId } from '../../../plan/step.ts'
import type { ReplicaSpec } from '../../../playbook/topology.ts'
import { putBack, takeOut } from '../../loadBalancer/bracket.ts'
import { FATAL_LINE } from '../../docker/api.ts'
import { isBackInService } from '../../docker/inService.ts'
import { joinCommand, removeCommand, RUN_LIMIT_SECONDS } from '../commands.ts'
import { login } from '../facts.ts'
import { askMark, askMember, askReplica, clusterIsWhole, isNotUnwell, replicaIsUp } from '../questions.ts'
import { anewScript, leaveScript, wipeScript } from '../scripts.ts'
import { type Making, replicaGoal } from './converge.ts'
import { haveImage, isReadyNode, lane, readyForBootstrapper, section } from './ready.ts'

/**
 * One more replica. Before: every member healthy, else the join is refused; the id is none the
 * database knows, so nothing of a member is ever cleared away. After: the new member as it sees itself, and the whole as
 * both it and the donor see it.
 */
export function join(
  making: Making,
  replica: ReplicaSpec,
  needs: readonly StepId[],
  /** A member of this id, or on this host, has just been taken out: the goal says that it is back, also in the balancer. */
  again = false,
  /** What its host carries of this id belongs to a registry that is no more: it goes as soon as the one that is has said that it does not know it. */
  leftovers = false,
): Step {
  const { donor, run, ucp } = making
  const known: readonly Check[] = again
    ? [
        {
          ...askMember(making, donor, replica.id),
          is: { ok: true, fresh: true, present: true, copies: true },
        },
        ...isBackInService(making.topology, making.facts, replica.host, ['dtr']),
      ]
    : []
  const takeBack = removeCommand(run, donor, replica.id)
  const begun = { fact: askMark(replica), pick: 'left' } as const
  const unknown = {
    ...takeBack,
    argv: [
      ...['sh', '-c', anewScript, 'runbook-dtr-anew', begun, String(donor.httpsPort), replica.id],
      ...takeBack.argv,
    ],
    stdin: login(ucp.adminUsername, ucp.adminPassword),
  }
  return {
    id: `dtr.join@${replica.host}`,
    kind: 'dtr.join',
    title: `Join replica ${replica.id} on ${replica.host}`,
    section,
    host: replica.host,
    needs,
    // Members that go when all is joined: one that has died meanwhile goes first, which is another plan.
    requires: [
      ...readyForBootstrapper(making),
      isReadyNode(making, replica),
      ...making.intent.leavers.map(one => isNotUnwell(making, donor, one.id)),
    ],
    during: [],
    run: [
      { await: [answers(making, donor)], withinSeconds: 600 },
      haveImage(making),
      // What an earlier attempt left would never get well, and nobody joins while a member is not.
      { exec: unknown, on: donor.host, timeoutSeconds: RUN_LIMIT_SECONDS, failsOn: FATAL_LINE },
      { await: [clusterIsWhole(making, donor)], withinSeconds: 600 },
      ...(leftovers
        ? [
            {
              exec: { argv: ['sh', '-c', wipeScript, 'runbook-dtr-wipe', replica.id] },
              timeoutSeconds: 300,
            },
          ]
        : []),
      { exec: joinCommand(run, replica, donor), timeoutSeconds: RUN_LIMIT_SECONDS, failsOn: FATAL_LINE },
      {
        await: [
          ...replicaIsUp(making, replica),
          clusterIsWhole(making, replica),
          clusterIsWhole(making, donor),
        ],
        withinSeconds: 600,
      },
      // Its removal took the host out of the balancer; clients come back as soon as the new member is well.
      ...(again ? putBack(making.topology, making.facts, replica.host) : []),
    ],
    goal: [...replicaGoal(making, replica), ...known],
    withinSeconds: 300,
    risk: 'none',
    // As for install; and a job the host still has under its name is attached to, not run again.
    inDoubt: 'repeat',
    lane,
    takes: { p50Seconds: 150, p90Seconds: 300 },
    undo: leaves(making, replica),
  }
}

/** The donor is well itself and sees the others, whatever they are. */
function answers(making: Making, donor: ReplicaSpec): Check {
  return { ...askMember(making, donor, donor.id), is: { ok: true, fresh: true, present: true } }
}

/**
 * Out again, by the same rule as any member: through the donor, never through itself, when every member is well.
 * A join that broke off before the database knew it has only its parts to be cleared, and one that cannot say waits for a person.
 */
function leaves(making: Making, replica: ReplicaSpec): Change {
  const { donor, run, ucp, topology, facts } = making
  const gone: Check = { ...askMember(making, donor, replica.id), is: null }
  const remove = removeCommand(run, donor, replica.id)
  return {
    goal: [gone, { ...askReplica(replica), is: null }],
    run: [
      {
        await: [answers(making, donor)],
        withinSeconds: 120,
      },
      ...takeOut(topology, facts, replica.host),
      { ...haveImage(making), on: donor.host },
      {
        exec: {
          ...remove,
          argv: [
            ...['sh', '-c', leaveScript, 'runbook-dtr-leave', String(donor.httpsPort), replica.id],
            ...remove.argv,
          ],
          stdin: login(ucp.adminUsername, ucp.adminPassword),
        },
        on: donor.host,
        timeoutSeconds: RUN_LIMIT_SECONDS,
        failsOn: FATAL_LINE,
      },
      { await: [gone], withinSeconds: 300 },
      {
        exec: { argv: ['sh', '-c', wipeScript, 'runbook-dtr-wipe', replica.id] },
        timeoutSeconds: 300,
      },
    ],
    withinSeconds: 120,
  }
}
