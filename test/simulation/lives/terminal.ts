import { cpSync, existsSync, mkdirSync, renameSync, rmSync } from 'node:fs'
import { join } from 'node:path'
import { runCommand } from '../../../src/cli/commands.ts'
import { parseSimpleArgs } from '../../../src/cli/plainArgs.ts'
import { verbTable } from '../../../src/cli/verbTable.ts'
import { type Connect, type Session, Unreachable } from '../../../src/hosts/session.ts'
import { ControllerKilled } from '../../../src/twin/faults.ts'
import type { PlanReport } from '../../../src/views/text.ts'
import { exits, Quit } from '../../../src/workflow/terminal/exit.ts'
import type { Io } from '../../../src/workflow/terminal/io.ts'
import { heard } from '../../e2e/cli/heard.ts'
import { powerOff } from './damage.ts'
import { noteBackups, noteUnlockKey } from './data.ts'
import { type CallHooks, Hosts } from './hosts.ts'
import { fileOf, folder, type Site } from './site.ts'
import { time } from './virtualTime.ts'
import { Witness } from './witness.ts'

export const mishapKinds = [
  'killed',
  'controller-lost',
  'ctrl-c',
  'fails',
  'hangs',
  'link-lost',
  'host-dies',
  'second-operator',
] as const

/** Something that goes wrong after `effects` more commands or file writes, and `calls` further calls. */
export interface Mishap {
  readonly kind: (typeof mishapKinds)[number]
  effects: number
  calls: number
}

/** The result of one command line. */
export interface Screen {
  readonly command: string
  readonly code: number
  readonly out: string
  /** Output, error output and the refusal. */
  readonly text: string
  readonly refusal: string
  /** Number of commands and file writes that were sent to hosts. */
  readonly effects: number
  readonly plan: PlanReport | undefined
  /** Duration on the virtual clock. */
  readonly seconds: number
  readonly hadMishap: boolean
}

/** Exit code of a process that got SIGKILL. */
export const KILLED = 137
/** Above Linux's highest process id, so no such process exists. */
const DEAD_PID = 2 ** 22 + 1

/** Runs command lines in this process, against the simulated hosts. Whoever sits here agrees to every plan. */
export class Terminal {
  readonly site: Site
  readonly witness: Witness
  readonly screens: Screen[] = []
  mishap: Mishap | undefined
  /** Number of mishaps that have happened. */
  struck = 0
  private readonly hosts: Hosts
  private secondOperator: Promise<unknown> | undefined
  private lastActor: object | undefined

  constructor(site: Site) {
    this.site = site
    this.witness = new Witness(site)
    this.hosts = new Hosts(site, this.witness)
  }

  /** @throws Violation */
  async type(command: string): Promise<Screen> {
    const screen = await time.advanceUntil(this.run(command))
    if (this.secondOperator) await time.advanceUntil(this.secondOperator)
    this.secondOperator = undefined
    await this.wait(2_000)
    noteBackups(this.site)
    noteUnlockKey(this.site)
    if (this.witness.violation) throw this.witness.violation
    return screen
  }

  async wait(ms: number): Promise<void> {
    await time.pass(ms)
    this.site.simulation.clockMs = time.now()
  }

  private async run(command: string): Promise<Screen> {
    const controller = new Controller(this.site)
    const said = heard(folder, {
      env: this.site.env,
      interactive: true,
      clock: { now: () => time.now(), sleep: ms => controller.whileAlive(() => time.sleep(ms)) },
      question: text => Promise.resolve(text.includes('[y/N]') ? 'y' : this.site.kind.name),
      simulation: {
        connect: controller.guard(this.hosts.connect(this.createHooks(controller, command))),
        onPlan: report => (controller.plan = report),
      },
    })
    const [startMs, struckBefore] = [time.now(), this.struck]
    let refusal = ''
    const code = await runLine(command, said.io).catch((error: unknown) => {
      if (controller.isDead) return KILLED
      const quit = error instanceof Unreachable ? new Quit('unreachable', error.message, error.help) : error
      if (!(quit instanceof Quit)) this.witness.report('no crash', (quit as Error).stack ?? String(quit))
      else refusal = `runbook: ${quit.message}\n  = help: ${quit.help ?? ''}\n`
      return quit instanceof Quit ? exits[quit.exit] : exits.bug
    })
    controller.cleanUpAfterDeath()
    const text = controller.isDead ? '' : said.out + said.err + refusal
    this.witness.checkSecrets(`the output of ${command}`, [text])
    const { effects, plan, isDead } = controller
    const screen = {
      ...{ command, code: isDead ? KILLED : code, out: said.out, text, refusal, effects, plan },
      seconds: Math.round((time.now() - startMs) / 1000),
      hadMishap: this.struck > struckBefore,
    }
    this.screens.push(screen)
    return screen
  }

