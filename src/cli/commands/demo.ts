import { mkdirSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join, relative, resolve } from 'node:path'
import { Interrupted } from '../../adapters/terminal/changeLog.ts'
import { exits, CommandError } from '../../adapters/terminal/exit.ts'
import { formatCommand } from '../../adapters/terminal/formatCommand.ts'
import type { Io } from '../../adapters/terminal/io.ts'
import type { OutputKind } from '../../adapters/terminal/options.ts'
import { findOrUnpackExamplesFolder, readShippedFile } from '../../adapters/terminal/package.ts'
import type { Connect } from '../../hosts/session.ts'
import { hasOtherSignalHandler } from '../../hosts/signals.ts'
import { quote } from '../../plan/quote.ts'
import { formatDuration } from '../../views/layout.ts'
import { copyPlaybook, createSandboxHosts } from '../../workflow/sandbox/create.ts'
import { chooseSandboxFolder } from '../../workflow/sandbox/keptFolder.ts'
import { serveSandbox } from '../../workflow/sandbox/server.ts'
import { enterSandbox } from '../sandbox/io.ts'
import type { DisplayFlags } from '../../workflow/runs/display.ts'
import { apply } from './apply.ts'
import { drillRun } from './drill.ts'
import { plan } from './plan.ts'
import { resume } from './resume.ts'

interface DemoArgs {
  readonly output: OutputKind
  readonly keep?: string
}

const file = 'dtr-ha.yml'
const drill = 'drills/dtr-replica-loss.yml'
const READING_SECONDS = 15
const SCREEN_LINES = 14
const STOPPED = new CommandError(
  'interrupted',
  'the demo was stopped; no real host was changed',
  'to start it again, run `runbook demo`',
)

export async function demo(args: DemoArgs, io: Io): Promise<number> {
  const startedMs = performance.now()
  const kept = args.keep === undefined ? undefined : resolve(io.cwd, args.keep)
  const folder = kept === undefined ? mkdtempSync(join(tmpdir(), 'runbook-demo-')) : chooseSandboxFolder(kept)
  // Exit on a closed output pipe or Ctrl-C, so that the exit handler cleans up after the demo.
  process.stdout.once('error', () => process.exit())
  process.once('exit', () => args.keep === undefined && rmSync(folder, { recursive: true, force: true }))
  process.on('SIGINT', function stop() {
    // While `apply` is running, its own SIGINT handler stops the run cleanly, so do not exit here.
    if (hasOtherSignalHandler('SIGINT', stop)) return
    io.err(`\nrunbook: ${STOPPED.message}\n  = help: ${STOPPED.help}\n`)
    process.exit(exits.interrupted)
  })
  await copyPlaybook(join(findOrUnpackExamplesFolder(), 'demo', file), folder)
  mkdirSync(join(folder, 'drills'))
  writeFileSync(join(folder, drill), readShippedFile(`playbooks/${drill}`))
  await createSandboxHosts(folder, file, true, io)
  const server = await serveSandbox(folder, {
    spoil: connect => failFirstMatchingCommand(connect, /\bdtr:\S+ join\b/),
  })
  const nesting = args.keep === undefined ? { insteadOfResume: 'runbook demo' } : {}
  try {
    await runScenes({ output: args.output, nesting }, enterSandbox(folder, { ...io, cwd: folder }), io)
  } finally {
    await server.stop()
  }
  // Leave the sandbox up, with a server that outlives this process.
  if (args.keep !== undefined) await enterSandbox(folder, io).callServer('hello')
  const took = `The demo took ${formatDuration((performance.now() - startedMs) / 1000)}`
  const [where, first] =
    args.keep === undefined
      ? ['it left nothing behind', 'runbook sandbox up && cd sandbox']
      : ['the cluster is kept as a sandbox', `cd ${quote(relative(io.cwd, folder) || '.')}`]
  // `npm run demo` runs from a Git checkout, so the user may not have installed the `runbook` command yet.
  const install =
    io.env.npm_lifecycle_event === 'demo' ? '\n  npm link    # installs the runbook command' : ''
  io.out(`
${io.outStyle.bold(`== ${took}; ${where}`)}
Try it yourself: switch off two replicas, and runbook shows how to recover.${install}
  ${first}
  runbook sandbox break host d2 d3
  ${formatCommand({ verb: 'status', file })}
`)
  return exits.ok
}

