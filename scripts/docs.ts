import { mkdirSync, writeFileSync } from 'node:fs'
import { generateNames } from './names.ts'
import { reference } from './reference.ts'

/** Writes docs/reference/*.md and src/plan/names.gen.ts. `test/repo/docs.test.ts` fails when they are not what this makes. */
const folder = new URL('../docs/reference/', import.meta.url)
mkdirSync(folder, { recursive: true })
for (const [file, text] of Object.entries(reference())) {
  writeFileSync(new URL(file, folder), text)
  console.log(`docs/reference/${file}: ${text.length} characters`)
}
writeFileSync(new URL('../src/plan/names.gen.ts', import.meta.url), generateNames())
