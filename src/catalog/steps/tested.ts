import { quote } from '../../plan/quote.ts'
import type { Op, Value } from '../../plan/step.ts'
import type { CommandLine } from '../../playbook/steps.ts'
import { exit } from '../os/model.ts'
import { scriptOf, scriptOp, type Answer, type Site } from './action.ts'
import { commandOf } from './command.ts'
import { invalidKeys, type Mistake } from './mistake.ts'

export const TEST_SECONDS = 30
const FILE = /\$\{\{\s*file\s*\}\}/g

/** Marks a command that only validates a file and changes nothing. */
export const TRY_NAME = 'runbook-step-try'

/** Runs a validation command, and deletes the temporary file if it fails. Arguments: temporary file, command. */
const TRY = `part=$1
shift
"$@" && exit
rm -f -- "$part"
echo "the old file stays as it was: $1 refuses the new text" >&2
exit 1`

/** Moves a validated file into place and keeps the old owner. Arguments: temporary file, destination. */
const PLACE = `part=$1 path=$2
if [ -d "$path" ]; then echo "$path is a folder" >&2; exit 1; fi
if [ -f "$path" ]; then mode=$(stat -c %a "$part") && chown --reference="$path" "$part" 2>/dev/null; chmod "$mode" "$part"; fi
mv -f -- "$part" "$path" && dd if=/dev/null of="$path" conv=notrunc,fsync 2>/dev/null`

/** Returns the temporary path for validation. The leading dot hides the file from programs that load a whole folder. */
export function partOf(path: string): string {
  const slash = path.lastIndexOf('/')
  return `${path.slice(0, slash)}/.runbook-new-${path.slice(slash + 1)}`
}

/** Returns the `validate` command with `${{ file }}` replaced by the given path. @throws StepError */
export function testWords(
  validate: CommandLine,
  file: string,
  context: Site,
  at: Mistake['path'],
): readonly Value[] {
  if (!JSON.stringify(validate).match(FILE))
    throw invalidKeys(
      at,
      'the validate command does not refer to the new file',
      'write ${{ file }} where the file\'s name belongs, as in [visudo, -cf, "${{ file }}"]',
    )
  const { argv, shell } = validate
  const { argv: words } = commandOf(
    {
      ...(argv !== undefined && { argv: argv.map(word => word.replaceAll(FILE, () => file)) }),
      ...(shell !== undefined && { shell: shell.replaceAll(FILE, () => quote(file)) }),
    },
    {},
    context,
    at,
  )
  return words
}

/** Returns operations that write a temporary file, validate it, and only then replace the real file. @throws StepError */
export function testedWrite(
  { path, mode }: { readonly path: string; readonly mode: string },
  content: Value,
  validate: CommandLine,
  context: Site,
  at: Mistake['path'],
): readonly Op[] {
  const tempPath = partOf(path)
  const words = testWords(validate, tempPath, context, at)
  return [
    { write: tempPath, content, mode, replaces: path },
    scriptOp(TRY, TRY_NAME, [tempPath, ...words], TEST_SECONDS),
    scriptOp(PLACE, 'runbook-step-tested', [tempPath, path], 30),
  ]
}

/** Simulates a validated write. Validation always succeeds on a simulated host. */
export const answerTested: Answer = (line, host, estate) => {
  const script = scriptOf(line)
  if (script?.name === TRY_NAME) return exit(0)
  if (script?.name !== 'runbook-step-tested') return undefined
  const [tempPath = '', path = ''] = script.words
  const files = estate.hosts[host]?.files ?? {}
  const candidate = files[tempPath]
  if (candidate === undefined || files[`${path}/`] !== undefined) return exit(1, '', `${path} is a folder\n`)
  Reflect.deleteProperty(files, tempPath)
  files[path] = candidate
  return exit(0)
}
