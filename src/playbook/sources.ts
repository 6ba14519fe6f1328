import { dirname, join } from 'node:path'
import { decodeText } from '../plan/encoding.ts'
import type { finder } from '../plan/finder.ts'
import type { Finding } from '../plan/finding.ts'
import { type Diagnostic, diagnosticAt } from './diagnostic.ts'
import { type Lines, linesOf } from './lines.ts'
import { pinFile, type ReadLocal } from './localFile.ts'
import { severityOf } from './pages.ts'
import type { Path, Placed } from './placed.ts'
import { parseYaml } from './yaml.ts'

/** A file of YAML or JSON with the places of its values. */
export interface Source {
  readonly file: string
  readonly source: string
  readonly lines: Lines
  readonly root: Placed
}

/** Reads the files of values and steps beside a playbook, each once, and keeps what is wrong with their text. */
export class Sources {
  /** What is wrong with the texts, at places in them. */
  readonly diagnostics: Diagnostic[] = []
  readonly #read: ReadLocal
  readonly #playbook: string
  readonly #find: ReturnType<typeof finder>
  readonly #mounts: { readonly at: Path; readonly source: Source }[] = []
  readonly #known = new Map<string, Source | undefined>()

  constructor(playbook: string, read: ReadLocal, find: ReturnType<typeof finder>) {
    this.#playbook = playbook
    this.#read = read
    this.#find = find
  }

  /**
   * @param name relative to the playbook
   * @param path where the playbook names it: a file that cannot be read is a finding there
   * @returns undefined when it has nothing to give
   */
  open(name: string, path: Path, findings: Finding[]): Source | undefined {
    const known = this.#known.get(name)
    if (known !== undefined || this.#known.has(name)) return known
    const { findings: wrong } = pinFile(name, 'text', path, this.#read, this.#find)
    findings.push(...wrong)
    const source = wrong.length > 0 ? undefined : this.#parse(name)
    this.#known.set(name, source)
    return source
  }

  /** Notes that what is below this step of the playbook stands in a file of its own. */
  mount(at: Path, source: Source): void {
    this.#mounts.push({ at, source })
  }

  /** The file in which something stands that a path of the playbook means, and where in it. */
  placeOf(path: Path): { readonly path: Path; readonly source: Source } | undefined {
    const [nearest] = this.#mounts
      .filter(
        ({ at }) =>
          at.every((key, i) => path[i] === key) && ['steps', 'vars'].includes(String(path[at.length])),
      )
      .sort((a, b) => b.at.length - a.at.length)
    return nearest && { path: path.slice(nearest.at.length), source: nearest.source }
  }

  #parse(name: string): Source | undefined {
    const content = this.#read(name)
    if (typeof content === 'string') return undefined
    const source = decodeText(content)
    const at = { file: join(dirname(this.#playbook), name), source, lines: linesOf(source) }
    const { root, problems } = parseYaml(source)
    // A file without values is one with none.
    const wrong = problems.filter(({ code }) => code !== 'RB0105')
    for (const problem of wrong)
      this.diagnostics.push(
        diagnosticAt(at, problem.range, { ...problem, severity: severityOf(problem.code) }),
      )
    return root && { ...at, root }
  }
}
