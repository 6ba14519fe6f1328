/**
 * Reads a playbook and the chain of base files that it `extends`.
 * A source position is an offset into the concatenated text of all these files. That way an error can still name the file and
 * line of a value after the files have been merged.
 */
import { dirname, isAbsolute, join, resolve } from 'node:path'
import { tryDecodeText } from '../plan/encoding.ts'
import { findLineStarts, type Lines } from './lines.ts'
import { describeReadFailure, type ReadLocal } from './localFile.ts'
import { getNodeAt, type LocatedNode, type Range } from './placed.ts'
import type { Problem } from './problem.ts'
import { parseYaml } from './yaml.ts'

/** One of the YAML files that are merged into a playbook: the playbook itself, a file that it extends, or the `-i` inventory. */
export interface PlaybookFile {
  /** Path for messages. */
  readonly file: string
  /** The folder that contains this file, relative to the playbook's folder. */
  readonly folder: string
  readonly source: string
  readonly lines: Lines
  /** Offset at which this file starts when the texts of all the playbook's files are concatenated. */
  readonly offset: number
  /** Absent if the file is not valid YAML. */
  readonly root?: LocatedNode
  readonly problems: readonly Problem[]
}

/** A playbook's files, highest precedence first: the inventory (if any), the playbook, the file that it extends, and so on. */
export type PlaybookFiles = readonly [PlaybookFile, ...PlaybookFile[]]

/** Parses a playbook and the chain of files that it extends. If an `extends` cannot be followed, `problem` says why. */
export function readPlaybookFiles(
  source: string,
  file: string,
  read: ReadLocal,
  start = 0,
): { readonly files: PlaybookFiles; readonly problem?: Problem } {
  const files: [PlaybookFile, ...PlaybookFile[]] = [parseFile({ file, folder: '.', source, offset: start })]
  for (let [last] = files; ; files.push(last)) {
    const reference = last.root && getNodeAt(last.root, ['extends'])
    if (reference === undefined) return { files }
    const { value, range } = reference
    const refuse = (message: string, help: string) => ({
      files,
      problem: { code: 'RB0250' as const, message, help, range },
    })
    if (typeof value !== 'string' || value === '')
      return refuse("'extends' must be the path of one file", "write it as in 'extends: base.yml'")
    const name = joinUnlessAbsolute(last.folder, value)
    const baseFile = joinUnlessAbsolute(dirname(file), name)
    const circleStart = files.findIndex(earlier => resolve(earlier.file) === resolve(baseFile))
    if (circleStart >= 0) {
      const [first, ...others] = [...files.slice(circleStart).map(earlier => earlier.file), baseFile]
      const message = `${first} extends ${others.join(', which extends ')}`
      return refuse(message, "break the cycle: delete 'extends' from the base file")
    }
    const content = read(name)
    if (typeof content === 'string')
      return refuse(
        `the base '${value}' ${describeReadFailure(content)}`,
        "the path is relative to the file that has 'extends'",
      )
    const text = tryDecodeText(content, `the base '${value}'`)
    if (typeof text !== 'string') return refuse(text.message, 'save it as UTF-8')
    const offset = last.offset + last.source.length + 1
    last = parseFile({ file: baseFile, folder: dirname(name), source: text, offset })
    if (last.root !== undefined && last.root.members === undefined)
      return refuse(
        `the base '${value}' is not a YAML map of playbook keys`,
        "'extends' must name a full or partial playbook",
      )
  }
}

export function joinUnlessAbsolute(folder: string, name: string): string {
  return isAbsolute(name) ? name : join(folder, name)
}

export function joinSources(files: PlaybookFiles): string {
  return files.map(({ source }) => source).join('\n')
}

/** Returns the file that contains a source range. Ranges are offsets into the concatenated text of all the files. */
export function getFileAt(files: PlaybookFiles, { start }: Range): PlaybookFile {
  return files.findLast(({ offset }) => offset <= start) ?? files[0]
}

export function shiftRange({ start, end }: Range, offset: number): Range {
  return { start: start + offset, end: end + offset }
}

export function parseFile(text: Pick<PlaybookFile, 'file' | 'folder' | 'source' | 'offset'>): PlaybookFile {
  const { source, offset } = text
  const { root, problems } = parseYaml(source)
  return {
    ...text,
    lines: findLineStarts(source),
    problems: problems.map(problem => ({ ...problem, range: shiftRange(problem.range, offset) })),
    ...(root && { root: offset === 0 ? root : shiftNode(root, offset) }),
  }
}

function shiftNode({ value, range, by, members, items }: LocatedNode, offset: number): LocatedNode {
  const shiftedMembers = [...(members ?? [])].map(
    ([name, { key, node }]) =>
      [name, { key: shiftRange(key, offset), node: shiftNode(node, offset) }] as const,
  )
  return {
    value,
    range: shiftRange(range, offset),
    ...(by && { by: shiftRange(by, offset) }),
    ...(members && { members: new Map(shiftedMembers) }),
    ...(items && { items: items.map(item => shiftNode(item, offset)) }),
  }
}
