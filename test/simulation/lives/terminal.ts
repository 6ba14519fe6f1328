import { parseCommandLine, runInvocation } from '../../../src/cli/parser.ts'
import type { Repair } from '../../../src/diagnosis/remedies.ts'
import { Unreachable } from '../../../src/hosts/session.ts'
import { exits, CommandError, formatCommandError } from '../../../src/adapters/terminal/exit.ts'
import type { Io } from '../../../src/adapters/terminal/io.ts'
import { listFindings } from '../../../src/views/findings.ts'
import type { PlanReport } from '../../../src/views/planReport.ts'
import { captureIo } from '../../e2e/cli/captureIo.ts'
import { Controller } from './controller.ts'
import { powerOff } from './damage.ts'
import { type CallHooks, Hosts } from './hosts.ts'
import { watchCommandLine, watchStage } from './judge/outcome.ts'
import { Witness } from './judge/witness.ts'
import { fileOf, folder, type Site } from './site.ts'
import { isKillDue, type StageKill } from './stageKill.ts'
import { describeScreen, findCommand, listFindingCodes, nameStage } from './story.ts'
import { time } from './virtualTime.ts'

export const mishapKinds = [
  'killed',
  'controller-lost',
  'ctrl-c',
  'fails',
  'hangs',
  'link-lost',
  'host-dies',
  'second-operator',
  'query-times-out',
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
  /** Codes of all findings, and of those that are errors. */
  readonly codes: readonly string[]
  readonly errors: readonly string[]
  /** Ids of the steps that started a command on a host. */
  readonly steps: readonly string[]
  /** Duration on the virtual clock. */
  readonly seconds: number
  /** Longest time in which no command on a host was on its way to success. */
  readonly longestWaitSeconds: number
  /** Longest time between the last progress and a failure, of the command or of a repair's stage. */
  readonly waitBeforeFailureSeconds: number
  readonly hadMishap: boolean
}

const isExposedToMishaps = (command: string): boolean => !/^runbook (status|plan) | --dry-run/.test(command)

/** Exit code of a process that got SIGKILL. */
export const KILLED = 137

/** Runs command lines in this process, against the simulated hosts. Whoever sits here agrees to every plan. */
export class Terminal {
  readonly site: Site
  readonly witness: Witness
  readonly screens: Screen[] = []
  /** One line for each event, command, answer of a person, and change of what the client gets. */
  readonly story: { readonly line: string; readonly screen?: Screen }[] = []
  mishap: Mishap | StageKill | undefined
  /** Called at each moment at which a mishap could strike: after a call to a host has been sent. */
  onCall: ((controller: Controller) => void) | undefined
  /** Number of mishaps that have happened. */
  struck = 0
  readonly hosts: Hosts
  private secondOperator: Promise<Screen> | undefined
  private lastActor: object | undefined
  private wasOvertaken = false
  private wasInterleaved = false

  constructor(site: Site) {
    this.site = site
    this.witness = new Witness(site, line => this.story.push({ line }))
    this.hosts = new Hosts(site, this.witness)
    time.onTick = () => {
      site.simulation.clockMs = time.now()
      this.witness.traffic.requestIfDue()
    }
  }

  /** Runs a command line, and judges how it ends. @param advisedBy the command whose `next:` named it */
  async type(command: string, advisedBy?: string): Promise<Screen> {
    const judgeOutcome = watchCommandLine(this.site, this.witness, command)
    const answerAgain = this.silenceOneQuery(command)
    const screen = await time.advanceUntil(this.run(command, new Controller(this.site)))
    answerAgain?.()
    const wasAdviserOvertaken = this.wasOvertaken
    this.wasOvertaken =
      this.secondOperator !== undefined && (await time.advanceUntil(this.secondOperator)).effects > 0
    this.secondOperator = undefined
    await this.wait(2_000)
    const { wasOvertaken, wasInterleaved } = this
    judgeOutcome(screen, { advisedBy, wasAdviserOvertaken, wasOvertaken, wasInterleaved })
    return screen
  }

  wait(ms: number): Promise<void> {
    return time.pass(ms)
  }

  /** Lets one query time out, from when it is first asked until the command has ended. Returns the function that ends that. */
  private silenceOneQuery(command: string): (() => void) | undefined {
    const { mishap, hosts } = this
    if (mishap?.kind !== 'query-times-out' || !isExposedToMishaps(command)) return undefined
    let [queriesBefore, silenced] = [12 * mishap.effects + mishap.calls, '']
    hosts.isUnanswered = query => {
      if (queriesBefore-- === 0) {
        silenced = query
        this.takeMishap()
      }
      return query === silenced
    }
    return () => (hosts.isUnanswered = undefined)
  }