  private createHooks(controller: Controller, command: string): CallHooks {
    const isExposed = !/^runbook (status|plan) | --dry-run/.test(command)
    return {
      onJob: name => this.witness.startJob(name, controller.plan),
      beforeEffect: () => {
        if (controller.effects++ > 0 && this.lastActor !== controller && !controller.isDead)
          this.witness.report('one at a time', 'two runs changed the hosts at the same time')
        this.lastActor = controller
        const { mishap } = this
        if (mishap === undefined || --mishap.effects > 0) return undefined
        if (mishap.kind !== 'fails' && mishap.kind !== 'hangs') return undefined
        this.takeMishap()
        return mishap.kind
      },
      afterSending: host => {
        const { mishap } = this
        if (!isExposed || !mishap || mishap.effects > 0 || /fails|hangs/.test(mishap.kind)) return false
        if (mishap.calls-- > 0) return false
        this.takeMishap()
        this.strike(mishap.kind, controller, host)
        return mishap.kind === 'link-lost'
      },
    }
  }

  private takeMishap(): void {
    this.mishap = undefined
    this.struck++
  }

  private strike(kind: Mishap['kind'], controller: Controller, host: string): void {
    if (kind === 'killed' || kind === 'controller-lost') controller.kill(kind === 'controller-lost')
    if (kind === 'ctrl-c') process.emit('SIGINT', 'SIGINT')
    if (kind === 'second-operator')
      this.secondOperator = this.run(`runbook apply ${fileOf(this.site)} --lock-timeout 10m`)
    if (kind !== 'host-dies') return
    this.witness.disturbances++
    powerOff(this.site, host)
  }
}

const stateFolder = join(folder, '.runbook')
const stateAtDeath = join(folder, 'state-at-death')

/** One process of the program. After its death its calls fail, and its later writes to the disk are taken back. */
class Controller {
  plan: PlanReport | undefined
  effects = 0
  isDead = false
  private isMachineLost = false
  private readonly site: Site
  private readonly waiting = new Set<(error: Error) => void>()

  constructor(site: Site) {
    this.site = site
  }

  whileAlive<T>(call: () => Promise<T>): Promise<T> {
    if (this.isDead) return Promise.reject(new ControllerKilled())
    return new Promise((resolve, reject) => {
      this.waiting.add(reject)
      void call()
        .then(resolve, reject)
        .finally(() => this.waiting.delete(reject))
    })
  }

  guard(connect: Connect): Connect {
    return async host => {
      const session = await this.whileAlive(() => connect(host))
      const methods = Object.entries(session) as [string, (...args: unknown[]) => Promise<unknown>][]
      const guarded = Object.fromEntries(
        methods.map(([name, method]) => [
          name,
          (...args: unknown[]) => this.whileAlive(() => method(...args)),
        ]),
      ) as unknown as Required<Session>
      // A host works through its batch even if nobody listens any more.
      const mute = <T extends object>(listener: T): T =>
        new Proxy(listener, { get: (to, name) => (this.isDead ? () => undefined : to[name as keyof T]) })
      return { ...guarded, batch: batch => guarded.batch({ ...batch, listener: mute(batch.listener) }) }
    }
  }

  /** @param isMachineLost true if the journals are gone too, and the operator goes on from another machine */
  kill(isMachineLost: boolean): void {
    Object.assign(this, { isDead: true, isMachineLost })
    mkdirSync(stateAtDeath)
    if (!isMachineLost && existsSync(stateFolder)) cpSync(stateFolder, stateAtDeath, { recursive: true })
    for (const reject of this.waiting) reject(new ControllerKilled())
  }

  cleanUpAfterDeath(): void {
    if (!this.isDead) return
    rmSync(stateFolder, { recursive: true, force: true })
    renameSync(stateAtDeath, stateFolder)
    const gone = this.isMachineLost ? { table: 'another machine' } : { pid: DEAD_PID }
    for (const lease of Object.values(this.site.simulation.hosts).flatMap(
      ({ custody }) => custody?.leases ?? [],
    )) {
      const holder = JSON.parse(lease.record) as { process: object }
      const from = this.isMachineLost ? { from: 'another-machine' } : {}
      lease.record = JSON.stringify({ ...holder, ...from, process: { ...holder.process, ...gone } })
    }
  }
}

/** Parses a command line as the program does, and runs it with this `Io`. */
async function runLine(command: string, io: Io): Promise<number> {
  const argv = [...command.matchAll(/'([^']*)'|\S+/g)].map(([word, quoted]) => quoted ?? word).slice(1)
  const simple = parseSimpleArgs(argv)
  if (simple) return (await simple.entry.load())(simple.args as never, io)
  const entries = verbTable.flatMap(entry => [entry, ...(entry.subcommands ?? [])])
  const loaders = entries.map(entry => entry.load)
  const restore = (): void => entries.forEach((entry, i) => Object.assign(entry, { load: loaders[i] }))
  for (const entry of entries)
    Object.assign(entry, {
      async load() {
        restore()
        const verb = await entry.load()
        return (args: never) => verb(args, io)
      },
    })
  return runCommand(argv, '1').finally(restore)
}
