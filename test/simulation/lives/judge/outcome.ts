import { exits } from '../../../../src/adapters/terminal/exit.ts'
import { findRunningBalancer } from '../../../../src/simulated/state/balancer.ts'
import { listOutages } from '../damage.ts'
import type { Site } from '../site.ts'
import { describeEnding, findCommand } from '../story.ts'
import type { Screen } from '../terminal.ts'
import { loadReleaseOnFormerHosts } from './byHand.ts'
import { forgetDiscardedWrites, hasTwoSwarms, listUnreadableWrites, noteBackups } from './copies.ts'
import {
  findWorkingSwarm,
  listCompleteBackups,
  noteFailedReads,
  noteUnlockKey,
  readBackupReaders,
} from './data.ts'
import { listDifferences, listLeftovers } from './declared.ts'
import { listWorkingMembers } from './healthyMembers.ts'
import { listDroppedReplicas } from './members.ts'
import { listUndoneWork } from './promises.ts'
import { isRefusalPermitted } from './refusals.ts'
import { noteOrderedRestores } from './rows.ts'
import { afterCommandLine, afterStage } from './rules.ts'
import type { Witness } from './witness.ts'
import { getSwarms } from '../../../../src/simulated/state/docker.ts'

/** What the terminal knows of a command line besides its screen. */
interface Circumstances {
  /** The command whose `next:` named the command. */
  readonly advisedBy: string | undefined
  /** True if a second operator's `apply` has changed hosts after the command before, and so has outdated its advice. */
  readonly wasAdviserOvertaken: boolean
  /** True if a second operator's `apply` has changed hosts after this command. It installs again what a reset has removed. */
  readonly wasOvertaken: boolean
  readonly wasInterleaved: boolean
}

const listLeases = ({ simulation }: Site) =>
  Object.values(simulation.hosts).flatMap(({ custody }) => custody?.leases.at(-1) ?? [])

/** Lists the leases that have not ended, as one text. */
const listLocks = (site: Site): string =>
  listLeases(site)
    .flatMap(({ ended, nonce }) => (ended === undefined ? nonce : []))
    .join()

/** Counts the hosts that a stopped run still locks, although its lease has ended. */
const countLeftLocks = (site: Site): number =>
  listLeases(site).filter(({ ended }) => /"how":"left"|"before":/.test(ended ?? '')).length

/** The simulated name of the cluster still leads to a balancer that has left the playbook, so no client misses the others. */
function isFaultHiddenByFormerBalancer({ simulation, playbook }: Site, command: string): boolean {
  const former = Object.keys(simulation.hosts).filter(host => !playbook.loadBalancer?.hosts.includes(host))
  return command.includes('lb-loss.yml') && former.some(host => findRunningBalancer(simulation, host))
}

/** A shipped drill rightly ends, before any fault, in a cluster that lacks its replica or the two managers that it needs. */
function isDrillRuledOut({ playbook }: Site, command: string, { steps, text, effects }: Screen): boolean {
  if (command.includes('dtr-replica-loss.yml') && !playbook.dtr?.replicas.some(({ host }) => host === 'd3'))
    return effects === 0 && text.includes('RB0953')
  const needsTwoManagers = /(ucp-manager|dtr-replica)-loss\.yml/.test(command)
  return (
    needsTwoManagers && playbook.ucp?.managers.length === 1 && !steps.some(step => step.startsWith('fault.'))
  )
}

/** Notes the state before a stage of a repair. Returns the function that judges how the stage has ended. */
export function watchStage(site: Site, witness: Witness, stage: string): (hadMishap: boolean) => void {
  const [before, swarm] = [listWorkingMembers(site), findWorkingSwarm(site)]
  // Managers that were given up seem to be the swarm until the real one starts, which stops none of them.
  const wasGivenUp = Object.entries(getSwarms(site.simulation)).some(
    ([id, one]) => one === swarm && id.endsWith('-as-it-was'),
  )
  return hadMishap => {
    const after = [...listWorkingMembers(site), ...(wasGivenUp ? listWorkingMembers(site, swarm) : [])]
    const stopped = hadMishap ? [] : before.filter(member => !after.includes(member))
    witness.judge(afterStage, { stage: findCommand(`runbook ${stage}`) || stage, stopped })
  }
}