  private async run(command: string, controller: Controller): Promise<Screen> {
    const captured = captureIo(folder, {
      env: this.site.env,
      interactive: true,
      clock: { now: () => time.now(), sleep: ms => controller.whileAlive(() => time.sleep(ms)) },
      question: text => {
        const firstChoice = /whose data is kept \((\S+) or /.exec(text)?.[1]
        return Promise.resolve(text.includes('[y/N]') ? 'y' : (firstChoice ?? this.site.playbook.name))
      },
      simulation: {
        connect: controller.guard(this.hosts.connect(this.createHooks(controller, command))),
        onPlan: report => (controller.plan = report),
        onStage: repair => this.beginStage(repair, controller),
      },
    })
    const [startMs, struckBefore] = [time.now(), this.struck]
    const show = (stream: 'out' | 'err') => (text: string) => {
      if (!controller.isDead) this.witness.noteOutput(text)
      // A run's last wait may end well, and the stage still fail at the check that follows.
      if (/^\S+: done, /m.test(text)) controller.noteEnd(true)
      captured.io[stream](text)
    }
    const io = { ...captured.io, out: show('out'), err: show('err') }
    let refusal = ''
    const code = await runLine(command, io).catch((error: unknown) => {
      if (controller.isDead) return KILLED
      const quit =
        error instanceof Unreachable ? new CommandError('unreachable', error.message, error.help) : error
      if (!(quit instanceof CommandError)) throw quit
      refusal = formatCommandError(quit)
      return exits[quit.exit]
    })
    controller.cleanUpAfterDeath()
    controller.endStage?.(controller.isDead ? KILLED : code)
    controller.noteEnd(code === exits.ok)
    const text = controller.isDead ? '' : captured.out + captured.err + refusal
    this.witness.keepTexts(`the output of ${findCommand(command)}`, [text])
    const { effects, plan, isDead } = controller
    // A refused run prints no warnings, but an expectation with `never` must see them. A repair's stages have their own lines.
    const isRefusedRun = code === exits.refused && !isDead && !command.startsWith('runbook repair ')
    const unprinted = plan && isRefusedRun ? listFindings(plan, false) : []
    const screen = {
      ...{ command, code: isDead ? KILLED : code, out: captured.out, text, refusal, effects, plan },
      ...listFindingCodes(text, refusal, unprinted),
      steps: command.startsWith('runbook repair ') ? [] : [...controller.steps],
      seconds: Math.round((time.now() - startMs) / 1000),
      longestWaitSeconds: controller.measureLongestWaitMs() / 1000,
      waitBeforeFailureSeconds: controller.waitBeforeFailureMs / 1000,
      hadMishap: this.struck > struckBefore,
    }
    this.screens.push(screen)
    this.story.push({ line: describeScreen(screen), screen })
    return screen
  }

  /** Tells the witness of a repair's stage. Returns the function that ends the stage, and gives it a line in the story. */
  private beginStage(repair: Repair, controller: Controller): (code: number) => void {
    const command = nameStage(repair)
    Object.assign(controller, { plan: undefined, effectsOfStage: 0, stage: command })
    controller.steps.clear()
    controller.healthyMembers = this.witness.beginStage(`runbook ${command}`)
    const judgeStage = watchStage(this.site, this.witness, command)
    const struckBefore = this.struck
    if (this.mishap?.kind === 'killed-in-stage') this.mishap.stages--
    controller.endStage = code => {
      controller.endStage = undefined
      judgeStage(this.struck > struckBefore)
      controller.noteEnd(code === exits.ok)
      const codes = new Set(controller.plan?.findings.map(({ finding }) => finding.code))
      this.story.push({ line: ['stage', command, '=>', code, ...codes, ...controller.steps].join(' ') })
    }
    return code => {
      // A stage that has run fewer steps than its plan has forecast is killed at its end.
      if (this.mishap?.kind === 'killed-in-stage' && this.mishap.stages === 0) {
        this.takeMishap()
        controller.kill(false)
      }
      controller.endStage?.(controller.isDead ? KILLED : code)
    }
  }

  private createHooks(controller: Controller, command: string): CallHooks {
    const isExposed = isExposedToMishaps(command)
    return {
      onJob: (name, line) => {
        controller.steps.add(name.replace(/^[^.]+\.|\.\d+\.\d+$/g, ''))
        const { stage, plan, healthyMembers } = controller
        const job =
          stage === 'stopReturned'
            ? this.witness.startUnplannedJob(stage)
            : this.witness.startJob(name, line, findCommand(stage ? `runbook ${stage}` : command), plan)
        return job && { ...job, healthyMembers }
      },
      onSuccess: startMs => controller.successes.push([startMs, time.now()]),
      beforeEffect: () => {
        controller.effects++
        // Between two stages of a repair, the hosts are free for another run.
        if (controller.effectsOfStage++ > 0 && this.lastActor !== controller && !controller.isDead)
          this.wasInterleaved = true
        this.lastActor = controller
        if (this.mishap?.kind === 'killed-in-stage' && isKillDue(this.mishap, controller))
          this.mishap = { kind: 'killed', effects: 0, calls: 0 }
        const { mishap } = this
        if (mishap === undefined || mishap.kind === 'query-times-out' || mishap.kind === 'killed-in-stage')
          return undefined
        if (--mishap.effects > 0) return undefined
        if (mishap.kind !== 'fails' && mishap.kind !== 'hangs') return undefined
        this.takeMishap()
        return mishap.kind
      },
      afterSending: host => {
        this.onCall?.(controller)
        const { mishap } = this
        if (!isExposed || !mishap || mishap.kind === 'killed-in-stage') return false
        if (mishap.effects > 0 || /fails|hangs|query/.test(mishap.kind)) return false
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
    this.witness.noteMishap()
  }

  private strike(kind: Mishap['kind'], controller: Controller, host: string): void {
    if (kind === 'killed' || kind === 'controller-lost') controller.kill(kind === 'controller-lost')
    if (kind === 'ctrl-c') process.emit('SIGINT', 'SIGINT')
    if (kind === 'second-operator')
      this.secondOperator = this.run(
        `runbook apply ${fileOf(this.site)} --lock-timeout 10m`,
        new Controller(this.site),
      )
    if (kind !== 'host-dies') return
    powerOff(this.site, host)
    this.witness.noteEvent([host])
  }
}

/** Parses a command line as the program does, and runs it with this `Io`. */
async function runLine(command: string, io: Io): Promise<number> {
  const argv = [...command.matchAll(/'([^']*)'|\S+/g)].map(([word, quoted]) => quoted ?? word).slice(1)
  return runInvocation(parseCommandLine(argv), io)
}
