// The events of two pull requests, and a judge who knows only what the reviewer saw and what happened on the host.
import { OUTPUT_OF_FAILURE, type PullName, PULLS, type World } from './world.ts'

export type PullEvent = 'fail' | `${'push' | 'approve' | 'update' | 'merge' | 're-run'} ${PullName}`

interface PullMemory {
  /** The content of its file in the last push. */
  version: string
  /** The changes of its latest plan, such as '-a0 +a1'. A comment hides the old line, so that is read from the host at the same time. */
  planned?: string
  /** Those changes when the reviewer last approved. */
  approved?: string
  /** The number of changes of main and of the host when the check was last posted. */
  checkedAt: number
  /** The exit code of its last `ci apply`, and that number of changes after it. */
  code?: number
  endedAt?: number
  wasApplied?: true
  /** What its files were in main after its merge. */
  merged?: string
  /** The commands that its jobs have run successfully. */
  loads: string[]
}

export interface Memory {
  readonly pulls: { readonly [name in PullName]: PullMemory }
  changes: number
}

export const createMemory = (): Memory => ({
  pulls: { a: { version: 'a1', checkedAt: 0, loads: [] }, b: { version: 'b1', checkedAt: 0, loads: [] } },
  changes: 0,
})

export function listEvents({ state }: World, { pulls }: Memory): readonly PullEvent[] {
  const ofPull = (name: PullName) =>
    (pulls[name].merged === undefined
      ? (['push', 'approve', 'update', 'merge'] as const)
      : (['re-run'] as const)
    ).map(verb => `${verb} ${name}` as const)
  return [...PULLS.flatMap(ofPull), ...(state.isNextCommandFailing ? [] : (['fail'] as const))]
}

const readHost = (world: World): string => PULLS.map(world.readHost).join(' ')

function readShownChanges(world: World, name: PullName): string {
  const comment = world.listComments(name, 'plan').at(-1)?.text ?? ''
  const added = [...comment.matchAll(/^-\(hidden line\)\n\+(([ab])\d)$/gm)]
  return added.map(([, line, file]) => `-${world.readHost(file as PullName)} +${line}`).join(' ')
}

/** Plays an event with the job that follows it. Returns the promises that were broken. */
export async function play(event: PullEvent, world: World, memory: Memory): Promise<readonly string[]> {
  const { state } = world
  if (event === 'fail') {
    state.isNextCommandFailing = true
    return []
  }
  const [verb, name] = event.split(' ') as [string, PullName]
  const [pull, known] = [world.pulls[name], memory.pulls[name]]
  const wasGreen = world.isCheckGreen(name) && known.checkedAt === memory.changes
  if (verb === 'merge') {
    state.main = pull.history.mergedAs = world.merge(state.main, world.headOf(name))
    known.merged = PULLS.map(file => world.git('show', `HEAD:${file}`)).join(' ')
    memory.changes++
    return applyAndJudge(world, memory, name, wasGreen)
  }
  if (verb === 're-run')
    return applyAndJudge(world, memory, name, known.code === 15 && known.endedAt === memory.changes)
  if (verb === 'push') {
    // The second push brings the first version back.
    known.version = `${name}${known.version.endsWith('1') ? 2 : 1}`
    pull.push(world.commitOn(world.headOf(name), { [name]: `${known.version}\n` }))
  } else if (verb === 'update') {
    // The README makes a new commit also of a branch that is not behind.
    pull.push(world.commitOn(world.merge(world.headOf(name), state.main), { [`README-${name}`]: 'text' }))
    pull.history.base = state.main
  } else {
    pull.review('ann')
    known.approved = known.planned ?? ''
  }
  const wasCurrent = known.checkedAt === memory.changes
  const faults = await reviewAndJudge(world, memory, name)
  const mustBeGreen = verb === 'update' ? wasGreen : verb === 'approve' && wasCurrent
  return mustBeGreen && !world.isCheckGreen(name)
    ? [...faults, 'an approval of the current plan does not count']
    : faults
}

export async function reviewAndJudge(
  world: World,
  memory: Memory,
  name: PullName,
): Promise<readonly string[]> {
  const before = readHost(world)
  const { code, log } = await world.review(name)
  memory.pulls[name].checkedAt = memory.changes
  memory.pulls[name].planned = readShownChanges(world, name)
  const isReverting = PULLS.some(
    other => other !== name && readShownChanges(world, name).includes(`+${other}0`),
  )
  return [
    ...(code === 0 ? [] : [`the review ends with ${code}: ${log}`]),
    ...(readHost(world) === before ? [] : ['the review changes the host']),
    ...(isReverting ? ['the plan undoes the other pull request'] : []),
  ]
}

async function applyAndJudge(
  world: World,
  memory: Memory,
  name: PullName,
  mustBeAccepted: boolean,
): Promise<readonly string[]> {
  const known = memory.pulls[name]
  const before = PULLS.map(world.readHost)
  const { code, log } = await world.apply(name)
  const { loads } = world.state
  const changed = PULLS.flatMap((file, index) =>
    world.readHost(file) === before[index] ? [] : `-${before[index]} +${world.readHost(file)}`,
  )
  const hasChanged = changed.length + loads.length > 0
  const [, headline = ''] =
    /site\.yml: (\w+)/.exec(world.listComments(name, 'outcome').at(-1)?.text ?? '') ?? []
  const truth = { 0: ['applied', 'nothing'], 15: ['failed'] }[code] ?? ['refused']
  const faults = {
    'something unapproved is applied':
      changed.some(change => !known.approved?.includes(change)) ||
      (hasChanged && known.approved === undefined),
    'a green check or a failed run is followed by a refusal': mustBeAccepted && code !== 0 && code !== 15,
    'a finished command runs again': loads.some(load => known.loads.includes(load)),
    [`the outcome is '${headline}' after exit code ${code}`]: !truth.includes(headline),
    'a refusal has changed the host': hasChanged && truth.includes('refused'),
    'the host lacks what was reported as applied':
      code === 0 && !known.wasApplied && readHost(world) !== known.merged,
    'an applied pull request is applied again, or refused':
      known.wasApplied === true && (hasChanged || code !== 0),
    "a command's output is posted": world.pulls[name].comments.some(({ text }) =>
      text.includes(OUTPUT_OF_FAILURE),
    ),
    'the forge does not know a request': world.pulls[name].wrong.length > 0,
  }
  if (hasChanged || code === 15) memory.changes++
  Object.assign(
    known,
    { code, endedAt: memory.changes, loads: [...known.loads, ...loads] },
    code === 0 && { wasApplied: true },
  )
  return Object.entries(faults).flatMap(([fault, isTrue]) => (isTrue ? `${fault}\n${log}` : []))
}

/** Describes all that can decide what happens next, but no commit id and no time. Orders with the same description are followed once. */
export function describeState(world: World, memory: Memory): string {
  const describePull = (name: PullName) => {
    const { checkedAt, endedAt, ...known } = memory.pulls[name]
    const { history } = world.pulls[name]
    const [review, plan] = [history.verdicts.at(-1), world.listComments(name, 'plan').at(-1)]
    return {
      ...known,
      plan: plan?.text,
      isReviewLater: review && plan && review.at > plan.editedAt,
      isReviewOfHead: review?.commit === world.headOf(name),
      isBehind: known.merged === undefined && history.base !== world.state.main,
      isGreen: world.isCheckGreen(name),
      isCurrent: [checkedAt, endedAt].map(count => count === memory.changes),
    }
  }
  return JSON.stringify([PULLS.map(describePull), readHost(world), world.state.isNextCommandFailing])
}
