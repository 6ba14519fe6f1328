import { mkdirSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { dirname, join } from 'node:path'
import { stringify } from 'yaml'
import { products } from '../../../src/catalog/index.ts'
import { importAnsiblePlaybook, writeTemplates } from '../../../src/cli/verbs/importPlaybook.ts'
import type { Json } from '../../../src/plan/step.ts'
import { loadPlaybook } from '../../../src/playbook/read.ts'
import type { Topology } from '../../../src/playbook/topology.ts'
import { executePlan } from '../../../src/run/execute.ts'
import { openSessions } from '../../../src/run/world.ts'
import { connectWorld } from '../../../src/workflow/reach/connect.ts'
import { surveyHosts } from '../../../src/workflow/reach/survey.ts'
import type { Io } from '../../../src/workflow/terminal/io.ts'
import { Draw } from './draw.ts'
import { PLAYBOOK_FILES } from './playbookCases.ts'
import { isNamedByRemark } from './remarks.ts'
import { type Machine, openSandbox, type Sandbox } from './sandbox.ts'
import { type Case, type Subject, writeFile } from './subject.ts'

export interface Tally {
  /** The number of random draws. A case that is drawn again is run only once. */
  draws: number
  same: number
  /** The results differ, and a remark of the import names each difference. */
  remarked: number
  /** The import refused the task, or its step failed. */
  readonly refused: object[]
  readonly ansibleFails: object[]
  readonly silent: object[]
}

type State = { readonly [aspect: string]: Json }
type Result = { readonly failure: string } | { readonly state: State }

const NEVER_COMPARED = /^\/var\/(lib\/runbook|log|cache)$|^\/etc\/([a-z]+-|\.pwd\.lock)$/

/** A step waits seconds for a goal that a failing case never reaches, so this clock runs fast. */
const SPEED = 10
const clock = {
  now: () => performance.now() * SPEED,
  sleep: (ms: number) => new Promise<void>(resolve => void setTimeout(resolve, ms / SPEED).unref()),
}

/** Runs cases by Ansible and by runbook in one sandbox, each from the same starting state, and compares the results. */
export class Comparison {
  readonly #sandbox: Sandbox
  readonly #folder = mkdtempSync(join(tmpdir(), 'runbook-cases-'))
  #runs = 0

  private constructor(sandbox: Sandbox) {
    this.#sandbox = sandbox
    const inventory = 'h1 ansible_host=127.0.0.1 ansible_user=root\n'
    for (const [path, text] of Object.entries({ ...PLAYBOOK_FILES, 'hosts.ini': inventory })) {
      mkdirSync(dirname(join(this.#folder, path)), { recursive: true })
      writeFileSync(join(this.#folder, path), text)
    }
  }

  static async open(machine: Machine = {}, labHost?: number): Promise<Comparison> {
    const files = Object.entries(PLAYBOOK_FILES).map(
      ([path, text]) => `mkdir -p ${dirname(path)}; ${writeFile(path, text)}`,
    )
    return new Comparison(await openSandbox(machine, files.join('\n'), labHost))
  }

  close(): void {
    this.#sandbox.close()
    rmSync(this.#folder, { recursive: true })
  }

  async compare(subject: Subject, seed: string, goesOn: (draws: number) => boolean): Promise<Tally> {
    const tally: Tally = { draws: 0, same: 0, remarked: 0, refused: [], ansibleFails: [], silent: [] }
    const seen = new Set<string>()
    while (goesOn(tally.draws)) {
      const drawn = subject.draw(new Draw(`${seed}/${tally.draws++}`))
      const key = JSON.stringify(drawn)
      if (!seen.has(key)) await this.#compareCase(subject, drawn, tally)
      seen.add(key)
    }
    return tally
  }

  async #compareCase(subject: Subject, drawn: Case, tally: Tally): Promise<unknown> {
    const { setup, ...keys } = drawn
    const play = { hosts: 'all', ...keys }
    const imported = this.#importPlay(play)
    if ('failure' in imported) return tally.refused.push({ ...drawn, ...imported })
    const start = { folders: ['/srv', '/var', ...(subject.folders ?? [])], setup }
    const ignored = [NEVER_COMPARED, subject.ignored].flatMap(pattern => pattern?.source ?? []).join('|')
    const observe = { ignored, inspect: subject.inspect ?? {} }
    const theirs = await this.#sandbox.ask<Result>('ansible', { play, start, observe })
    if ('failure' in theirs && !subject.failsAlike) return tally.ansibleFails.push({ ...drawn, ...theirs })
    await this.#sandbox.ask('reset', start)
    const ours = await this.#applyTwice(imported.topology, drawn, observe)
    if ('failure' in theirs)
      return 'failure' in ours ? tally.same++ : tally.silent.push({ ...drawn, ...theirs })
    if ('failure' in ours) return tally.refused.push({ ...drawn, ...ours })
    const differences = Object.keys({ ...theirs.state, ...ours.state })
      .map(aspect => ({ aspect, ansible: theirs.state[aspect], runbook: ours.state[aspect] }))
      .filter(({ ansible, runbook }) => ansible !== runbook)
    const unnamed = differences.filter(({ aspect }) => !isNamedByRemark(aspect, imported.remarks, drawn))
    if (unnamed.length > 0) return tally.silent.push({ ...drawn, differences: unnamed })
    return tally[differences.length === 0 ? 'same' : 'remarked']++
  }

  #importPlay(
    play: object,
  ): { readonly failure: string } | { readonly topology: Topology; readonly remarks: readonly string[] } {
    const io = { cwd: this.#folder, out: () => undefined } as unknown as Io
    const options = { file: 'site.yml', out: 'runbook.yml', inventory: 'hosts.ini', force: true, from: '' }
    const imported = importAnsiblePlaybook(JSON.stringify([play]), options, io)
    if ('message' in imported) throw new Error(imported.message)
    const left = imported.said.find(({ became }) => became === 'left')
    if (left !== undefined) return { failure: left.text }
    writeTemplates(imported.templates, this.#folder, io)
    const path = join(this.#folder, 'runbook.yml')
    writeFileSync(path, stringify(imported.draft.playbook, { aliasDuplicateObjects: false }))
    const { topology, diagnostics } = loadPlaybook(path, () => [])
    if (topology === undefined) return { failure: diagnostics.map(({ message }) => message).join('; ') }
    return { topology, remarks: imported.said.map(({ text }) => text) }
  }

  async #applyTwice(topology: Topology, drawn: Case, observe: object): Promise<Result> {
    const first = await this.#apply(topology, drawn)
    if (typeof first === 'string') return { failure: first }
    const state = await this.#sandbox.ask<State>('snapshot', observe)
    return { state: { ...state, 'second run': (await this.#apply(topology, drawn)) !== false } }
  }

  /** Returns whether a step has changed something, or the reason why the run failed. */
  async #apply(topology: Topology, { vars = {} }: Case): Promise<boolean | string> {
    const { hosts, ssh } = topology
    const io = {
      env: {},
      clock,
      simulation: { connect: () => Promise.resolve(this.#sandbox.session) },
    } as unknown as Io
    const secret = (reference: string): string => vars[reference.replace('env:', '').toLowerCase()] as string
    const world = connectWorld({ hosts, ssh, folder: this.#folder, products, secret, may: 'change', io })
    const sessions = openSessions(hosts, world.connect)
    const { plan, findings, ...observed } = await surveyHosts(topology, '', products, world, sessions)
    const error = findings.find(({ severity }) => severity === 'error')
    if (error !== undefined) return error.message
    const { signal } = new AbortController()
    const options = {
      runId: `case-${this.#runs++}`,
      observed,
      width: 1,
      signal,
      emit: () => undefined,
      sessions,
    }
    const steps = [...(await executePlan(plan, world, options)).steps.values()]
    const failure = steps.find(step => step.failure !== undefined)?.failure
    if (failure !== undefined) return JSON.stringify({ ...failure, shown: undefined, check: undefined })
    return steps.some(({ how }) => how === 'changed')
  }
}
