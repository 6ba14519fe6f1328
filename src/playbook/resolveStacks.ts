import { isUtf8 } from 'node:buffer'
import { dirname, isAbsolute, join } from 'node:path'
import { parse } from 'yaml'
import { cacheByText } from '../plan/cached.ts'
import { isObject } from '../plan/check.ts'
import { getOwn, mapValues } from '../plan/collections.ts'
import { tryDecodeText } from '../plan/encoding.ts'
import type { NamedValues } from '../plan/valuesByFile.ts'
import type { Playbook } from './generated/schema.gen.ts'
import { inspectLocalFile, type ReadLocal } from './localFile.ts'
import type { Path } from './placed.ts'
import type { ReportFinding, UnlocatedProblem } from './problem.ts'
import type { NamedFile, StackSpec } from './stacks.ts'

/**
 * Loads each stack's Compose files, and the env files and configs that they refer to. Whether Docker would accept these files is
 * checked later.
 */
export function resolveStacks(
  stacks: NonNullable<Playbook['stacks']>,
  vars: NamedValues,
  ownVars: NamedValues,
  assignments: readonly string[],
  read: ReadLocal,
  report: ReportFinding,
): readonly StackSpec[] {
  const toReference = (secret: string) => ({ secret })
  return Object.entries(stacks).map(([name, stack]) => {
    const variables = mapValues(stack.variables ?? {}, (text, key) =>
      insertVars(text, vars, ['stacks', name, 'variables', key], report),
    )
    const loaded = stack.files.flatMap((path, i) => {
      const file = readTextFile(path, read, 'compose')
      if ('text' in file) return { path, text: file.text }
      report(file.code, ['stacks', name, 'files', i], file.message, file.help)
      return []
    })
    const files = loaded.length === stack.files.length ? loaded : []
    const folder = dirname(stack.files[0] ?? '')
    const envAndConfigPathsByFile = files.map(({ text }) => listNamedPaths(text, variables))
    const envFiles = [...new Set(envAndConfigPathsByFile.flatMap(([envPaths = []]) => envPaths))]
    const setOptionsByVariable = Object.entries(stack.variables ?? {}).flatMap(([key, text]) => {
      const used = [...text.matchAll(/\$\{\{\s*vars\.(\w+)\s*\}\}/g)].map(([, one]) => one)
      const usedAssignments = assignments.filter(assignment => used.includes(assignment.split('=')[0]))
      return usedAssignments.length > 0 ? [[key, usedAssignments] as const] : []
    })
    const ownValues = setOptionsByVariable.map(
      ([key]) => [key, insertVars(stack.variables?.[key] ?? '', ownVars, [], () => {})] as const,
    )
    const beforeRelease = mapValues(stack.beforeRelease ?? {}, (command, service) => {
      const fill = (text: string) =>
        insertVars(text, vars, ['stacks', name, 'beforeRelease', service], report)
      return typeof command === 'string' ? fill(command) : command.map(fill)
    })
    return {
      name,
      files,
      namedFiles: Object.fromEntries(
        envAndConfigPathsByFile.flat(2).map((path): [string, NamedFile] => {
          const kind = envFiles.includes(path) ? 'env' : 'config'
          const file = readTextFile(isAbsolute(path) ? path : join(folder, path), read, kind)
          return [path, 'text' in file ? file : { unusable: file.message }]
        }),
      ),
      envFiles,
      variables,
      secretVariables: mapValues(stack.secretVariables ?? {}, toReference),
      secrets: mapValues(stack.secrets ?? {}, toReference),
      logins: mapValues(stack.logins ?? {}, login => ({ ...login, password: toReference(login.password) })),
      timeoutSeconds: stack.timeoutSeconds ?? 900,
      ...(setOptionsByVariable.length > 0 && {
        given: Object.fromEntries(setOptionsByVariable),
        ownValues: Object.fromEntries(ownValues),
      }),
      ...(stack.beforeRelease && { beforeRelease }),
      ...(stack.client && { request: insertVars(stack.client, vars, ['stacks', name, 'client'], report) }),
      ...(stack.volumes && { volumes: stack.volumes }),
      ...(stack.keep && { keep: stack.keep }),
    }
  })
}

function insertVars(text: string, vars: NamedValues, path: Path, report: ReportFinding): string {
  return text.replace(/\$\{\{\s*(.*?)\s*\}\}/g, (_, expression: string) => {
    const value = getOwn(vars, /^vars\.(\w+)$/.exec(expression)?.[1] ?? '')
    if (value !== undefined && typeof value !== 'object' && !String(value).includes('${{'))
      return String(value)
    const help = 'a stack takes only ${{ vars.NAME }}, with a plain string or number under `vars`'
    report('RB0222', path, `'${expression}' has no value here`, help)
    return ''
  })
}

const parseLeniently = cacheByText((text): unknown =>
  parse(text, { merge: true, uniqueKeys: false, maxAliasCount: 10_000, logLevel: 'silent' }),
)

/**
 * Returns two lists for a Compose file: the paths under `env_file`, and the paths of its configs. An invalid Compose file may
 * yield no paths.
 */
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
    const { services, configs } = parseLeniently(text) as { readonly [section: string]: unknown }
    return [listMembers(services, 'env_file'), listMembers(configs, 'file')].map(paths =>
      paths
        .filter(path => typeof path === 'string')
        .map(path => path.replace(/\$(?:(\w+)|\{(\w+)(?:(:?[-?])([^}]*))?\})/g, insertVariable)),
    )
  } catch {
    return []
  }
}

/** Reads a UTF-8 or UTF-16 text file. A swarm config must be UTF-8, because containers must receive its bytes unconverted. */
function readTextFile(
  file: string,
  read: ReadLocal,
  kind: 'compose' | 'env' | 'config',
): Extract<NamedFile, { text: string }> | UnlocatedProblem {
  const content = read(file)
  if (content === 'too big')
    return { code: 'RB0204', message: `file '${file}' is bigger than the limit of 1 MiB`, help: 'split it' }
  const { pinned, problem } = inspectLocalFile(file, 'text', read)
  if (problem) return problem
  const bytes = Buffer.from(content)
  const refuse = (message: string): UnlocatedProblem => ({
    code: 'RB0205',
    message,
    help: 'save it as UTF-8',
  })
  if (kind === 'config')
    return isUtf8(bytes) ? { ...pinned, text: bytes.toString() } : refuse(`file '${file}' is not UTF-8 text`)
  const text = tryDecodeText(bytes, `file '${file}'`)
  if (typeof text === 'string') return { ...pinned, text }
  // Tolerate invalid UTF-8 that occurs just in the comments of a Compose file, because comments do not affect the services.
  const isOnlyInComments =
    kind === 'compose' && !/[\0\uFFFD]/.test(text.garbledText.replace(/(^|\s)#.*/g, ''))
  return isOnlyInComments ? { ...pinned, text: text.garbledText } : refuse(text.message)
}
