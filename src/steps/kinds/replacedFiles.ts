/** Steps replace a file by renaming a new one. This file forecasts what gets lost that way: the old mode, and mounts of the old file. */
import { embedScript } from '../../embed/script.ts'
import { exit } from '../../os/exit.ts'
import { type InstantSimulator, parseScriptCall, scriptCommand } from '../../os/scriptCall.ts'
import { getProperty, stringOrEmpty } from '../../os/text.ts'
import { type Fact, factQuery, lookUpAnswer, isFact } from '../../plan/fact.ts'
import { type Caveat, warnIfFileWillBeMissing, isPending, type ForecastContext } from './caveat.ts'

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

function warnIfContainerKeepsReadingOldFile(context: ForecastContext): readonly Caveat[] {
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

const GROUP_AND_OTHERS_BITS = 0o077
const OWNER_EXECUTE_BIT = 0o100

function warnIfDefaultModeIsHarmful({ step, facts }: ForecastContext): readonly Caveat[] {
  return step.goal.flatMap((check): readonly Caveat[] => {
    const currentMode = getProperty(lookUpAnswer(check, facts), 'mode')
    const defaultMode = getProperty(check.is, 'mode')
    if (typeof currentMode !== 'string' || typeof defaultMode !== 'string') return []
    const [oldBits, newBits] = [parseInt(currentMode, 8), parseInt(defaultMode, 8)]
    const widensAccess = (newBits & ~oldBits & GROUP_AND_OTHERS_BITS) !== 0
    const losesExecuteBit = (oldBits & ~newBits & OWNER_EXECUTE_BIT) !== 0
    if (!widensAccess && !losesExecuteBit) return []
    const path = stringOrEmpty(getProperty(check.args, 'path'))
    const message = `the step has no 'mode', so ${path} goes from ${currentMode} to the default, ${defaultMode}`
    const help = `write mode: '${currentMode}' to keep it, or mode: '${defaultMode}'`
    return [{ code: 'RB1271', message, help }]
  })
}

export function listFileWriteWarnings(
  spec: { readonly mode?: string },
  context: ForecastContext,
): readonly Caveat[] {
  const modeWarnings = spec.mode === undefined ? warnIfDefaultModeIsHarmful(context) : []
  return [...modeWarnings, ...warnIfContainerKeepsReadingOldFile(context)]
}

export function listFileEditWarnings(
  { kind }: { readonly kind: string },
  context: ForecastContext,
): readonly Caveat[] {
  const help = `correct the path, or ${kind === 'replace' ? 'make the file in an earlier step' : "add 'create: true'"}`
  return [...warnIfFileWillBeMissing(context, help), ...warnIfContainerKeepsReadingOldFile(context)]
}
