import { getFileAt, joinUnlessAbsolute, type PlaybookFiles } from './bases.ts'
import type { ReadLocal } from './localFile.ts'
import { type LocatedNode, mapMembers, type Path, withItems } from './placed.ts'
import { findSchemaAt } from './schemaAt.ts'

/** Matches the playbook keys that hold a path relative to the playbook. List indexes are left out, as in `steps.file.source`. */
const LOCAL_PATH_KEYS = [
  /^((hosts\..+|roles\.[^.]+)\.)?varsFiles(\.\w+)?$/,
  /^(bundle|bundleStore\.ca|docker\.install\.key|hostsFrom\.file|ucp\.license|stacks\.[^.]+\.files)$/,
  /^(ucp|dtr|registry)\.certificates\.(ca|cert)$/,
  /^registry\.tokenServer\.(rootCertBundle|jwks)$/,
  /^backup\.(to\.(directory|s3\.ca)|restic\.program\.file)$/,
  /^steps(\.(steps|rescue|always))*\.(uses|file\.source|template\.source|packageSource\.key)$/,
]

export function isLocalPathKey(keys: string): boolean {
  return LOCAL_PATH_KEYS.some(pattern => pattern.test(keys))
}

/**
 * A playbook can extend a base file in another folder, whose relative paths start from that folder. Rewrites those paths so that
 * they point to the same files when resolved from the playbook's folder.
 */
export function rebasePaths(root: LocatedNode, files: PlaybookFiles, read: ReadLocal): LocatedNode {
  const visit = (node: LocatedNode, path: Path): LocatedNode => {
    const { value, items, members } = node
    if (items !== undefined)
      return withItems(
        node,
        items.map((item, i) => visit(item, [...path, i])),
      )
    if (members !== undefined) return mapMembers(node, (member, name) => visit(member, [...path, name]))
    const { folder } = getFileAt(files, node.range)
    if (typeof value !== 'string' || value === '' || folder === '.') return node
    const keys = path.filter(key => typeof key === 'string').join('.')
    if (isLocalPathKey(keys)) return { ...node, value: joinUnlessAbsolute(folder, value) }
    const isSecret = findSchemaAt(path, root.value)?.pattern?.startsWith('^(env:') === true
    const rebase = (reference: string): string => rebaseSecret(reference, folder, read)
    const rebaseExpression = (expression: string): string => expression.replaceAll(SECRET_ARGUMENT, rebase)
    const rebased = isSecret ? rebase(value) : value.replaceAll(/\$\{\{.*?\}\}/gs, rebaseExpression)
    return { ...node, value: rebased }
  }
  return visit(root, [])
}

/** The reference in `secret("file:key.pem")`. */
const SECRET_ARGUMENT = /(?<=\bsecret\(\s*(["'])).+?(?=\1\s*\))/g

/**
 * Makes the file paths in an inherited secret, such as `file:key.pem`, relative to the playbook's folder.
 * This includes file arguments of a `cmd:` secret, because the command runs in the playbook's folder.
 */
export function rebaseSecret(reference: string, folder: string, read: ReadLocal): string {
  const rebase = (name: string): string => joinUnlessAbsolute(folder, name)
  if (!reference.startsWith('cmd:')) return reference.replace(/(?<=^(?:file|age):).+/s, rebase)
  const isFileInFolder = (word: string): boolean => read.size?.(rebase(word)) !== undefined
  return reference.replaceAll(/(?<=[\s='"])[\w./-]+(?=[\s'"]|$)/g, word =>
    isFileInFolder(word) ? rebase(word) : word,
  )
}
