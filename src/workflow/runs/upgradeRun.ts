/**
 * Brings a run that an earlier version has stored into today's shape. Each op keeps its position, since the journal and the
 * jobs on the hosts refer to it by that.
 */
import { isDeepStrictEqual } from 'node:util'
import { installByFamilyOp } from '../../os/packages.ts'
import { withDigestOf } from '../../plan/canonical.ts'
import { mapChecks } from '../../plan/refs.ts'
import type { Check, Command, Op, Plan, Step } from '../../plan/step.ts'
import { findResticScript } from '../../products/restic/commands.ts'
import { listRemovedIds } from '../../products/stepEffects.ts'
import { createServiceOpsUpgrader } from './upgradeServiceOps.ts'

/** The result keeps the digest of the stored plan, because the journal and the hosts' locks identify the run by it. */
export function upgradePlan(stored: Plan): Plan {
  const deadReplicaIds = listDeadReplicaIds(stored.steps)
  const withCurrentServiceOps = createServiceOpsUpgrader(stored.steps)
  const upgradeOp = (op: Op): Op => {
    if ('capture' in op) return { ...op, capture: withCurrentResticScript(op.capture) }
    if (!('exec' in op)) return op
    return { ...op, exec: withLaterDeadReplicas(withCurrentResticScript(op.exec), deadReplicaIds) }
  }
  const steps = stored.steps.map(step => {
    const { run, undo, host } = step
    const upgradeOps = (ops: readonly Op[]) => withCurrentServiceOps(ops, host).map(upgradeOp)
    const upgraded = {
      ...step,
      run: upgradeOps(step.kind === 'loadBalancer.install' ? run.map(withPackagesByFamily) : run),
      ...(undo && { undo: { ...undo, run: upgradeOps(undo.run) } }),
    }
    return mapChecks(upgraded, withImagesInPlaceOfMarkers)
  })
  return withDigestOf(stored, { ...stored, steps })
}

/** The restic scripts of version 0.5.0 would keep half-written layers after a resume. */
function withCurrentResticScript(command: Command): Command {
  const [program, , , name] = command.argv
  const script = program === 'sh' ? findResticScript(name) : undefined
  return script === undefined ? command : { ...command, argv: command.argv.with(2, script) }
}

function listDeadReplicaIds(steps: readonly Step[]): readonly string[] {
  return steps
    .filter(({ kind, title }) => kind === 'dtr.remove' && /^Remove (failed|ghost|half|stopped) /.test(title))
    .flatMap(listRemovedIds)
}

/**
 * Plans up to version 0.7.0 have one step for each dead replica, and DTR refuses the first while another replica is dead.
 * Adds to such a call the ids of the plan's later steps, whose goals then hold.
 */
function withLaterDeadReplicas(command: Command, deadIds: readonly string[]): Command {
  const { argv } = command
  const isPlainRemoval = argv[0] === 'docker' && argv.at(-2) === '--replica-ids'
  const position = isPlainRemoval ? deadIds.findIndex(id => id === argv.at(-1)) : -1
  return position < 0 ? command : { ...command, argv: argv.with(-1, deadIds.slice(position).join(',')) }
}

/** Early plans list Debian's packages, followed by the same number for Red Hat. Current plans have three lists. */
function withPackagesByFamily(op: Op): Op {
  if (!('exec' in op) || op.exec.argv[3] !== 'runbook-install') return op
  const names = op.exec.argv.slice(4) as readonly string[]
  if (names.length % 2 === 1) return op
  const [debian, redHat] = [names.slice(0, names.length / 2), names.slice(names.length / 2)]
  return installByFamilyOp({ debian, redHat, suse: redHat }, op.timeoutSeconds)
}

/** Version 0.2.0 assumed that an NFS export without marker files was gone, although it might still have images. */
function withImagesInPlaceOfMarkers(check: Check): Check {
  const asksForMarkers =
    check.fact === 'storage.earlier' && isDeepStrictEqual(check.is, { showsMarkers: false })
  return asksForMarkers ? { ...check, is: { hasImages: false } } : check
}
