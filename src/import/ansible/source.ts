import { isPair, isScalar, type Node, visit } from 'yaml'
import type { Json } from '../../plan/step.ts'
import type { Path } from '../../playbook/placed.ts'
import type { ParseError } from '../leaves.ts'
import type { PlaybookFiles } from './task.ts'
import { UnsupportedError } from './unsupported.ts'
import { isSecretName } from '../secrets.ts'
import { isSecretVariable, isVariableReference, redactLiteralSecrets } from './secretValues.ts'
import { type ParsedYaml, parseAnsibleYaml, ENCRYPTED_VALUE } from './yamlValues.ts'

/** A parsed YAML file that contains plays or tasks. */
export interface Source extends ParsedYaml {
  /** Path relative to the main playbook. Undefined for the main playbook itself. */
  readonly file?: string
}

export interface SourceLocation {
  readonly source: Source
  readonly path: Path
}

export function parseSource(text: string, file?: string): Source | ParseError {
  const parsed = parseAnsibleYaml(text, true)
  return 'message' in parsed ? parsed : { ...parsed, ...(file !== undefined && { file }) }
}

export function loadYamlSourceFile(path: string, { read }: PlaybookFiles): SourceLocation {
  const text = read(path)
  const source = text === undefined ? undefined : parseSource(text, path)
  if (source === undefined) throw new UnsupportedError(`'${path}' cannot be read`)
  if ('message' in source) throw new UnsupportedError(`${path}:${source.line}: ${source.message}`)
  return { source, path: [] }
}

export function valueAt({ source, path }: SourceLocation): Json | undefined {
  return path.reduce<Json | undefined>(
    (value, key) => (value as { readonly [key: string | number]: Json } | null | undefined)?.[key],
    source.value,
  )
}

export function childLocation({ source, path }: SourceLocation, ...keys: Path): SourceLocation {
  return { source, path: [...path, ...keys] }
}

export function identifyLocation({ source, path }: SourceLocation): string {
  return JSON.stringify([source.file, path])
}

const HIDDEN = '(hidden)'

export function getRedactedSourceText({ source, path }: SourceLocation): string {
  const node = source.document?.getIn(path, true) as Node | undefined
  const [start, end] = node?.range ?? [0, 0]
  const masked: (readonly [number, number])[] = []
  if (node !== undefined)
    visit(node, {
      Scalar(_, scalar, ancestors) {
        const pair = ancestors.at(-1)
        const key = isPair(pair) && isScalar(pair.key) && pair.key !== scalar ? String(pair.key.value) : ''
        if (scalar.range && isSecretScalar(key, scalar.value)) masked.push([scalar.range[0], scalar.range[1]])
      },
    })
  let text = source.text.slice(start, end)
  for (const [from, to] of masked.reverse()) {
    // Replace the secret but keep its trailing newline, if any. Without it, the next YAML line would be joined to this one.
    const value = text.slice(from - start, to - start)
    text = `${text.slice(0, from - start)}${HIDDEN}${value.slice(value.trimEnd().length)}${text.slice(to - start)}`
  }
  const indent = start - (source.text.lastIndexOf('\n', start - 1) + 1)
  return text
    .trimEnd()
    .split(/\r?\n/)
    .map((line, i) => (i === 0 ? line : line.replace(new RegExp(`^[ \\t]{0,${indent}}`), '')))
    .map(line => redactLiteralSecrets(line))
    .join('\n')
}

function isSecretScalar(key: string, value: unknown): boolean {
  if (typeof value !== 'string') return typeof value === 'number' && isSecretName(key)
  if (value === ENCRYPTED_VALUE || value.includes('PRIVATE KEY-----') || value.includes('$ANSIBLE_VAULT'))
    return true
  // An expression may hold a literal secret, as in `"{{ 'secret' | password_hash }}"`.
  return value.includes('{{')
    ? isSecretName(key) && !isVariableReference(value)
    : isSecretVariable(key, value)
}
