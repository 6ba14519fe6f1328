import { existsSync, readdirSync, readFileSync } from 'node:fs'
import { dirname, join } from 'node:path'
import { fileURLToPath } from 'node:url'
import { expect, it } from 'vitest'
import { generateNames } from '../../scripts/names.ts'
import { reference } from '../../scripts/reference.ts'

const folder = new URL('../../docs/reference/', import.meta.url)
const made = reference()

it.each(Object.keys(made))('docs/reference/%s is what the texts say: run `npm run generate`', file => {
  expect(readFileSync(new URL(file, folder), 'utf8') === made[file], `${file} is stale`).toBe(true)
})

it('src/plan/names.gen.ts has all kinds and facts: run `npm run generate`', () => {
  expect(readFileSync(new URL('../../src/plan/names.gen.ts', import.meta.url), 'utf8')).toBe(generateNames())
})

it('has no page that nothing makes', () => {
  expect(readdirSync(folder).sort()).toEqual(Object.keys(made).sort())
})

it('has no link into nowhere', () => {
  for (const [file, text] of Object.entries(made)) {
    const headings = [...text.matchAll(/^#+ (.*)$/gm)].map(([, one = '']) => one.toLowerCase())
    for (const [, link = ''] of text.matchAll(/\]\(#([^)]+)\)/g))
      expect(headings, `${file}: ${link}`).toContain(link)
  }
})

const root = fileURLToPath(new URL('../..', import.meta.url))

function textsBelow(top: string, ending: string): readonly (readonly [path: string, text: string])[] {
  return readdirSync(join(root, top), { recursive: true, encoding: 'utf8' })
    .filter(path => path.endsWith(ending))
    .map(path => [join(top, path), readFileSync(join(root, top, path), 'utf8')])
}

it('names every environment variable of our own that the program reads', () => {
  const variable = /\bRUNBOOK_[A-Z]+(?:_[A-Z]+)*\b/g
  const sources = [...textsBelow('src', '.ts'), ...textsBelow('src', '.sh')]
  const read = sources.flatMap(([, text]) => text.match(variable) ?? [])
  const page = readFileSync(join(root, 'docs/controller.md'), 'utf8')
  const listed = [...page.matchAll(/^\| `(RUNBOOK_\w+)`/gm)].map(([, name]) => name)
  expect(listed).toEqual([...new Set(read)].sort())
})

/** The name that a heading has in a link, as forges make it. */
const anchor = (heading: string): string =>
  heading
    .toLowerCase()
    .replaceAll(/[^\p{L}\p{N}_ -]/gu, '')
    .replaceAll(' ', '-')

it('has no link between its pages that leads nowhere', () => {
  const own = readdirSync(root).filter(name => name.endsWith('.md'))
  const pages = new Map([
    ...own.map(name => [name, readFileSync(join(root, name), 'utf8')] as const),
    ...['docs', 'test', 'bench'].flatMap(top => textsBelow(top, '.md')),
  ])
  const leads = (from: string, link: string): boolean => {
    const [path = '', place] = link.split('#')
    const target = path === '' ? from : join(dirname(from), path)
    if (!existsSync(join(root, target))) return false
    const headings = pages.get(target)?.matchAll(/^#+ (.*)$/gm) ?? []
    return place === undefined || [...headings].some(([, heading = '']) => anchor(heading) === place)
  }
  const broken = [...pages]
    .filter(([path]) => !/^test\/support\/(?:fixtures|golden)/.test(path))
    .flatMap(([path, text]) =>
      [...text.matchAll(/\]\((?!https?:)([^)\s]+)\)/g)]
        .filter(([, link = '']) => !leads(path, link))
        .map(([, link = '']) => `${path}: ${link}`),
    )
  expect(broken).toEqual([])
})
