import type { Value } from '../../plan/step.ts'
import type { FileSpec } from '../../playbook/steps.ts'
import type { Action, Deed, Site } from './action.ts'
import { isLater } from './data.ts'
import { answerLinks, linkDeed, linkFact } from './link.ts'
import { invalidKeys, invalidValue, type Mistake } from './mistake.ts'
import { sent } from './sent.ts'
import { answerOthers, othersFact, pruneDeed, touchedByPrune } from './prune.ts'
import { memberOf, unpacked } from './unpack.ts'
import { testedWrite } from './tested.ts'
import { absoluteFile, fileSays, handOver, pathFact, placing, placingIs } from './paths.ts'

/** System folders that `state: absent` refuses to delete. */
const kept = [
  '/var/lib',
  '/var/log',
  '/var/run',
  '/usr/bin',
  '/usr/lib',
  '/usr/sbin',
  '/usr/share',
  '/usr/local',
  '/etc/systemd',
]

function fileDeed(rawSpec: FileSpec, context: Site, at: Mistake['path']): Deed {
  const { host, read } = context
  if (rawSpec.keep !== undefined) return pruneDeed(rawSpec, context, at)
  const spec = withSource(rawSpec, context, at)
  if (spec.extract !== undefined) return extractDeed(spec, spec.extract, context, at)
  if (spec.state !== 'file' && (spec.content !== undefined || spec.source !== undefined))
    throw invalidKeys(
      [...at, 'state'],
      `a path that is '${spec.state}' has no content`,
      "delete 'content' and 'source', or the 'state'",
    )
  if (spec.validate !== undefined && (spec.state !== 'file' || spec.source?.bytes !== undefined))
    throw invalidKeys(
      [...at, 'validate'],
      spec.state === 'file'
        ? 'a file that is large or no text is checked by its digest alone'
        : `a path that is '${spec.state}' has no text to test`,
      "delete 'validate'",
    )
  if (spec.state === 'link') return linkDeed(spec, context, at)
  if (spec.target !== undefined)
    throw invalidKeys([...at, 'target'], "only a link has a 'target'", "add 'state: link'")
  if (spec.state === 'directory') {
    const target = placing(spec, '0755', context, at)
    const { path, mode } = target
    return {
      // The trailing slash follows a symlink to a folder, which /var/lib/docker often is.
      goal: [
        {
          fact: pathFact.name,
          host,
          args: { path: `${path}/` },
          is: { kind: 'directory', ...placingIs(target) },
        },
      ],
      // Use five digits. With fewer, the folder keeps a setgid bit inherited from its parent.
      run: [
        { exec: { argv: ['install', '-d', '-m', `0${mode}`, path] }, timeoutSeconds: 30 },
        ...handOver(target),
      ],
      withinSeconds: 5,
      takes: { p50Seconds: 1, p90Seconds: 2 },
    }
  }
  if (spec.state === 'absent') {
    const { path } = placing(spec, '0644', context, at)
    if (/^\/[^/]*$/.test(path) || kept.includes(path))
      throw invalidValue(
        [...at, 'path'],
        `'${path}' is protected and cannot be removed`,
        'name a path inside it; system folders are never deleted as a whole',
      )
    return {
      goal: [{ fact: pathFact.name, host, args: { path }, is: null }],
      run: [{ exec: { argv: ['rm', '-rf', '--one-file-system', '--', path] }, timeoutSeconds: 300 }],
      withinSeconds: 5,
      takes: { p50Seconds: 1, p90Seconds: 5 },
    }
  }
  if ((spec.content === undefined) === (spec.source === undefined))
    throw invalidKeys(
      at,
      "a file has either 'content' or 'source'",
      "write its text under 'content', or name a file beside the playbook under 'source'",
    )
  if (spec.source?.bytes !== undefined) return sent(spec.source, spec.source.bytes, spec, context, at)
  const content: Value = spec.source ?? read.value(spec.content ?? '', [...at, 'content'])
  return written(content, spec, context, at)
}

/** Builds a step that uploads a local archive and extracts a member. @throws StepError, UndecidedError */
function extractDeed(spec: FileSpec, extract: string, context: Site, at: Mistake['path']): Deed {
  const member = memberOf(context.read.text(extract, [...at, 'extract']), [...at, 'extract'])
  const { source } = spec
  if (source?.bytes === undefined || spec.state !== 'file' || spec.validate !== undefined)
    throw invalidKeys(
      [...at, 'extract'],
      "'extract' goes with an archive under 'source'",
      'a tar or zip beside the playbook; one from the web is a `download`',
    )
  const target = placing(spec, '0644', context, at)
  const archive = { ...spec, path: target.path }
  const [send] = sent(source, source.bytes, archive, context, at).run.flatMap(op =>
    'send' in op ? [op] : [],
  )
  if (send === undefined) throw new Error(`${source.file} is not sent`)
  const mode = spec.mode === undefined ? '' : target.mode
  const { goal, op } = unpacked(target, mode, { part: send.to, sha256: source.sha256, member }, context.host)
  return { goal, run: [send, op], withinSeconds: 30, takes: { p50Seconds: 5, p90Seconds: 60 } }
}

/** Selects the source file for this host when `source` contains an expression. @throws StepError, UndecidedError */
function withSource({ sourceOf, ...spec }: FileSpec, { read }: Site, at: Mistake['path']): FileSpec {
  if (sourceOf === undefined) return spec
  const here = [...at, 'source']
  const name = read.text(sourceOf.name, here)
  const source = sourceOf.files.find(({ file }) => file === name)
  // The file name depends on an unknown machine, so show the unresolved name in place of the content.
  if (source === undefined && 'unseen' in read) return { ...spec, content: name }
  if (source === undefined)
    throw invalidKeys(
      here,
      `file '${name}' is not there`,
      'paths are relative to the playbook; an expression stands for a name, and not for a folder with one',
    )
  return { ...spec, source }
}

/** Builds a step that writes a text file. The default mode is 0600 if the text contains a secret, else 0644. */
export function written(
  content: Value,
  spec: Parameters<typeof placing>[0] & Pick<FileSpec, 'validate'>,
  context: Site,
  at: Mistake['path'],
): Deed {
  const isPublic = typeof content === 'string' || 'file' in content || isLater(content)
  const target = placing(spec, isPublic ? '0644' : '0600', context, at, absoluteFile)
  return {
    goal: [fileSays(target, content, context.host)],
    run: [
      ...(spec.validate === undefined
        ? [{ write: target.path, content, mode: target.mode }]
        : testedWrite(target, content, spec.validate, context, [...at, 'validate'])),
      ...handOver(target),
    ],
    withinSeconds: 5,
    takes: { p50Seconds: 1, p90Seconds: 3 },
  }
}

export const file: Action<FileSpec> = {
  title: 'Create or remove a file or folder',
  does: 'Writes a file from inline content or a local source file, and sets mode, owner and group. A source folder becomes one step per file, and `extract` unpacks an archive. `state: link` makes a symbolic link, `state: absent` deletes the path.',
  care: 'An existing file is replaced atomically.',
  facts: [linkFact, othersFact],
  draft: fileDeed,
  touches: draft => touchedByPrune(draft) ?? { goalPaths: true },
  deletesData: spec => spec.state === 'absent' || spec.keep !== undefined,
  simulate: (line, host, estate) => answerLinks(line, host, estate) ?? answerOthers(line, host, estate),
}
