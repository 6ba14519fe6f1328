import { isUtf8 } from 'node:buffer'
import { dirname, isAbsolute, join } from 'node:path'
import { parse } from 'yaml'
import { isObject } from '../plan/check.ts'
import { getOwn, mapValues } from '../plan/collections.ts'
import { decodeText } from '../plan/encoding.ts'
import type { NamedValues } from '../plan/valuesByFile.ts'
import type { Playbook } from './generated/schema.gen.ts'
import { inspectLocalFile, type ReadLocal } from './localFile.ts'
import type { Path } from './placed.ts'
import type { ReportFinding } from './problem.ts'
import type { NamedFile, StackSpec } from './stacks.ts'

/** Loads the stacks' Compose files and the files that they name. The product's rules say whether Docker takes them. */
export function resolveStacks(
  stacks: NonNullable<Playbook['stacks']>,
  vars: NamedValues,
  read: ReadLocal,
  report: ReportFinding,
): readonly StackSpec[] {
  const toReference = (secret: string) => ({ secret })
  return Object.entries(stacks).map(([name, stack]) => {
    const variables = mapValues(stack.variables ?? {}, (text, key) =>
      insertVars(text, vars, ['stacks', name, 'variables', key], report),
    )
    const loaded = stack.files.flatMap((path, i) => {
      const { problem } = inspectLocalFile(path, 'text', read)
      if (problem) report(problem.code, ['stacks', name, 'files', i], problem.message, problem.help)
      return problem ? [] : { path, text: decodeText(read(path) as Uint8Array) }
    })
    const files = loaded.length === stack.files.length ? loaded : []
    const folder = dirname(stack.files[0] ?? '')
    const named = files.map(({ text }) => listNamedPaths(text, variables))
    const envFiles = [...new Set(named.flatMap(([paths = []]) => paths))]
    return {
      name,
      files,
      namedFiles: Object.fromEntries(
        named.flat(2).map(path => [path, loadNamedFile(isAbsolute(path) ? path : join(folder, path), read)]),
      ),
      envFiles,
      variables,
      secretVariables: mapValues(stack.secretVariables ?? {}, toReference),
      secrets: mapValues(stack.secrets ?? {}, toReference),
      logins: mapValues(stack.logins ?? {}, login => ({ ...login, password: toReference(login.password) })),
      timeoutSeconds: stack.timeoutSeconds ?? 900,
    }
  })
}

function insertVars(text: string, vars: NamedValues, path: Path, report: ReportFinding): string {
  return text.replace(/\$\{\{\s*(.*?)\s*\}\}/g, (_, expression: string) => {
    const value = getOwn(vars, /^vars\.(\w+)$/.exec(expression)?.[1] ?? '')
    if (value !== undefined && typeof value !== 'object' && !String(value).includes('${{'))
      return String(value)
    const help = 'a stack takes only ${{ vars.NAME }}, with a plain text or number under `vars`'
    report('RB0222', path, `'${expression}' has no value here`, help)
    return ''
  })
}

/** Lists the paths of a Compose file's `env_file`s, and those of its configs. A file that Docker refuses may give none. */
function listNamedPaths(text: string, variables: StackSpec['variables']): readonly string[][] {
  const listMembers = (section: unknown, key: string): unknown[] =>
    Object.values(isObject(section) ? section : {}).flatMap(one => (isObject(one) ? one[key] : []))
  const insertVariable = (
    _: string,
    bare?: string,
    braced?: string,
    operator = '',
    fallback = '',
  ): string => {
    const value = getOwn(variables, bare ?? braced ?? '')
    if (!operator.endsWith('-')) return value ?? ''
    return value === undefined || (value === '' && operator === ':-') ? fallback : value
  }
  try {
    const options = { merge: true, uniqueKeys: false, maxAliasCount: 10_000, logLevel: 'silent' } as const
    const { services, configs } = parse(text, options) as { readonly [section: string]: unknown }
    return [listMembers(services, 'env_file'), listMembers(configs, 'file')].map(paths =>
      paths
        .filter(path => typeof path === 'string')
        .map(path => path.replace(/\$(?:(\w+)|\{(\w+)(?:(:?[-?])([^}]*))?\})/g, insertVariable)),
    )
  } catch {
    return []
  }
}

function loadNamedFile(file: string, read: ReadLocal): NamedFile {
  const { pinned, problem } = inspectLocalFile(file, 'text', read)
  if (problem) return { unusable: problem.message }
  const content = read(file) as Uint8Array
  return isUtf8(content)
    ? { ...pinned, text: Buffer.from(content).toString() }
    : { unusable: `file '${file}' is not UTF-8 text` }
}
