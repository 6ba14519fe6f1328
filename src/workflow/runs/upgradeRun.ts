/**
 * Converts the plan of a run that was stored by an older version of runbook to the current format.
 * Each operation must keep its index within its step, because the journal and the jobs on the hosts refer to operations by index.
 */
import { isDeepStrictEqual } from 'node:util'
import { installByFamilyOp } from '../../os/packages.ts'
import { withDigestOf } from '../../plan/canonical.ts'
import { mapChecks } from '../../plan/refs.ts'
import type { Check, Command, Op, Plan, Step } from '../../plan/step.ts'
import { findResticScript } from '../../products/restic/commands.ts'
import { listRemovedIds } from '../../products/stepEffects.ts'
import { createServiceOpsUpgrader } from './upgradeServiceOps.ts'

/** The upgraded plan keeps the digest of the stored plan, because the journal and the host locks refer to that digest. */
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

/**
 * Replaces a stored restic script with the current script.
 * In runbook 0.5.0, the scripts kept half-written image layers after a resume.
 */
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
 * Up to runbook 0.7.0, plans removed each dead DTR replica in a separate step. But DTR refuses to remove a replica while another
 * replica is dead. So this makes the first step remove all dead replicas at once, and the later steps find nothing to do.
 */
function withLaterDeadReplicas(command: Command, deadIds: readonly string[]): Command {
  const { argv } = command
  const isPlainRemoval = argv[0] === 'docker' && argv.at(-2) === '--replica-ids'
  const position = isPlainRemoval ? deadIds.findIndex(id => id === argv.at(-1)) : -1
  return position < 0 ? command : { ...command, argv: argv.with(-1, deadIds.slice(position).join(',')) }
}

/**
 * Old plans pass the install script one list: the Debian package names, then equally many Red Hat names.
 * This converts it to the current form, which has separate lists for Debian, Red Hat and SUSE.
 */
function withPackagesByFamily(op: Op): Op {
  if (!('exec' in op) || op.exec.argv[3] !== 'runbook-install') return op
  const names = op.exec.argv.slice(4) as readonly string[]
  if (names.length % 2 === 1) return op
  const [debian, redHat] = [names.slice(0, names.length / 2), names.slice(names.length / 2)]
  return installByFamilyOp({ debian, redHat, suse: redHat }, op.timeoutSeconds)
}

/**
 * Plans of runbook 0.2.0 assumed that an NFS export was gone if it had none of runbook's marker files, although it might still
 * hold images. This rewrites that check to look for images instead.
 */
function withImagesInPlaceOfMarkers(check: Check): Check {
  const asksForMarkers =
    check.fact === 'storage.earlier' && isDeepStrictEqual(check.is, { showsMarkers: false })
  return asksForMarkers ? { ...check, is: { hasImages: false } } : check
}
