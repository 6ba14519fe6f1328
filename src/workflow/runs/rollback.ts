import { dirname, resolve } from 'node:path'
import { products } from '../../catalog/index.ts'
import { digest } from '../../plan/canonical.ts'
import { preview } from '../../plan/preview.ts'
import { quote } from '../../plan/quote.ts'
import { asked } from '../../plan/refs.ts'
import type { Step } from '../../plan/step.ts'
import { observe } from '../../run/observe.ts'
import { wayBack } from '../../run/undo.ts'
import { openSessions } from '../../run/world.ts'
import { planText } from '../../views/text.ts'
import { connectWorld, factsOf } from '../reach/connect.ts'
import { requireReachable } from '../reach/readHosts.ts'
import { fetchSecrets, secretsIn } from '../reach/secrets.ts'
import { requireWord } from '../terminal/consent.ts'
import { exits, Quit } from '../terminal/exit.ts'
import { rememberValues } from '../terminal/givenValues.ts'
import type { Io } from '../terminal/io.ts'
import type { OnFailure, OutputKind } from '../terminal/options.ts'
import { packageVersion } from '../terminal/package.ts'
import { releaseRun } from './lock.ts'
import { requireEnded, requireNewestCopy, requireNotReplaced, requireSameVersion } from './mayResume.ts'
import { isUnsettled, runOf } from './openCommands.ts'
import { keptRun, newRun, pastOf, typedRun } from './runFolder.ts'
import { runLocked, scopeOf } from './runLocked.ts'

/**
 * After a run that failed, whose hosts are still closed to others for a known reason: undoes what it changed, back to the point of no return. A run in doubt is never undone
 * by itself, as what it began may still be at work.
 * @returns 16 when something was undone to the end; the run's own code where nothing undoes what it did, or nothing was changed; the
 *   code of the way back where that did not get through
 */
export async function afterFailure(
  code: number,
  onFailure: OnFailure | undefined,
  run: string,
  args: Omit<RollbackArgs, 'run' | 'yes'>,
  io: Io,
): Promise<number> {
  if (onFailure !== 'rollback' || code !== exits.failed) return code
  if (isUnsettled(keptRun(args.runsDir, run))) {
    io.err(
      `--on-failure rollback: nothing was undone, since not all that ${run} began is known to have ended\n`,
    )
    return code
  }
  io.err(`--on-failure rollback: undoing what ${run} changed\n`)
  try {
    const back = await undoRun({ ...args, run, yes: true }, io)
    if (back.undone === 0) {
      await releaseRun(keptRun(args.runsDir, run), 'failed', io)
      return code
    }
    return back.code === exits.ok ? exits.rolledBack : back.code
  } catch (error) {
    if (!(error instanceof Quit) || error.exit !== 'refused') throw error
    await releaseRun(keptRun(args.runsDir, run), 'failed', io)
    io.err(`${error.message}; it was left as it is\nnext: ${error.help ?? ''}\n`)
    return code
  }
}

/** Says why a rollback ends at this step. Only a step that the plan showed as irreversible is called a point of no return. */
function describeStop({ id, title, risk }: Step): string {
  return risk === 'irreversible'
    ? `point of no return: nothing undoes "${title}" (${id}), nor what came before it\n`
    : `rollback stops at "${title}" (${id}): the step has no undo, so it stays in place with the steps before it\n`
}

export interface RollbackArgs {
  readonly run?: string
  readonly yes: boolean
  readonly output: OutputKind
  readonly parallel: number
  readonly runsDir: string
  readonly lockTimeout?: string
  readonly despiteFreeze?: string
}

/**
 * The same, with how many steps were to be undone.
 * @throws Quit 'refused' when what the run did last has no way back
 */
export async function undoRun(
  args: RollbackArgs,
  io: Io,
): Promise<{ readonly code: number; readonly undone: number }> {
  const runsDir = resolve(io.cwd, args.runsDir)
  const kept = keptRun(runsDir, args.run)
  const { at: old, plan: done, origin, past } = kept
  rememberValues(origin.playbook, origin.named, origin.set)
  requireNotReplaced(kept)
  requireSameVersion(kept, packageVersion())
  const run = runOf(kept)
  const { plan, noReturn } = wayBack(done, run, past.events)
  if (noReturn !== undefined) io.err(describeStop(noReturn))
  if (plan.steps.length === 0) {
    if (noReturn !== undefined)
      throw new Quit(
        'refused',
        `run ${old.id} can only go forward`,
        run.outcome === 'done'
          ? 'it is done: write into the playbook how it shall be, and apply that'
          : `runbook resume ${typedRun(old, io.cwd)}`,
      )
    const say = args.output === 'json' ? io.err : io.out
    say(`${old.id} changed nothing\n`)
    return { code: exits.ok, undone: 0 }
  }
  if (!args.yes && !io.interactive)
    throw new Quit('usage', 'nobody is there to say yes', `runbook rollback ${typedRun(old, io.cwd)} --yes`)
  const folder = dirname(origin.playbook)
  const facts = factsOf(products)
  const refs = asked(plan).filter(ref => plan.without?.hosts.includes(ref.host) !== true)
  const probes = refs.map(ref => facts.get(ref.fact)?.probe(ref.args))
  const secret = await fetchSecrets(secretsIn([plan.hosts, plan.steps, probes]), { env: io.env, folder })
  const { hosts } = plan
  const without = plan.without?.hosts ?? []
  const world = connectWorld({ hosts, without, ssh: origin.ssh, folder, products, secret, may: 'change', io })
  const sessions = openSessions(plan.hosts, world.connect)
  try {
    await requireNewestCopy(kept, sessions)
    await requireEnded(kept, sessions)
    const seen = await observe(refs, world, sessions)
    requireReachable(seen)
    const outlooks = preview(plan, seen.facts)
    const report = {
      plan,
      digest: digest(plan),
      facts: seen.facts,
      level: 'live' as const,
      outlooks,
      findings: [],
    }
    const show = args.output === 'json' ? io.err : io.out
    show(planText(report, args.output === 'json' ? io.errPaint : io.outPaint))
    if (!args.yes) await requireWord(plan.name, `\nType ${plan.name} to undo this: `, report, io)
    const at = newRun(runsDir, plan, { ...origin, winds: [old.id] }, world.clock.now())
    const code = await runLocked({
      plan,
      at,
      observed: { facts: seen.facts, refs },
      world,
      sessions,
      output: args.output,
      parallel: args.parallel,
      next: {
        done: `runbook status ${quote(origin.named)}`,
        resume: `runbook resume ${typedRun(at, io.cwd)}`,
      },
      io,
      // All that the run held, also where nothing is to be undone.
      scope: scopeOf(done),
      continues: [old.id],
      lockTimeout: args.lockTimeout,
      despiteFreeze: args.despiteFreeze,
      requireStillFits() {
        if (pastOf(old).last === past.last) return
        throw new Quit(
          'stale',
          `run ${old.id} went on before its hosts were ours`,
          `nothing was undone; runbook rollback ${old.id} shows what there is to undo now`,
        )
      },
    })
    return { code, undone: plan.steps.length }
  } finally {
    await sessions.closeAll()
  }
}
