import { dirname, join, normalize } from 'node:path'
import { getOrCompute } from '../plan/cached.ts'
import { decodeText } from '../plan/encoding.ts'
import type { createFindingFactory } from '../plan/finder.ts'
import type { Finding } from '../plan/finding.ts'
import { type Diagnostic, createDiagnostic } from './diagnostic.ts'
import { type Lines, findLineStarts } from './lines.ts'
import { pinFile, type ReadLocal } from './localFile.ts'
import { findFilesMatchingPathTemplate } from './matchingFiles.ts'
import { getSeverity } from './pages.ts'
import type { Path, LocatedNode } from './placed.ts'
import { type GitSource, locateCheckout, type PinProblem } from './stepLock.ts'
import { parseYaml } from './yaml.ts'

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
  /** The repositories that `uses` names, whether or not they are pinned. */
  readonly gitSources: GitSource[] = []
  readonly #checkouts = new Map<string, string | PinProblem>()
  readonly #bundle: string
  readonly #read: ReadLocal
  readonly #playbook: string
  readonly #find: ReturnType<typeof createFindingFactory>
  readonly #mounts: { readonly at: Path; readonly source: Source }[] = []
  readonly #known = new Map<string, Source | undefined>()

  constructor(
    playbook: string,
    read: ReadLocal,
    find: ReturnType<typeof createFindingFactory>,
    bundle = 'bundle',
  ) {
    this.#bundle = bundle
    this.#playbook = playbook
    this.#read = read
    this.#find = find
  }

  /**
   * Loads a file. Returns undefined if the file is unreadable, invalid or empty.
   * @param name file path relative to the playbook
   * @param path playbook key that names the file, where errors are reported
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

  /**
   * Returns the local folder with a git repository's files at the locked commit.
   * Reports an error if there is no such folder.
   */
  locate({ git, version }: GitSource, path: Path, findings: Finding[]): string | undefined {
    const found = getOrCompute(this.#checkouts, `${git} ${version}`, () => {
      this.gitSources.push({ git, version })
      return locateCheckout({ git, version }, this.#read, this.#bundle)
    })
    if (typeof found === 'string') return found
    findings.push(this.#find(found.code, path, found.message, found.help))
    return undefined
  }

  /**
   * Checks that a step file from a git repository refers only to files in that repository, since the lock file
   * covers no others.
   * Otherwise reports an error and returns false.
   */
  mayName(from: string, file: string, path: Path, findings: Finding[]): boolean {
    const folders = [...this.#checkouts.values()].filter(folder => typeof folder === 'string')
    const root = folders.find(folder => from.startsWith(`${folder}/`))
    if (root === undefined || `${normalize(file)}/`.startsWith(`${root}/`)) return true
    const message = `'${normalize(file)}' is outside the git repository that these steps come from`
    findings.push(
      this.#find('RB0243', path, message, "put the file into that repository, or pass its text under 'with'"),
    )
    return false
  }

  /** Lists the existing files that a name could refer to. The name may contain expressions. */
  listExisting(name: string): readonly string[] {
    return findFilesMatchingPathTemplate(name, this.#read).filter(
      file => this.#read.size?.(file) !== undefined,
    )
  }

  /** Returns the content of every file that has been loaded. */
  listContents(): readonly unknown[] {
    return [...this.#known.values()].map(source => source?.root.value)
  }

  /** Records that the content below this playbook path was loaded from a separate file. */
  mount(at: Path, source: Source): void {
    this.#mounts.push({ at, source })
  }

  /** Maps a playbook path to the included file that defines it and the path within that file. */
  placeOf(path: Path): { readonly path: Path; readonly source: Source } | undefined {
    const [nearest] = this.#mounts
      .filter(
        ({ at }) =>
          at.every((key, i) => path[i] === key) &&
          ['steps', 'vars', 'varsFiles'].includes(String(path[at.length])),
      )
      .sort((a, b) => b.at.length - a.at.length)
    return nearest && { path: path.slice(nearest.at.length), source: nearest.source }
  }

  #parse(name: string): Source | undefined {
    const content = this.#read(name)
    if (typeof content === 'string') return undefined
    const source = decodeText(content)
    const at = { file: join(dirname(this.#playbook), name), source, lines: findLineStarts(source) }
    const { root, problems } = parseYaml(source)
    // Ignore the "empty file" error (RB0105), since included files may be empty.
    const wrong = problems.filter(({ code }) => code !== 'RB0105')
    for (const problem of wrong)
      this.diagnostics.push(
        createDiagnostic(at, problem.range, { ...problem, severity: getSeverity(problem.code) }),
      )
    return root && { ...at, root }
  }
}