async function runScenes(display: DisplayFlags, sandbox: Io, io: Io): Promise<void> {
  const printHeading = (text: string): void => io.out(`\n${io.outStyle.bold(`== ${text}`)}\n`)
  const printLines = (name: string, from: RegExp): void =>
    io.out(`${from.exec(readFileSync(join(sandbox.cwd, name), 'utf8'))?.[0].trimEnd() ?? ''}\n`)
  const runArgs = { ...display, parallel: 10, runsDir: '.runbook/runs' }
  const applyArgs = { ...runArgs, file, dryRun: false, yes: true, brief: true }

  printHeading(`An excerpt of ${file}: a cluster and a custom step, for 9 simulated hosts`)
  printLines(file, /^ucp:.*/ms)
  await waitForReader(io)
  printHeading(formatCommand({ verb: 'plan', file }))
  const planArgs = { file, format: 'text', offline: false, detailedExitcode: false } as const
  requireDemoExitCode(await plan(planArgs, { ...sandbox, page: text => io.out(shorten(text)) }), exits.ok)
  await waitForReader(io)
  printHeading(
    `${formatCommand({ verb: 'apply', file })}   (time is sped up, and one command fails on purpose)`,
  )
  requireDemoExitCode(await apply(applyArgs, sandbox), exits.failed)
  await waitForReader(io)
  printHeading('runbook resume   (continues from the step that failed)')
  requireDemoExitCode(await resume(runArgs, sandbox), exits.ok)
  await waitForReader(io)
  printHeading(formatCommand({ verb: 'drill run', file: drill, flags: { mode: 'live' } }))
  io.out('This drill stops one registry replica, repairs it, and measures what clients saw.\n')
  printLines(drill, /^phases:.*/ms)
  const drillArgs = { file: drill, mode: 'live', yes: true, drillsDir: '.runbook/drills' }
  requireDemoExitCode(await drillRun(drillArgs, sandbox), exits.ok)
}

function shorten(text: string): string {
  const lines = text.trimEnd().split('\n')
  return `${lines.slice(0, SCREEN_LINES).join('\n')}\n  … and ${lines.length - SCREEN_LINES} more lines\n`
}

/** Pauses the demo so that the viewer can read the screen. Continues when Enter is pressed, or after `READING_SECONDS`. */
async function waitForReader(io: Io): Promise<void> {
  if (!io.interactive) return
  const timeout = AbortSignal.timeout(READING_SECONDS * 1000)
  await io
    .question(`\nPress Enter to continue, or wait ${READING_SECONDS} seconds. `, timeout)
    .catch((error: unknown) => {
      if (!timeout.aborted) throw error instanceof Interrupted ? STOPPED : error
    })
}

function requireDemoExitCode(actual: number, expected: number): void {
  if (actual === exits.interrupted || actual === exits.terminated) throw STOPPED
  if (actual !== expected)
    throw new Error(`a command of the demonstration ended unexpectedly: exit ${actual}, expected ${expected}`)
}

function failFirstMatchingCommand(connect: Connect, command: RegExp): Connect {
  let hasFailed = false
  return async host => {
    const session = await connect(host)
    return {
      ...session,
      exec(line, options) {
        if (hasFailed || !command.test(line.argv.join(' '))) return session.exec(line, options)
        hasFailed = true
        const message = 'FATA[0007] write /var/lib/docker/tmp/x: no space left on device (a simulated error)'
        options.onLine('err', message)
        return Promise.resolve({ code: 1, stdout: '', stderr: `${message}\n` })
      },
    }
  }
}
