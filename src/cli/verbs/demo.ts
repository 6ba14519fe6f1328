import { randomBytes } from 'node:crypto'
import { mkdirSync, mkdtempSync, readdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join, resolve } from 'node:path'
import type { Connect } from '../../hosts/session.ts'
import { formatDuration } from '../../views/layout.ts'
import { loadValidPlaybook } from '../../workflow/reach/load.ts'
import { simulateCluster } from '../../workflow/review/simulated.ts'
import { exits, Quit } from '../../workflow/terminal/exit.ts'
import { hasOtherSignalHandler } from '../../hosts/signalEnds.ts'
import type { Io } from '../../workflow/terminal/io.ts'
import type { OutputKind } from '../../workflow/terminal/options.ts'
import { findExamplesFolder } from '../../workflow/terminal/package.ts'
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
  // Clean up after Ctrl-C or a closed output pipe too.
  process.stdout.once('error', () => process.exit())
  process.once('exit', cleanUp).once('SIGINT', () => {
    // During a run, the run's own signal handler deals with the interrupt.
    if (!hasOtherSignalHandler('SIGINT')) process.exit(exits.interrupted)
  })
  mkdirSync(folder, { recursive: true })
  const playbooks = findExamplesFolder()
  mkdirSync(join(folder, 'files'), { recursive: true })
  // Copy contents rather than files: copies from a read-only installation could not be deleted.
  for (const name of [file, ...readdirSync(join(playbooks, 'files')).map(one => join('files', one))])
    writeFileSync(join(folder, name), readFileSync(join(playbooks, name)))
  const { topology } = await loadValidPlaybook(file, { ...io, cwd: folder })
  const env = { ...io.env, UCP_ADMIN_PASSWORD: randomBytes(12).toString('base64url') }
  const gone = args.keep === undefined ? { insteadOfResume: 'runbook demo' } : {}
  const spoil = (connect: Connect): Connect => failOnce(connect, /\bdtr:\S+ join\b/)
  const { io: here, close } = await simulateCluster(
    topology,
    { ...io, ...gone, cwd: folder, env },
    { faster: SPEED_FACTOR, spoil },
  )
  const say = (text: string): void => io.out(`\n${io.outPaint.bold(`== ${text}`)}\n`)
  const running = { output: args.output, parallel: 10, runsDir: '.runbook/runs' }
  const applying = { ...running, file, dryRun: false, yes: true, brief: true }
  try {
    say(
      `${Object.keys(topology.hosts).length} bare hosts, pretended, behind real SSH; time runs ${SPEED_FACTOR} times as fast`,
    )
    say(`runbook plan ${file}`)
    expectExit(
      await plan(
        { file, format: 'text', offline: false, detailedExitcode: false },
        { ...here, page: here.out },
      ),
      exits.ok,
    )
    say(`runbook apply ${file}   (one vendor command is made to fail)`)
    expectExit(await apply(applying, here), exits.failed)
    say('runbook resume   (goes on; nothing is done twice)')
    expectExit(await resume(running, here), exits.ok)
    say(`runbook apply ${file}   (again)`)
    expectExit(await apply(applying, here), exits.ok)
    say(`runbook status ${file}`)
    expectExit(await status({ file, json: false }, here), exits.ok)
    const where =
      args.keep === undefined ? 'nothing is left behind' : `playbook and journals are in ${folder}`
    say(`That was ${formatDuration((performance.now() - startedMs) / 1000)} of your time; ${where}`)
    return exits.ok
  } finally {
    await close()
    cleanUp()
  }
}

function expectExit(actual: number, expected: number): void {
  if (actual === exits.interrupted || actual === exits.terminated)
    throw new Quit('interrupted', 'the demonstration was stopped')
  if (actual !== expected)
    throw new Error(`the demonstration went another way than its story: exit ${actual}, expected ${expected}`)
}

/** Wraps a connection so that the first matching command fails instead of running. */
function failOnce(connect: Connect, command: RegExp): Connect {
  let done = false
  return async host => {
    const session = await connect(host)
    return {
      ...session,
      exec(line, options) {
        if (done || !command.test(line.argv.join(' '))) return session.exec(line, options)
        done = true
        const message =
          'FATA[0007] write /var/lib/docker/tmp/x: no space left on device (made up for this demonstration)'
        options.onLine('err', message)
        return Promise.resolve({ code: 1, stdout: '', stderr: `${message}\n` })
      },
    }
  }
}
