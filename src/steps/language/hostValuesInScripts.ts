/**
 * Prevents shell injection through values that come from a host. When such a value is inserted into a script, we quote it as its
 * position requires. If no quoting is safe at that position, the step is rejected.
 */
import type { SyntaxNode } from 'unbash'
import { quote } from '../../plan/quote.ts'
import { showValue } from '../../plan/show.ts'
import type { Value } from '../../plan/step.ts'
import type { CommandLine, Interpolated } from '../../playbook/steps.ts'
import { type KeyPath, StepError } from '../errors.ts'
import { abbreviateSource, isKnownOnlyAtRunTime } from './data.ts'
import { listInterpretedWords } from './interpretedWords.ts'
import { getLoadedInterpreter } from './interpreters.ts'
import { splitExpressions, type ValueReader } from './reader.ts'
import type { HostText } from './scope.ts'

/** Matches the characters that may have a meaning for a shell. */
const SPECIAL = /[^\w@%+=:,./\-\P{ASCII}]/gu
const PLAIN_REFERENCE = /^[\w.[\]]+$/
/** Stands for an untrusted value while we parse a script to find out which quotes surround the value. */
const GAP = 'RUNBOOKVALUE'

/** Lists the untrusted strings that may have put a shell metacharacter into `result`. */
export function listTextsThatAddCode(result: string, hostTexts: readonly HostText[]): readonly HostText[] {
  const specials = [...new Set(result.match(SPECIAL))]
  return hostTexts.filter(({ text }) => specials.some(special => text.includes(special)))
}

export function createOutputAsCodeError(source: string, path: KeyPath): StepError {
  const expression = abbreviateSource(source)
  const message = `'${expression}' comes from a host or an input, and the script would execute it as code here`
  const help = `pass it in 'env', as in env: { VALUE: '\${{ ${expression} }}' }, and write "$VALUE" in the script; behind sudo, or without 'env', pass it as an argument`
  return new StepError('RB0968', path, message, help)
}

interface Piece {
  readonly text: string
  /** Set if the text contains output from a host that must be quoted for the shell. */
  readonly unsafe?: { readonly source: string; readonly kind: 'value' | 'quoted' | 'mixed' }
}

function readExpression(source: string, read: ValueReader, path: KeyPath): Piece {
  const written = `\${{ ${source} }}`
  const text = read.text(written, path)
  const hostTexts = read.listHostTexts(written)
  const isEmptyValue = text === '' && PLAIN_REFERENCE.test(source) && hostTexts.length > 0
  const isDecoded = hostTexts.length > 0 && source.includes('fromBase64(')
  const risky = listTextsThatAddCode(text, isDecoded ? hostTexts.map(one => ({ ...one, text })) : hostTexts)
  if (risky.length === 0 && !isEmptyValue) return { text }
  if (!isEmptyValue && risky.every(({ isQuoted }) => isQuoted))
    return { text, unsafe: { source, kind: 'quoted' } }
  const isAllFromHost = isEmptyValue || risky.some(one => one.text.includes(text))
  return { text, unsafe: { source, kind: isAllFromHost ? 'value' : 'mixed' } }
}

function readPieces(input: Interpolated, read: ValueReader, path: KeyPath): readonly Piece[] {
  return splitExpressions(input, path).map(piece =>
    typeof piece === 'string' ? { text: piece } : readExpression(piece.expression, read, path),
  )
}

/**
 * Evaluates the `${{ … }}` expressions in a shell script. Values that come from a host are quoted, so each stays a single word.
 */
export function readScript(input: Interpolated, read: ValueReader, path: KeyPath): string {
  const plain = read.text(input, path)
  if (!input.includes('${{') || read.listHostTexts(input).length === 0) return plain
  const pieces = readPieces(input, read, path)
  const outline = pieces.map(({ text, unsafe }) => (unsafe ? GAP : text))
  const script = getLoadedInterpreter('unbash').parse(outline.join(''))
  return pieces
    .map(({ text, unsafe }, i) => {
      if (!unsafe) return text
      const quoting = findQuoting(script, outline.slice(0, i).join(''))
      if (unsafe.kind === 'quoted' && quoting === 'none') return text
      if (unsafe.kind === 'value' && quoting) return ESCAPES[quoting](text)
      read.report(createOutputAsCodeError(unsafe.source, path))
      return text
    })
    .join('')
}

const ESCAPES = {
  none: quote,
  single: (text: string) => text.replaceAll("'", `'\\''`),
  double: (text: string) => `"${quote(text)}"`,
}

/** The kinds of shell syntax in which quoting a value is enough to make it safe. */
const PLACES_WITH_PLAIN_QUOTING =
  /^(?:Script|Statement|CompoundList|Pipeline|AndOr|If|Elif|For|While|Function|Subshell|BraceGroup|Case|CaseItem|Redirected|Redirect|Command|CommandExpansion|Assignment|Word|Literal|SingleQuoted|DoubleQuoted)$/

