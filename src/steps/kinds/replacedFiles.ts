/** Steps replace a file by renaming a new one. This file forecasts what gets lost that way: the old mode, and mounts of the old file. */
import { embedScript } from '../../embed/script.ts'
import { exit } from '../../os/exit.ts'
import { type InstantSimulator, parseScriptCall, scriptCommand } from '../../os/scriptCall.ts'
import { getProperty, stringOrEmpty } from '../../os/text.ts'
import { type Fact, factQuery, lookUpAnswer, isFact } from '../../plan/fact.ts'
import { type Caveat, forecastMissingFile, isPending, type ForecastContext } from './caveat.ts'

const MOUNTED_SCRIPT_NAME = 'runbook-step-mounted'

const MOUNTED_SCRIPT = embedScript('steps/kinds/mountedPaths.sh')

export const mountedFact: Fact<{ readonly paths: readonly string[] }> = {
  name: 'step.mounted',
  about:
    'The paths of the host that are mounted elsewhere, as in a container: {paths}. Used only for findings.',
  scope: 'host',
  volatile: true,
  probe: () => scriptCommand(MOUNTED_SCRIPT, MOUNTED_SCRIPT_NAME, []),
  parse({ code, stdout }) {
    const paths = stdout.split('\n').flatMap(line => (line === '' ? [] : line.replaceAll('\\040', ' ')))
    return code === 0 ? { paths: [...new Set(paths)].sort() } : undefined
  },
}

export const simulateMountedPaths: InstantSimulator = line =>
  parseScriptCall(line)?.name === MOUNTED_SCRIPT_NAME ? exit(0) : undefined

function forecastStaleMount(context: ForecastContext): readonly Caveat[] {
  const { step, facts } = context
  const mounted = lookUpAnswer(factQuery(mountedFact, step.host), facts)?.paths ?? []
  const [check] = step.goal
  const path = stringOrEmpty(getProperty(check?.args, 'path'))
  const isFile =
    check?.is === 'same' ? isFact(check.fact, 'step.line') : getProperty(check?.is, 'kind') === 'file'
  if (!isFile || !mounted.includes(path) || !isPending(context)) return []
  const message = `${path} is mounted by itself, as into a container, which keeps reading the old file`
  const help =
    'restart the container in a step with onChange, since a reload is not enough; or mount the folder'
  return [{ code: 'RB1272', message, help }]
}

/** Reports a default mode that lets more users in than the present one, or that keeps a program from running. */
function forecastDefaultMode({ step, facts }: ForecastContext): readonly Caveat[] {
  return step.goal.flatMap((check): readonly Caveat[] => {
    const actual = lookUpAnswer(check, facts)
    const [from, to] = [getProperty(actual, 'mode'), getProperty(check.is, 'mode')]
    if (typeof from !== 'string' || typeof to !== 'string') return []
    const [before, after] = [parseInt(from, 8), parseInt(to, 8)]
    if ((after & ~before & 0o077) === 0 && (before & ~after & 0o100) === 0) return []
    const path = stringOrEmpty(getProperty(check.args, 'path'))
    const message = `the step has no 'mode', so ${path} goes from ${from} to the default, ${to}`
    return [{ code: 'RB1271', message, help: `write mode: '${from}' to keep it, or mode: '${to}'` }]
  })
}

export function forecastWrite(
  { mode }: { readonly mode?: string },
  context: ForecastContext,
): readonly Caveat[] {
  return [...(mode === undefined ? forecastDefaultMode(context) : []), ...forecastStaleMount(context)]
}

export function forecastEdit(
  { kind }: { readonly kind: string },
  context: ForecastContext,
): readonly Caveat[] {
  const help = `correct the path, or ${kind === 'replace' ? 'make the file in an earlier step' : "add 'create: true'"}`
  return [...forecastMissingFile(context, help), ...forecastStaleMount(context)]
}
