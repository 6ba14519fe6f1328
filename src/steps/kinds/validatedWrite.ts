import { embedScript } from '../../embed/script.ts'
import { exit } from '../../os/exit.ts'
import { scriptOp, parseScriptCall, type InstantSimulator } from '../../os/scriptCall.ts'
import { chooseMode, formatModeForHost } from '../../plan/fileMode.ts'
import { quote } from '../../plan/quote.ts'
import type { Op, Value } from '../../plan/step.ts'
import type { CommandLine } from '../../playbook/steps.ts'
import { invalidKeys, type KeyPath } from '../errors.ts'
import { buildCommand } from '../language/commandLine.ts'
import type { FileTarget } from './paths.ts'
import type { HostContext } from './stepKind.ts'

export const TAKE_OVER = embedScript('steps/kinds/takeOver.sh')
export const VALIDATE_SECONDS = 30
const FILE_PLACEHOLDER = /\$\{\{\s*file\s*\}\}/g

/** The name of the script that runs a step's `validate` command. Other code recognizes this script as read-only by its name. */
export const VALIDATE_SCRIPT_NAME = 'runbook-step-try'

/** Runs a validation command, and deletes the temporary file if it fails. Arguments: temporary file, command. */
const VALIDATE_SCRIPT = `part=$1
shift
"$@" && exit
rm -f -- "$part"
echo "the file was not changed: $1 rejected the new content" >&2
exit 1`

/** Moves a validated file into place. Arguments: temporary file, destination, mode. */
const REPLACE_SCRIPT = `part=$1 path=$2 mode=$3
if [ -d "$path" ]; then echo "$path is a folder" >&2; exit 1; fi
${TAKE_OVER}
take_over "$path" "$part" "$mode" || exit
mv -f -- "$part" "$path" && dd if=/dev/null of="$path" conv=notrunc,fsync 2>/dev/null`

/** Returns the temporary path for validation. The leading dot hides the file from programs that load a whole folder. */
export function tempPathFor(path: string): string {
  const slash = path.lastIndexOf('/')
  return `${path.slice(0, slash)}/.runbook-new-${path.slice(slash + 1)}`
}

export function buildValidateArgv(
  validate: CommandLine,
  file: string,
  context: HostContext,
  keyPath: KeyPath,
): readonly Value[] {
  if (!JSON.stringify(validate).match(FILE_PLACEHOLDER))
    throw invalidKeys(
      keyPath,
      'the validate command does not refer to the new file',
      'write ${{ file }} where the file\'s name belongs, as in [visudo, -cf, "${{ file }}"]',
    )
  const { argv, shell } = validate
  const withFile = {
    ...(argv !== undefined && { argv: argv.map(arg => arg.replaceAll(FILE_PLACEHOLDER, () => file)) }),
    ...(shell !== undefined && { shell: shell.replaceAll(FILE_PLACEHOLDER, () => quote(file)) }),
  }
  return buildCommand(withFile, {}, context, keyPath).argv
}

/** Returns operations that write a temporary file, validate it, and only then replace the real file. @throws StepError */
export function buildValidatedWrite(
  target: FileTarget,
  content: Value,
  validate: CommandLine,
  context: HostContext,
  keyPath: KeyPath,
): readonly Op[] {
  const { path, mode } = target
  const tempPath = tempPathFor(path)
  const validateArgv = buildValidateArgv(validate, tempPath, context, keyPath)
  return [
    { write: tempPath, content, mode, replaces: path },
    scriptOp(VALIDATE_SCRIPT, VALIDATE_SCRIPT_NAME, [tempPath, ...validateArgv], VALIDATE_SECONDS),
    scriptOp(REPLACE_SCRIPT, 'runbook-step-tested', [tempPath, path, formatModeForHost(target)], 30),
  ]
}

/** Simulates a validated write. Validation always succeeds on a simulated host. */
export const simulateValidatedWrite: InstantSimulator = (line, host, simulation) => {
  const script = parseScriptCall(line)
  if (script?.name === VALIDATE_SCRIPT_NAME) return exit(0)
  if (script?.name !== 'runbook-step-tested') return undefined
  const [tempPath = '', path = '', mode] = script.args
  const files = simulation.hosts[host]?.files ?? {}
  const candidate = files[tempPath]
  if (candidate === undefined || files[`${path}/`] !== undefined) return exit(1, '', `${path} is a folder\n`)
  Reflect.deleteProperty(files, tempPath)
  files[path] = { ...candidate, mode: chooseMode(mode ?? candidate.mode, files[path]?.mode) }
  return exit(0)
}