/**
 * Returns the kind of quotes (single, double or none) in effect at the position in the script that follows `textBefore`. Returns
 * undefined if a value inserted there could be executed no matter how we quote it.
 */
function findQuoting(script: SyntaxNode, textBefore: string): keyof typeof ESCAPES | undefined {
  const ancestors = listNodesAt(script, textBefore.length)
  const types = ancestors.map(({ type }) => type)
  const innerTypes = types.slice(types.lastIndexOf('Script'))
  const isPlain = types.every(type => PLACES_WITH_PLAIN_QUOTING.test(type)) && innerTypes.includes('Word')
  if (!isPlain || /[\\$]$/.test(textBefore) || ancestors.some(isReadTwice)) return undefined
  if (innerTypes.includes('SingleQuoted')) return 'single'
  return innerTypes.includes('DoubleQuoted') ? 'double' : 'none'
}

function listNodesAt(node: SyntaxNode, position: number): readonly SyntaxNode[] {
  const nodes = [node]
  getLoadedInterpreter('unbash').forEachChild(node, child => {
    if (child.pos <= position && position < child.end) nodes.push(...listNodesAt(child, position))
  })
  return nodes
}

function listWords(node: SyntaxNode): readonly string[] {
  if (node.type !== 'Command') return []
  return [node.name, ...node.args].map(word => (word?.type === 'Word' ? word.value : ''))
}

/**
 * True if a value inserted inside this node may be parsed as code a second time, as with `eval` or `| sh`. Quoting does not help
 * there, because the first shell removes the quotes.
 */
function isReadTwice(node: SyntaxNode): boolean {
  if (node.type === 'Script') return node.errors?.length !== undefined && node.errors.length > 0
  if (node.type === 'CommandExpansion') return node.text.startsWith('`')
  if (node.type === 'Pipeline') return node.commands.slice(1).map(listWords).some(runsItsInput)
  const words = listWords(node)
  const isCode = (word: Value): boolean => typeof word === 'string' && word.includes(GAP)
  return /^(?:eval|trap)$/.test(words[0] ?? '') || listInterpretedWords(words).some(isCode)
}

const SHELL = /(?:^|\/)(?:ba|da|a)?sh$/

/** True if the command starts a shell that takes its script from standard input, as `ssh HOST sh` and `bash -s ARGUMENT` do. */
const runsItsInput = (words: readonly string[]): boolean =>
  SHELL.test(words.findLast(word => !word.startsWith('-')) ?? '') ||
  words.some((word, i) => SHELL.test(word) && /^-[a-z]*s/.test(words[i + 1] ?? ''))

function reportRuntimeValues(code: readonly Value[], read: ValueReader, path: KeyPath): void {
  for (const part of code.flatMap(word => (typeof word === 'object' && 'join' in word ? word.join : word)))
    if (isKnownOnlyAtRunTime(part))
      read.report(createOutputAsCodeError(showValue(part).replaceAll(/^\$\{\{ | \}\}$/g, ''), path))
}

/** Evaluates a command's `stdin`. Reports an error if a shell would execute a run-time value from it. */
export function readInput(input: Interpolated, line: CommandLine, read: ValueReader, path: KeyPath): Value {
  const value = read.value(input, path)
  if (runsItsInput(line.argv ?? line.shell?.trim().split(/\s+/) ?? []))
    reportRuntimeValues([value], read, path)
  return value
}

/**
 * Evaluates the expressions in a command's arguments. Reports an error if a value from a host ends up in an argument that is run
 * as code, such as the script of `sh -c`.
 */
export function readArguments(
  input: readonly Interpolated[],
  read: ValueReader,
  path: KeyPath,
): readonly Value[] {
  const argv = read.values(input, path)
  // The program's name must not come from a host's output, because reviewers could not see what will run.
  const [program = ''] = argv
  if (typeof program === 'object' && 'fact' in program) reportRuntimeValues([program], read, path)
  const code = input.some(word => word.includes('${{')) ? listInterpretedWords(argv) : []
  if (code.length === 0) return argv
  reportRuntimeValues(code, read, path)
  for (const written of input) {
    const unquoted = read.listHostTexts(written).filter(({ isQuoted }) => !isQuoted)
    const words = unquoted.length === 0 ? [] : read.values([written], path)
    const texts = words.filter(word => typeof word === 'string').filter(word => code.includes(word))
    if (texts.some(text => listTextsThatAddCode(text, unquoted).length > 0))
      read.report(createOutputAsCodeError(/\$\{\{(.*?)\}\}/s.exec(written)?.[1] ?? written, path))
  }
  return argv
}
