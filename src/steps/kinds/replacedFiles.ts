/**
 * Steps replace a file by renaming a new file over it. This module warns about who would lose access as a result: containers that
 * bind-mount the old file, and other users if the new file's mode is stricter.
 */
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
    'The paths of the host that are mounted elsewhere, as in a container: {paths}. Used only for warnings and errors.',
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
  const message = `${path} is bind-mounted as a single file, so a container would keep reading the old version`
  const help =
    'restart the container in a step with onChange, since a reload is not enough; or mount the folder'
  return [{ code: 'RB1272', message, help }]
}

function warnIfSecretNarrowsMode({ step, facts }: ForecastContext): readonly Caveat[] {
  const check = step.goal.find(({ is }) => getProperty(is, 'private') === true)
  const existing = check && lookUpAnswer(check, facts)
  if (getProperty(existing, 'kind') !== 'file' || getProperty(existing, 'private') !== false) return []
  const path = stringOrEmpty(getProperty(check?.args, 'path'))
  const mode = stringOrEmpty(getProperty(existing, 'mode'))
  const message = `${path} will contain a secret, so its mode changes from ${mode} to owner-only access`
  const help = "if another user's service reads the file, set 'owner', or set 'group' and mode: '0640'"
  return [{ code: 'RB1271', message, help }]
}

export function listFileWriteWarnings(_spec: unknown, context: ForecastContext): readonly Caveat[] {
  return [...warnIfSecretNarrowsMode(context), ...warnIfContainerKeepsReadingOldFile(context)]
}

export function listFileEditWarnings(
  { kind }: { readonly kind: string },
  context: ForecastContext,
): readonly Caveat[] {
  const help = `correct the path, or ${kind === 'replace' ? 'create the file in an earlier step' : "add 'create: true'"}`
  return [...warnIfFileWillBeMissing(context, help), ...warnIfContainerKeepsReadingOldFile(context)]
}
