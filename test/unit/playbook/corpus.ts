import { readdirSync, readFileSync } from 'node:fs'
import { fileURLToPath } from 'node:url'
import { checkPlaybookRules } from '../../../src/procedures/catalog/rules.ts'
import {
  type LoadedPlaybook,
  loadPlaybook,
  createLocalFileReader,
  readPlaybook,
} from '../../../src/playbook/read.ts'

/** What a broken playbook says of itself: which code at which line, and words of the message or its help. */
export interface Expected {
  readonly line: number
  readonly code: string
  readonly words: string
}

export interface Case {
  readonly name: string
  readonly expected: readonly Expected[]
  readonly loaded: LoadedPlaybook
}

const folder = fileURLToPath(new URL('corpus/', import.meta.url))

/**
 * Every file of the corpus, read as `runbook validate` reads it. A file marks its own mistakes: `# ! CODE words` at the
 * end of the line, or `# at LINE: CODE words` on top where the line itself cannot carry a comment. `# --set NAME=VALUE` is typed with it.
 * A file that begins with `# with base` holds only its differences from `base/base.yml`.
 */
export function corpus(): readonly Case[] {
  return readdirSync(folder)
    .filter(name => name.endsWith('.yml'))
    .sort()
    .map(name => {
      const text = readFileSync(folder + name, 'utf8')
      const loaded = text.startsWith('# with base\n')
        ? readPlaybook(
            withBase(text),
            folder + name,
            createLocalFileReader(folder),
            checkPlaybookRules,
            given(text),
          )
        : loadPlaybook(folder + name, checkPlaybookRules, given(text))
      return { name, expected: marks(text), loaded }
    })
}

const baseSections = readFileSync(`${folder}base/base.yml`, 'utf8').split(/^(?=\w)/m)

/** Appends the top-level sections of the base playbook that a case lacks, so the case keeps its line numbers. */
function withBase(text: string): string {
  const isMissing = (section: string): boolean =>
    !text.includes(`\n${section.slice(0, section.indexOf(':') + 1)}`)
  return text + baseSections.filter(isMissing).join('')
}

function given(text: string): readonly string[] {
  return [...text.matchAll(/^# --set (.*)$/gm)].map(([, words = '']) => words)
}

function marks(text: string): readonly Expected[] {
  return text.split('\n').flatMap((content, i) => {
    const [, at, code, words] =
      /^# at (\d+): (RB\d{4}) ?(.*)$/.exec(content) ?? /()# ! (RB\d{4}) ?(.*)$/.exec(content) ?? []
    return code === undefined
      ? []
      : [{ line: at === undefined || at === '' ? i + 1 : Number(at), code, words: words ?? '' }]
  })
}
