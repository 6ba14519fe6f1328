import { readdirSync, readFileSync } from 'node:fs'
import { join } from 'node:path'
import { findPackageRoot } from '../../src/adapters/terminal/package.ts'

/** A fenced block of a page. */
export interface Block {
  /** The whole block as it is written, with its marker. */
  readonly source: string
  /** The text of the HTML comment directly above the block. */
  readonly marker: string
  readonly language: string
  readonly text: string
  /** The file name that a comment in the block gives, as in `# main.tf`. */
  readonly file: string | undefined
}

/** Lists the pages of the manual that are not generated, by their paths in the repository. */
export function listPages(): readonly string[] {
  const names = readdirSync(join(findPackageRoot(), 'docs')).filter(name => name.endsWith('.md'))
  return ['README.md', ...names.map(name => `docs/${name}`)]
}

export function readPage(page: string): string {
  return readFileSync(join(findPackageRoot(), page), 'utf8')
}

export function listBlocks(page: string): readonly Block[] {
  return [...readPage(page).matchAll(/^(?:<!-- (.*) -->\n+)?```(\w*)\n([^]*?)^```$/gm)].map(
    ([source, marker = '', language = '', text = '']) => {
      const [, file] = /^# ([\w.-]+\.\w+)$/m.exec(text) ?? []
      return { source, marker, language, text, file }
    },
  )
}
