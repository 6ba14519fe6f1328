import { formatCopyProgress } from '../../run/copyOp.ts'
import type { CopyResult } from '../../run/images.ts'
import { sanitizeOutput } from '../../views/clean.ts'
import { formatComparison, formatCopyResult, formatTitledList } from '../../workflow/images/copyText.ts'
import { pluralize } from '../../views/layout.ts'
import { quote } from '../../plan/quote.ts'
import { type MigrationPlaybooks, mergeMigrationPlaybooks } from '../../workflow/migrationPlaybooks.ts'
import { type OpenMigration, openMigration } from '../../workflow/images/copyAll.ts'
import { switchClients } from '../../workflow/images/switchClients.ts'
import type { UnmigratedData } from '../../workflow/images/leftBehind.ts'
import { requireValidArgs, type RunArgs } from '../../workflow/planAndRun.ts'
import { loadValidPlaybook } from '../../workflow/reach/load.ts'
import { exits, Quit } from '../../workflow/terminal/exit.ts'
import type { Io } from '../../workflow/terminal/io.ts'
import { exitNow, handleInterrupts } from '../../workflow/terminal/signals.ts'

export interface MigrateArgs extends RunArgs {
  /** Playbook of the DTR cluster to migrate from. */
  readonly file: string
  /** Playbook of the open-source registry to migrate to. */
  readonly to?: string
  readonly cutover: boolean
  readonly back: boolean
  readonly except?: string
  readonly yes: boolean
  readonly json: boolean
}

/** Interval between progress lines when the output is not a terminal. */
const PROGRESS_INTERVAL_MS = 30_000
const REDRAW_MS = 200

/** Copies images from DTR to the open-source registry. With `--cutover` or `--back`, also switches the clients over. */
export async function migrate(args: MigrateArgs, io: Io): Promise<number> {
  requireValidArgs(args, io)
  const { file, to, cutover, back } = args
  if (to === undefined)
    throw new Quit(
      'usage',
      '--to names the playbook of the open registry, and is missing',
      `runbook migrate ${file} --to REGISTRY.yml`,
    )
  if (cutover && back)
    throw new Quit('usage', '--cutover and --back cannot be combined', 'leave one of the two out')
  const old = await loadValidPlaybook(file, io)
  // `--set` values apply only to the DTR playbook.
  const { set: _, ...plain } = io
  const both = mergeMigrationPlaybooks(old, await loadValidPlaybook(to, plain))
  const except = (args.except ?? '')
    .split(',')
    .map(name => name.trim())
    .filter(Boolean)
  if (cutover || back)
    return switchClients(both, { ...args, to, except, way: cutover ? 'cutover' : 'back' }, io)
  return compareAndCopyImages(both, { ...args, to }, except, io)
}

async function compareAndCopyImages(
  both: MigrationPlaybooks,
  args: MigrateArgs & { readonly to: string },
  except: readonly string[],
  io: Io,
): Promise<number> {
  const opened = await openMigration(both, { except, parallel: args.parallel }, io)
  const names = { from: getUrlHost(opened.what.copy.url), into: getUrlHost(opened.what.into.url) }
  const print = args.json ? io.err : io.out
  const compared = await runPassWithProgress('comparing', opened, { look: true }, io)
  const behind = await opened.behind()
  print(formatComparison(compared, names))
  print(describeUnmigratedData(behind, opened.used, both))
  const printJson = (done: CopyResult, isDry: boolean): void => {
    if (!args.json) return
    const document = { format: 'runbook.migration/1', ...names, dryRun: isDry, ...done, behind }
    io.out(`${JSON.stringify(document)}\n`)
  }
  if (args.dryRun) {
    printJson(compared, true)
    return compared.failed.length > 0 ? exits.failed : exits.ok
  }
  if (compared.copied > 0 && !args.yes) await confirmCopy(compared.copied, names, io)
  const done = compared.copied > 0 ? await runPassWithProgress('copying', opened, {}, io) : compared
  if (compared.copied > 0) print(formatCopyResult(done, names))
  printJson(done, false)
  if (done.failed.length > 0)
    throw new Quit(
      'failed',
      `${pluralize(done.failed.length, 'image')} could not be copied; nothing was changed in ${names.from}`,
      'mend that, or leave them behind with --except, then give the same command again: what was copied stays',
    )
  io.err(
    `repeat this command as often as you like before the cutover\nnext: runbook migrate ${quote(args.file)} --to ${quote(args.to)} --cutover\n`,
  )
  return exits.ok
}

