import { quote } from '../../../src/plan/quote.ts'
import type { Json } from '../../../src/plan/step.ts'
import type { Draw } from './draw.ts'
import type { Machine } from './sandbox.ts'

export type Arguments = { readonly [key: string]: Json }

/** Each case starts in this folder, which is empty. */
export const FOLDER = '/srv/case'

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
  /** True if a case takes too long for the sample. */
  readonly isSlow?: true
}

export type Subjects = { readonly [name: string]: Subject }

export function callModule(module: string, args: Arguments, ...setup: readonly string[]): Case {
  return { setup, tasks: [{ [module]: args }] }
}

export function writeFile(path: string, text: string): string {
  return `printf %s ${quote(text)} >${path}`
}

/** A task that writes a text to a file, which makes the value of an expression comparable. */
export function printTask(content: string): Arguments {
  return { copy: { dest: `${FOLDER}/printed`, content: `is ${content}`, mode: '0644' } }
}