/** Notes the state before a command line. Returns the function that judges how the command has ended. */
export function watchCommandLine(
  site: Site,
  witness: Witness,
  command: string,
): (screen: Screen, circumstances: Circumstances) => void {
  const verb = findCommand(command)
  const [wasDamaged, locks, leftLocks] = [witness.isDamaged, listLocks(site), countLeftLocks(site)]
  const [unreadableWrites, droppedReplicas] = [listUnreadableWrites(site), listDroppedReplicas(site)]
  const backupReaders = readBackupReaders()
  const before = {
    newestSet: listCompleteBackups().at(-1)?.set,
    isUntouched: !wasDamaged && site.playbook === site.wellPlaybook,
    hasShopAnswered: witness.traffic.knowsShop,
  }
  // The other commands are about the cluster as it runs, which an edit that awaits its `apply` does not describe.
  const isRoutine =
    ['apply', 'backup create'].includes(verb) ||
    (before.isUntouched &&
      /^(collect|drill|reset)/.test(verb) &&
      !isFaultHiddenByFormerBalancer(site, command))
  noteOrderedRestores(site, command, false)
  // A person may have changed the hosts or the playbook since the last command line.
  witness.traffic.requestAfter(undefined)
  witness.traffic.endInterruptions()
  return (screen, { advisedBy, wasAdviserOvertaken, wasOvertaken, wasInterleaved }) => {
    forgetDiscardedWrites(site, unreadableWrites)
    noteBackups(site)
    if (screen.code !== exits.ok) noteFailedReads(site, backupReaders)
    noteUnlockKey(site)
    loadReleaseOnFormerHosts(site)
    const { code, errors, effects, hadMishap } = screen
    const hasOutage = listOutages(site).length > 0
    const isUndoneByOther = verb === 'reset' && wasOvertaken
    const isUsefulDryRun =
      command.includes('--dry-run') &&
      code === exits.ok &&
      (wasDamaged || listDifferences(site).length + listLeftovers(site).length > 0)
    const isOwnWork = effects > 0 && !hadMishap
    const isStackTakenBack =
      screen.steps.some(step => step.startsWith('undo:stack.deploy@')) &&
      !findWorkingSwarm(site)?.stacks?.['shop']?.services['shop_web']
    const interruptions = witness.traffic
      .endInterruptions()
      .filter(request => request !== 'lookup' && !(request === 'visit' && isStackTakenBack))
    const isTakenBack = verb === 'rollback' && code === exits.ok
    witness.judge(afterCommandLine, {
      ...{ verb, code, hasOutage, ending: describeEnding(screen), wasInterleaved },
      undoneWork:
        code === exits.ok && !hasOutage && !isUndoneByOther ? listUndoneWork(site, screen, before) : [],
      leftRefused: isOwnWork && !isTakenBack ? interruptions : [],
      leavesDroppedReplica: isOwnWork && listDroppedReplicas(site).some(id => !droppedReplicas.includes(id)),
      isRoutine: isRoutine && !wasDamaged && !hadMishap && !isDrillRuledOut(site, command, screen),
      isRefusalPermitted: errors.length > 0 && errors.every(error => isRefusalPermitted(site, error)),
      advisedBy: hadMishap || wasAdviserOvertaken ? undefined : advisedBy,
      hasDoneWork:
        effects > 0 || isUsefulDryRun || listLocks(site) !== locks || countLeftLocks(site) < leftLocks,
      isLockedOut: code === exits.locked && (locks !== '' || leftLocks > 0),
      asksPerson:
        (code === exits.inDoubt && witness.hadMishap) || (errors.includes('RB0540') && hasTwoSwarms(site)),
      retiresMember: 'absent' in site.playbook,
      longestWaitSeconds: hadMishap ? 0 : screen.longestWaitSeconds,
      waitBeforeFailureSeconds: hadMishap ? 0 : screen.waitBeforeFailureSeconds,
    })
    if (effects > 0 && (code !== exits.ok || ['reset', 'rollback'].includes(verb))) witness.isDamaged = true
  }
}
