import { readdirSync, readFileSync } from 'node:fs'
import { join } from 'node:path'
import { parse } from 'yaml'

/** An entry of faults.yml. The head of that file explains the keys. */
export type Fault = {
  readonly name: string
  readonly area: string
  readonly blind?: true
  readonly right: string
  readonly wrong: string
} & ({ readonly test: string; readonly title: string } | { readonly life: string; readonly rule: string })
export type TestedFault = Extract<Fault, { test: string }>

export const root = join(import.meta.dirname, '../../..')
export const faults = parse(readFileSync(join(import.meta.dirname, 'faults.yml'), 'utf8')) as readonly Fault[]

function readFiles(folder: string, pattern: RegExp): readonly (readonly [path: string, text: string])[] {
  return readdirSync(join(root, folder), { recursive: true, encoding: 'utf8' })
    .map(name => join(folder, name))
    .filter(path => pattern.test(path))
    .map(path => [path, readFileSync(join(root, path), 'utf8')])
}

const sources = readFiles('src', /\.(ts|sh)$/)
/** The files of `npm run test:full`, which CI runs. */
const tests = readFiles('test', /^test\/(?!lab\/).*\.test\.ts$/)

function requireOnePath(paths: readonly string[], what: string): string {
  const [path] = paths
  if (path !== undefined && paths.length === 1) return path
  throw new Error(`expected ${what} once, found in [${paths.join(', ')}]: correct its entry in faults.yml`)
}

export function findSourcePath({ name, right }: Fault): string {
  const paths = sources.flatMap(([path, text]) => Array<string>(text.split(right).length - 1).fill(path))
  return requireOnePath(paths, `the right text of "${name}"`)
}

export function findTestPath({ name, test, title }: TestedFault): string {
  const paths = tests.flatMap(([path, text]) =>
    path.replace('.slow.', '.').endsWith(`/${test}`) && text.includes(title) ? path : [],
  )
  return requireOnePath(paths, `the test of "${name}"`)
}
