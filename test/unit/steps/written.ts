import { mkdirSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { dirname, join } from 'node:path'
import { afterAll } from 'vitest'
import { compilePlan } from '../../../src/compile/compile.ts'
import { products } from '../../../src/procedures/catalog/products.ts'
import type { Facts } from '../../../src/plan/fact.ts'
import type { Step } from '../../../src/plan/step.ts'
import type { LoadedPlaybook } from '../../../src/playbook/read.ts'
import { checkPlaybook } from '../../../src/workflow/observe/load.ts'

interface Written {
  readonly check: (rest: string, files?: Files) => Promise<LoadedPlaybook>
  /** Everything but notes, as 'file:line:column CODE message; help'. */
  readonly told: (rest: string, files?: Files) => Promise<readonly string[]>
  /** @throws when the playbook is wrong */
  readonly planned: (rest: string, files?: Files, facts?: Facts) => Promise<readonly Step[]>
}

type Files = { readonly [name: string]: string }

/** Playbooks as files, read as every command reads them. To be called where tests are described. */
export function writtenPlaybooks(head: string): Written {
  const folder = mkdtempSync(join(tmpdir(), 'written-'))
  afterAll(() => rmSync(folder, { recursive: true }))
  const check = (rest: string, files: Files = {}): Promise<LoadedPlaybook> => {
    for (const [name, text] of Object.entries({ ...files, 'toy.yml': head + rest })) {
      mkdirSync(dirname(join(folder, name)), { recursive: true })
      writeFileSync(join(folder, name), text)
    }
    return checkPlaybook(join(folder, 'toy.yml'))
  }
  return {
    check,
    told: async (rest, files) => {
      const { diagnostics } = await check(rest, files)
      return diagnostics
        .filter(({ severity }) => severity !== 'note')
        .map(
          ({ file, line, column, code, message, help }) =>
            `${file.slice(folder.length + 1)}:${line}:${column} ${code} ${message}; ${help ?? ''}`,
        )
    },
    planned: async (rest, files, facts = new Map()) => {
      const { topology, diagnostics } = await check(rest, files)
      if (topology === undefined) throw new Error(diagnostics.map(({ message }) => message).join('\n'))
      return compilePlan(topology, 'digest', products, facts).steps
    },
  }
}

/** By the end of its id: what each step waits for. */
export function waits(steps: readonly Step[]): { readonly [id: string]: readonly string[] } {
  const short = (id: string): string => id.replace(/^step\.\w+@/, '')
  return Object.fromEntries(steps.map(({ id, needs }) => [short(id), needs.map(short).sort()]))
}
