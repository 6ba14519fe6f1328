import { quote } from '../../../src/plan/quote.ts'
import type { Json } from '../../../src/plan/step.ts'
import type { Draw } from './draw.ts'
import type { Machine } from './sandbox.ts'

export type Arguments = { readonly [key: string]: Json }

/** Each case starts in this folder, which is empty. */
export const FOLDER = '/srv/case'

/** The path that most cases work on. */
export const FILE = `${FOLDER}/f`

/** Texts that a shell, a pattern or an option parser could misread. */
export const AWKWARD_TEXTS = [
  'a b',
  "it's",
  'say "hi"',
  '`id`',
  '-n',
  'é ü',
  'a\\nb',
  '#x',
  '50%',
  'a;b&c',
  '*',
]

export interface Case {
  /** Shell lines that make the starting state. */
  readonly setup: readonly string[]
  readonly tasks: readonly Arguments[]
  readonly handlers?: readonly Arguments[]
  readonly vars?: Arguments
}

/** A module, or a group of keywords, with the way to draw and observe its cases. */
export interface Subject {
  readonly draw: (draw: Draw) => Case
  readonly machine?: Machine
  /** Folders that a case may change, besides /srv and /var. Any other is read-only. */
  readonly folders?: readonly string[]
  /** Shell lines that print aspects of the state that are not files. */
  readonly inspect?: { readonly [aspect: string]: string }
  /** Paths that are not compared, because `inspect` covers them or they hold times and caches. */
  readonly ignored?: RegExp
  /** True if runbook must also fail where Ansible does. */
  readonly failsAlike?: true
  /** True if the module only reads or sets values, so that a second run has nothing to show. */
  readonly onlyReads?: true
  /** True if the path `f` of a case may get an awkward name. */
  readonly renamesFile?: true
  /** True if the sample leaves the module out, and Ansible's side forks for each case. */
  readonly isSlow?: true
}

export type Subjects = { readonly [name: string]: Subject }

export function callModule(module: string, args: Arguments, ...setup: readonly string[]): Case {
  return { setup, tasks: [{ [module]: args }] }
}

export function writeFile(path: string, text: string): string {
  return `printf %s ${quote(text)} >${quote(path)}`
}

/** A task that writes a text to a file, which makes the value of an expression comparable. */
export function printTask(content: string): Arguments {
  const path = `${FOLDER}/printed`
  return { command: { cmd: `tee ${path}`, stdin: `is ${content}`, creates: path } }
}
