import type { DrillFile } from '../playbook/generated/drill.gen.ts'
import { type Leaf, flattenYaml, type ParseError } from './leaves.ts'
import {
  reportCopied,
  reportChanged,
  reportDropped,
  type Outcome,
  type ImportReportEntry,
} from './outcome.ts'
import { containsSecret, redactSecrets } from './secrets.ts'

export type ImportedExperiment =
  | { readonly drill: DrillFile; readonly reportEntries: readonly ImportReportEntry[] }
  | ParseError

type Phase = NonNullable<DrillFile['phases']>[number]

/** Sections of a Chaos Toolkit experiment whose contents the import report never prints, because they may contain passwords. */
const OPAQUE_SECTIONS =
  /^(secrets|configuration|controls|extensions|contributions|runtime|((steady-state-hypothesis\.probes|method|rollbacks)\.\*\.(provider|tolerance|controls|configuration|secrets)))$/

const skipReasons: { readonly [key: string]: string } = {
  secrets: 'no secrets are needed: operators do these actions with their own credentials',
  configuration: 'only the providers use this, and runbook does not call them',
  controls: "the run's journal and the test clients are always on",
  extensions: 'only other programs use this',
  contributions: "list the compliance controls that the report is evidence for under the drill's `controls:`",
  runtime: 'the phases of a drill always run one after another',
  tags: "list the compliance controls that the report is evidence for under the drill's `controls:`",
}

/**
 * Converts a Chaos Toolkit experiment to a runbook drill (a rehearsed failure).
 * The experiment's actions and probes become phases that a person carries out, because runbook could not undo their effects.
 */
export function importExperiment(
  text: string,
  paths: { readonly cluster: string; readonly file: string },
): ImportedExperiment {
  const leaves = flattenYaml(text, OPAQUE_SECTIONS)
  if (!Array.isArray(leaves)) return leaves
  const getTopLevelText = (key: string): string | undefined => {
    const value = leaves.find(leaf => leaf.pattern === key)?.value
    return typeof value === 'string' && value !== '' ? redactSecrets(value) : undefined
  }
  const title = getTopLevelText('title')
  if (title === undefined || !leaves.some(leaf => leaf.path[0] === 'method'))
    return { line: 1, message: 'this is not a Chaos Toolkit experiment: it needs a title and a method' }
  const configuration = leaves.find(leaf => leaf.pattern === 'configuration')?.value
  const convertSection = (section: string): readonly Phase[] => {
    const leavesOfSection = leaves.filter(leaf => leaf.path[0] === section)
    const activities = Map.groupBy(leavesOfSection, leaf => String(leaf.path[1]))
    return [...activities.values()].map((activity, i) =>
      convertActivity(activity, section, i, paths.file, configuration),
    )
  }
  const name = title
    .toLowerCase()
    .replaceAll(/[^a-z0-9]+/g, '-')
    .slice(0, 50)
    .replaceAll(/^-+|-+$/g, '')
  return {
    drill: {
      drill: 1,
      name: name === '' ? 'experiment' : name,
      title,
      cluster: paths.cluster,
      guards: { require: ['quorums-full', 'canaries-good'] },
      phases: [...convertSection('method'), ...convertSection('rollbacks'), { verify: {} }],
    },
    reportEntries: leaves.map(leaf => ({
      line: leaf.line,
      at: leaf.path.join('.'),
      ...describeLeafOutcome(leaf, configuration),
    })),
  }
}

function convertActivity(
  activity: readonly Leaf[],
  section: string,
  index: number,
  file: string,
  configuration: unknown,
): Phase {
  const getField = (key: string): unknown =>
    activity.find(({ path }) => path.slice(2).join('.') === key)?.value
  const activityName = getField('name') ?? getField('ref')
  const seconds =
    (resolvePauseSeconds(getField('pauses.before'), configuration) ?? 0) +
    (resolvePauseSeconds(getField('pauses.after'), configuration) ?? 0)
  return {
    manual: {
      id: `${section}-${index + 1}`,
      title:
        typeof activityName === 'string' && activityName !== ''
          ? redactSecrets(activityName)
          : `${section} ${index + 1}`,
      prompt: `${getField('type') === 'action' ? 'Do the action' : 'Do the check'} in ${section}[${index}] of ${file}, and write down the result.`,
      ...(seconds > 0 && { planned: `${Math.ceil(seconds)}s` }),
    },
  }
}

