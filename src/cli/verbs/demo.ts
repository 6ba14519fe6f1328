import { randomBytes } from 'node:crypto'
import { mkdirSync, mkdtempSync, readdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join, resolve } from 'node:path'
import { exits, Quit } from '../../adapters/terminal/exit.ts'
import { formatCommand } from '../../adapters/terminal/formatCommand.ts'
import type { Io } from '../../adapters/terminal/io.ts'
import type { OutputKind } from '../../adapters/terminal/options.ts'
import { findOrUnpackExamplesFolder } from '../../adapters/terminal/package.ts'
import type { Connect } from '../../hosts/session.ts'
import { hasOtherSignalHandler } from '../../hosts/signals.ts'
import { formatDuration } from '../../views/layout.ts'
import { serveSimulatedClusterOverSsh } from '../../workflow/demo/simulatedCluster.ts'
import { loadValidPlaybook } from '../../workflow/survey/load.ts'
import { apply } from './apply.ts'
import { plan } from './plan.ts'
import { resume } from './resume.ts'
import { status } from './status.ts'

interface DemoArgs {
  readonly output: OutputKind
  readonly keep?: string
}

/** Number of simulated seconds per real second. */
const SPEED_FACTOR = 40
const file = 'dtr-ha.yml'

/** Demonstrates plan, apply, resume and status on a simulated cluster, using real SSH on the loopback interface. */
export async function demo(args: DemoArgs, io: Io): Promise<number> {
  const startedMs = performance.now()
  const folder =
    args.keep === undefined ? mkdtempSync(join(tmpdir(), 'runbook-demo-')) : resolve(io.cwd, args.keep)
  const cleanUp = (): void => {
    if (args.keep === undefined) rmSync(folder, { recursive: true, force: true })
  }
  // Exit on a closed output pipe or Ctrl-C, so that the exit handler cleans up after the demo.
  process.stdout.once('error', () => process.exit())
  process.once('exit', cleanUp).once('SIGINT', () => {
    // While `apply` is running, its own SIGINT handler stops the run cleanly, so do not exit here.
    if (!hasOtherSignalHandler('SIGINT')) process.exit(exits.interrupted)
  })
  mkdirSync(folder, { recursive: true })
  const playbooks = findOrUnpackExamplesFolder()
  mkdirSync(join(folder, 'files'), { recursive: true })
  // Write new files instead of copying the examples, because copies would inherit a read-only installation's
  // permissions.
  for (const name of [
    file,
    ...readdirSync(join(playbooks, 'files')).map(fileName => join('files', fileName)),
  ])
    writeFileSync(join(folder, name), readFileSync(join(playbooks, name)))
  const { topology } = await loadValidPlaybook(file, { ...io, cwd: folder })
  const env = { ...io.env, UCP_ADMIN_PASSWORD: randomBytes(12).toString('base64url') }
  const restartHint = args.keep === undefined ? { insteadOfResume: 'runbook demo' } : {}
  const spoil = (connect: Connect): Connect => failFirstMatchingCommand(connect, /\bdtr:\S+ join\b/)
  const { io: demoIo, close } = await serveSimulatedClusterOverSsh(
    topology,
    { ...io, ...restartHint, cwd: folder, env },
    { speedFactor: SPEED_FACTOR, spoil },
  )
  const printHeading = (text: string): void => io.out(`\n${io.outPaint.bold(`== ${text}`)}\n`)
  const runArgs = { output: args.output, parallel: 10, runsDir: '.runbook/runs' }
  const applyArgs = { ...runArgs, file, dryRun: false, yes: true, brief: true }
  try {
    printHeading(
      `${Object.keys(topology.hosts).length} bare hosts, pretended, behind real SSH; time runs ${SPEED_FACTOR} times as fast`,
    )
    printHeading(formatCommand({ verb: 'plan', file }))
    requireDemoExitCode(
      await plan(
        { file, format: 'text', offline: false, detailedExitcode: false },
        { ...demoIo, page: demoIo.out },
      ),
      exits.ok,
    )
    printHeading(`${formatCommand({ verb: 'apply', file })}   (one vendor command is made to fail)`)
    requireDemoExitCode(await apply(applyArgs, demoIo), exits.failed)
    printHeading('runbook resume   (goes on; nothing is done twice)')
    requireDemoExitCode(await resume(runArgs, demoIo), exits.ok)
    printHeading(`${formatCommand({ verb: 'apply', file })}   (again)`)
    requireDemoExitCode(await apply(applyArgs, demoIo), exits.ok)
    printHeading(formatCommand({ verb: 'status', file }))
    requireDemoExitCode(await status({ file, json: false }, demoIo), exits.ok)
    const where =
      args.keep === undefined ? 'nothing is left behind' : `playbook and journals are in ${folder}`
    printHeading(`That was ${formatDuration((performance.now() - startedMs) / 1000)} of your time; ${where}`)
    return exits.ok
  } finally {
    await close()
    cleanUp()
  }
}

function requireDemoExitCode(actual: number, expected: number): void {
  if (actual === exits.interrupted || actual === exits.terminated)
    throw new Quit('interrupted', 'the demonstration was stopped')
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
        const message =
          'FATA[0007] write /var/lib/docker/tmp/x: no space left on device (made up for this demonstration)'
        options.onLine('err', message)
        return Promise.resolve({ code: 1, stdout: '', stderr: `${message}\n` })
      },
    }
  }
}
