import { computeSpread, formatSpread, markdownRow } from '../statistics.ts'

export const VERBS = ['status', 'plan', 'apply'] as const
export type Verb = (typeof VERBS)[number]

/** Seconds that one host contributed to a command. */
export interface HostTimes {
  /** From the start of the process until the connection is dialed. */
  readonly start: number
  readonly login: number
  /** From the first question to the last answer. */
  readonly answers: number
  /** From the last answer to the end of the process. */
  readonly rest: number
  /** Processor time of everything on the host, less what the host uses while nobody asks. */
  readonly cpu: number
}

/** One timed command on a cluster where nothing is to be done. */
export interface LookRun {
  readonly verb: Verb
  /** `lab` has the seven hosts of a cluster, `fleet` has hosts with simulated engines. */
  readonly on: 'lab' | 'fleet'
  readonly roundTripMs: number
  readonly seconds: number
  readonly controllerCpu: number
  readonly hosts: { readonly [name: string]: HostTimes }
  /** In the fleet: the seconds that the ssh2 library alone needs to log in to every host and run `true`. */
  readonly loginSeconds?: number
  /** The reason why this run is invalid, if any. */
  readonly wrong?: string
}

export interface LookResults {
  readonly command: string
  readonly date: string
  readonly minutes: number
  readonly machine: readonly string[]
  readonly managers: readonly string[]
  readonly fleetSize: number
  readonly runs: readonly LookRun[]
}

export const LOOK_HEADING = '\n# A look at a cluster\n'
export const DELAY_MS = 50

const GOALS = { seconds: { status: 2, plan: 2, apply: 2.5 }, managerCpu: 0.25, delayed: 0.5, fleet: 6 }

export function renderLookPage(results: LookResults): string {
  const { command, date, minutes, machine, runs } = results
  return [
    LOOK_HEADING,
    `Made by \`${command}\` on ${date}, in ${minutes.toFixed(0)} minutes. Not edited.`,
    '',
    ...machine.map(line => `- ${line}`),
    ...runs.flatMap(({ verb, on, wrong }) =>
      wrong === undefined ? [] : [`- ${verb}, ${on}: does not count: ${wrong}`],
    ),
    '',
    'Three managers, three replicas and a balancer, healthy and as the playbook says. Medians, with minimum and maximum.',
    '',
    ...renderTable(['', 's', 'at most', ''], listGoalRows(results)),
    ...renderFleetFloor(selectRuns(runs, 'status', 'fleet', 0)),
    ...VERBS.flatMap(verb => renderHostTable(verb, selectRuns(runs, verb, 'lab', 0))),
  ].join('\n')
}

function selectRuns(runs: readonly LookRun[], verb: Verb, on: LookRun['on'], roundTripMs: number) {
  return runs.filter(
    run => run.verb === verb && run.on === on && run.roundTripMs === roundTripMs && run.wrong === undefined,
  )
}

function listGoalRows({ runs, managers, fleetSize }: LookResults): readonly (readonly string[])[] {
  const seconds = (...which: [Verb, LookRun['on'], number]): number[] =>
    selectRuns(runs, ...which).map(run => run.seconds)
  // The busiest manager of each run counts.
  const managerCpu = selectRuns(runs, 'plan', 'lab', 0).map(({ hosts }) =>
    Math.max(...managers.map(name => hosts[name]?.cpu ?? Number.NaN)),
  )
  return [
    ...VERBS.map(verb => buildGoalRow(`\`${verb}\``, seconds(verb, 'lab', 0), GOALS.seconds[verb])),
    buildGoalRow('processor time that a `plan` costs the busiest manager', managerCpu, GOALS.managerCpu),
    ...VERBS.map(verb => {
      const added = seconds(verb, 'lab', DELAY_MS).map(value => value - median(seconds(verb, 'lab', 0)))
      return buildGoalRow(`\`${verb}\` with ${DELAY_MS} ms to each host: more`, added, GOALS.delayed)
    }),
    buildGoalRow(
      `\`status\` of ${fleetSize} hosts with simulated engines`,
      seconds('status', 'fleet', 0),
      GOALS.fleet,
    ),
  ]
}

function buildGoalRow(title: string, values: readonly number[], most: number): readonly string[] {
  const verdict = values.length === 0 ? 'not measured' : median(values) <= most ? 'PASS' : 'short'
  return [title, formatSpread(computeSpread(values)), String(most), verdict]
}

function renderFleetFloor(runs: readonly LookRun[]): readonly string[] {
  if (runs.length === 0) return []
  const login = formatSpread(computeSpread(runs.flatMap(run => run.loginSeconds ?? [])))
  const cpu = median(runs.map(run => run.controllerCpu)).toFixed(2)
  return [
    `The hosts with simulated engines share this machine's processors. Logging in to them with the ssh2 library alone takes ${login} s.`,
    `For \`status\`, the controller used ${cpu} s of processor time.`,
    '',
  ]
}

function renderHostTable(verb: Verb, runs: readonly LookRun[]): readonly string[] {
  const [first] = runs
  if (!first) return []
  const rows = Object.keys(first.hosts).map(name => [
    name,
    ...(['start', 'login', 'answers', 'rest', 'cpu'] as const).map(part =>
      median(runs.flatMap(({ hosts }) => hosts[name]?.[part] ?? [])).toFixed(2),
    ),
  ])
  return [
    `## \`${verb}\`, host by host`,
    '',
    `Seconds. The controller used ${median(runs.map(run => run.controllerCpu)).toFixed(2)} s of processor time.`,
    '',
    ...renderTable(
      ['host', 'until dialed', 'login', 'questions and answers', 'until the prompt', 'processor time'],
      rows,
    ),
  ]
}

function renderTable(head: readonly string[], rows: readonly (readonly string[])[]): readonly string[] {
  return [...[head, head.map(() => '---'), ...rows].map(markdownRow), '']
}

function median(values: readonly number[]): number {
  return computeSpread(values)?.median ?? Number.NaN
}