/** Accepts a number of seconds, or a reference such as `${wait}` to the experiment's configuration. */
function resolvePauseSeconds(value: unknown, configuration: unknown): number | undefined {
  const [, variableName] = typeof value === 'string' ? (/^\$\{(\w+)\}$/.exec(value) ?? []) : []
  const resolvedValue =
    variableName === undefined
      ? value
      : (configuration as Record<string, unknown> | null | undefined)?.[variableName]
  const seconds =
    typeof resolvedValue === 'number' || typeof resolvedValue === 'string' ? Number(resolvedValue) : NaN
  return seconds > 0 && seconds < Infinity ? seconds : undefined
}

function describeLeafOutcome({ path, pattern, value }: Leaf, configuration: unknown): Outcome {
  const [section] = path
  const key = pattern.split('.*.')[1]
  if (pattern === 'version') return reportCopied('the format')
  const isHidden = typeof value === 'string' && containsSecret(value)
  if (pattern === 'title')
    return isHidden ? reportChanged('the title, with its secret removed') : reportCopied('title')
  if (pattern === 'description')
    return reportDropped('a drill has only a title; put any details into the prompts of its phases')
  const why = skipReasons[String(section)]
  if (why !== undefined) return reportDropped(why)
  if (section === 'steady-state-hypothesis')
    return reportChanged(
      'guards.require before the drill and a `verify` phase after it, which check that clients are served and no cluster member is missing',
    )
  if (section !== 'method' && section !== 'rollbacks') return reportDropped('unknown to runbook')
  switch (key) {
    case 'type':
    case 'name':
    case 'ref':
      if (isHidden) return reportChanged('a manual phase, with the secret removed from its name')
      return reportCopied('a manual phase for an operator')
    case 'provider':
      return reportDropped(
        `the provider is not called: an operator does this by hand${suggestSimilarDrillFault(value)}`,
      )
    case 'pauses.before':
    case 'pauses.after':
      return resolvePauseSeconds(value, configuration) === undefined
        ? reportDropped("the pause's length is unknown: set the phase's `planned` duration")
        : reportChanged('the `planned` duration of the phase')
    case 'background':
      return reportDropped(
        "phases run one after another; only the drill's test clients run in the background",
      )
    default:
      return reportDropped('an operator does this activity by hand')
  }
}

const faultsByKeyword: readonly (readonly [RegExp, string])[] = [
  [/stop.*(engine|dockerd?\b)|systemctl stop docker/, 'stop-engine'],
  [/haproxy|balancer/, 'stop-balancer'],
  [/container|docker (stop|kill|pause)|delete_pod|terminate_pod/, 'stop-containers'],
  [/iptables|nft|partition|blackhole|packet_loss|network_loss/, 'partition'],
  [/fallocate|fill_disk|disk/, 'fill-disk'],
  [/latency|netem|delay/, 'slow-storage'],
  [/timedatectl|clock|time_travel/, 'skew-clock'],
]

function suggestSimilarDrillFault(actionProvider: unknown): string {
  const jsonWithoutKeys = JSON.stringify(actionProvider).replaceAll(/"[^"]*":/g, '')
  const programAndArguments = jsonWithoutKeys.replaceAll(/[",[\]{}]+/g, ' ')
  const [, fault] = faultsByKeyword.find(([keywords]) => keywords.test(programAndArguments)) ?? []
  if (fault === undefined) return ''
  return `; a \`fault\` phase with \`do: ${fault}\` is similar, and schedules its own undo on the host`
}