function getUrlHost(url: string): string {
  return new URL(url).host
}

async function confirmCopy(
  images: number,
  names: { readonly from: string; readonly into: string },
  io: Io,
): Promise<void> {
  if (!io.interactive)
    throw new Quit(
      'unanswered',
      'copying needs confirmation, but there is no terminal to ask on; nothing was copied',
      'add --yes to confirm in advance',
    )
  const question = `\nCopy ${pluralize(images, 'image')} to ${names.into}? ${names.from} goes on as it is. [y/N] `
  if (!/^\s*y(es)?\s*$/i.test(await io.question(question)))
    throw new Quit('unanswered', 'not agreed to; nothing was copied')
}

/** Runs one compare or copy pass and shows its progress. Ctrl-C stops the pass immediately. */
async function runPassWithProgress(
  activity: string,
  { copy }: OpenMigration,
  options: { readonly look?: boolean },
  io: Io,
): Promise<CopyResult> {
  const stream = io.terminal?.stream
  let lastPrintMs = io.clock.now()
  const interrupt = handleInterrupts(
    () => undefined,
    signal => exitNow(signal === 'SIGTERM' ? exits.terminated : exits.interrupted),
  )
  try {
    return await copy({
      ...options,
      signal: interrupt.signal,
      onState(state) {
        const nowMs = io.clock.now()
        if (nowMs - lastPrintMs < (stream ? REDRAW_MS : PROGRESS_INTERVAL_MS)) return
        lastPrintMs = nowMs
        const line = `${activity}: ${formatCopyProgress(state)}`
        if (stream) stream.write(`\r\u001b[2K${line.slice(0, stream.columns - 1)}`)
        else io.err(`${line}\n`)
      },
    })
  } catch (error) {
    const by = interrupt.stoppedBy()
    if (by === undefined) throw error
    throw new Quit(
      by === 'SIGTERM' ? 'terminated' : 'interrupted',
      `stopped while ${activity}; no image is there by half`,
      'give the same command again: what was copied stays',
    )
  } finally {
    interrupt.release()
    stream?.write('\r\u001b[2K')
  }
}

/** Lists the data that the migration does not copy. */
function describeUnmigratedData(
  { left, untold }: UnmigratedData,
  used: readonly string[] | undefined,
  { spec }: MigrationPlaybooks,
): string {
  const kinds = [...new Set(left.map(({ what }) => what))]
  const users = Object.keys(spec.users ?? {})
  return [
    'what does not come along:',
    ...kinds.flatMap(what =>
      formatTitledList(
        `  ${what}`,
        left
          .filter(entry => entry.what === what)
          .map(({ repository, names }) => `  ${repository}: ${names.join(', ')}`),
      ),
    ),
    ...untold.map(({ what, code }) => `  ${what}: DTR did not list them (${code}); look there`),
    `  accounts and their rights: ${users.length === 0 ? 'anybody may pull and push' : `each of ${users.join(', ')} may pull and push everything`}`,
    '  access tokens, scan results, and the history of events',
    used === undefined
      ? '  images without a tag: the manager did not say which ones its services use'
      : `  images without a tag, but for ${used.length} that services of the swarm use: no registry lists them`,
  ]
    .map(line => `${sanitizeOutput(line)}\n`)
    .join('')
}
