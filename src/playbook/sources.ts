import { dirname, join, normalize } from 'node:path'
import { getFindingDoc } from '../findings/registry.ts'
import { tryDecodeText } from '../plan/encoding.ts'
import { type Diagnostic, createDiagnostic } from './diagnostic.ts'
import { type Lines, findLineStarts } from './lines.ts'
import { type ReadLocal, inspectLocalFile } from './localFile.ts'
import { findFilesMatchingPathTemplate } from './matchingFiles.ts'
import type { Path, LocatedNode } from './placed.ts'
import type { Problem, ReportFinding, UnlocatedProblem } from './problem.ts'
import { type GitSource, locateCheckout } from './stepLock.ts'
import { parseYaml, EMPTY_FILE_CODE } from './yaml.ts'

/** A parsed YAML or JSON file with the source positions of its values. */
export interface Source {
  readonly file: string
  readonly source: string
  readonly lines: Lines
  readonly root: LocatedNode
}

/** Loads and caches the variable files and step files that a playbook includes, and collects their syntax errors. */
export class Sources {
  readonly diagnostics: Diagnostic[] = []
  /** Git repositories from which the playbook includes steps, whether or not they are pinned in the lock file. */
  readonly gitSources: GitSource[] = []
  readonly #checkouts = new Map<string, string | UnlocatedProblem>()
  readonly #bundle: string
  readonly #read: ReadLocal
  readonly #playbook: string
  readonly #mounts: { readonly at: Path; readonly source: Source }[] = []
  readonly #loaded = new Map<string, Source | undefined>()

  constructor(playbook: string, read: ReadLocal, bundle = 'bundle') {
    this.#bundle = bundle
    this.#playbook = playbook
    this.#read = read
  }

  /** Loads an included file, or returns undefined if it is unusable. Read errors are reported at the playbook key `path`. */
  open(name: string, path: Path, report: ReportFinding): Source | undefined {
    if (this.#loaded.has(name)) return this.#loaded.get(name)
    const text = this.readText(name, path, report)
    const source = text === '' ? undefined : this.#parse(name, text)
    this.#loaded.set(name, source)
    return source
  }

  readText(name: string, path: Path, report: ReportFinding): string {
    const { problem } = inspectLocalFile(name, 'text', this.#read)
    if (problem !== undefined) report(problem.code, path, problem.message, problem.help)
    const content = this.#read(name)
    if (problem !== undefined || typeof content === 'string') return ''
    const text = tryDecodeText(content, `file '${name}'`)
    if (typeof text === 'string') return text
    report('RB0136', path, text.message, 'save it as UTF-8')
    // The encoding error blocks `runbook apply`, but backups and repairs must still work.
    // They can use the garbled text, because earlier runbook versions set up the hosts from the same garbled text.
    return text.garbledText
  }

  /** Returns the local checkout of a git repository at its locked commit. Reports an error if there is none. */
  locate({ git, version }: GitSource, path: Path, report: ReportFinding): string | undefined {
    const found = this.#checkouts.getOrInsertComputed(`${git} ${version}`, () => {
      this.gitSources.push({ git, version })
      return locateCheckout({ git, version }, this.#read, this.#bundle)
    })
    if (typeof found === 'string') return found
    report(found.code, path, found.message, found.help)
    return undefined
  }

  /**
   * Checks that steps included from git use only files of their own repository. The lock file's checksum covers no other files.
   */
  checkStaysInRepository(from: string, file: string, path: Path, report: ReportFinding): boolean {
    const folders = [...this.#checkouts.values()].filter(folder => typeof folder === 'string')
    const root = folders.find(folder => from.startsWith(`${folder}/`))
    if (root === undefined || `${normalize(file)}/`.startsWith(`${root}/`)) return true
    const message = `'${normalize(file)}' is outside the git repository that these steps come from`
    report('RB0243', path, message, "put the file into that repository, or pass its text under 'with'")
    return false
  }

  /** Lists the existing files that match a path, in which `${{ … }}` expressions act as wildcards. */
  listExisting(name: string): readonly string[] {
    return findFilesMatchingPathTemplate(name, this.#read).filter(
      file => this.#read.size?.(file) !== undefined,
    )
  }

  listContents(): readonly unknown[] {
    return [...this.#loaded.values()].map(source => source?.root.value)
  }

  /** Records that a section of the playbook comes from an included file, so that errors can point to that file. */
  mount(at: Path, source: Source): void {
    this.#mounts.push({ at, source })
  }

  /** For a key path in the playbook, returns the included file that defines it and the key path within that file. */
  placeOf(path: Path): { readonly path: Path; readonly source: Source } | undefined {
    const [nearest] = this.#mounts
      .filter(
        ({ at }) =>
          at.every((key, i) => path[i] === key) &&
          ['steps', 'services', 'vars', 'varsFiles'].includes(String(path[at.length])),
      )
      .sort((a, b) => b.at.length - a.at.length)
    return nearest && { path: path.slice(nearest.at.length), source: nearest.source }
  }

  addProblem(origin: Omit<Source, 'root'>, problem: Problem): void {
    const { severity } = getFindingDoc(problem.code)
    this.diagnostics.push(createDiagnostic(origin, problem.range, { ...problem, severity }))
  }

  #parse(name: string, source: string): Source | undefined {
    const at = { file: join(dirname(this.#playbook), name), source, lines: findLineStarts(source) }
    const { root, problems } = parseYaml(source)
    for (const problem of problems) if (problem.code !== EMPTY_FILE_CODE) this.addProblem(at, problem)
    return root && { ...at, root }
  }
}
