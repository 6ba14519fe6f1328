import type { Value } from '../../plan/step.ts'
import type { FileSpec } from '../../playbook/steps.ts'
import type { Action, Deed, Site } from './action.ts'
import { isLater } from './data.ts'
import { answerLinks, linkDeed, linkFact } from './link.ts'
import { Mistake } from './mistake.ts'
import { sent } from './sent.ts'
import { answerOthers, othersFact, pruneDeed, touchedByPrune } from './prune.ts'
import { memberOf, unpacked } from './unpack.ts'
import { testedWrite } from './tested.ts'
import { absoluteFile, fileSays, handOver, pathFact, placing, placingIs } from './paths.ts'

/** Folders that no step takes away. */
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

/** A file with a text, a folder, or nothing at a path. @throws Mistake, Undecided */
function fileDeed(as: FileSpec, site: Site, at: Mistake['path']): Deed {
  const { host, read } = site
  if (as.keep !== undefined) return pruneDeed(as, site, at)
  const spec = withSource(as, site, at)
  if (spec.extract !== undefined) return extractDeed(spec, spec.extract, site, at)
  if (spec.state !== 'file' && (spec.content !== undefined || spec.source !== undefined))
    throw new Mistake(
      'RB0903',
      [...at, 'state'],
      `a path that is '${spec.state}' has no content`,
      "delete 'content' and 'source', or the 'state'",
    )
  if (spec.validate !== undefined && (spec.state !== 'file' || spec.source?.bytes !== undefined))
    throw new Mistake(
      'RB0903',
      [...at, 'validate'],
      spec.state === 'file'
        ? 'a file that is large or no text is checked by its digest alone'
        : `a path that is '${spec.state}' has no text to test`,
      "delete 'validate'",
    )
  if (spec.state === 'link') return linkDeed(spec, site, at)
  if (spec.target !== undefined)
    throw new Mistake('RB0903', [...at, 'target'], "only a link has a 'target'", "add 'state: link'")
  if (spec.state === 'directory') {
    const place = placing(spec, '0755', site, at)
    const { path, mode } = place
    return {
      // With the slash a link to a folder is that folder, as /var/lib/docker often is.
      goal: [
        {
          fact: pathFact.name,
          host,
          args: { path: `${path}/` },
          is: { kind: 'directory', ...placingIs(place) },
        },
      ],
      // Five digits: with fewer a folder keeps the group bit that it has from the one above it.
      run: [
        { exec: { argv: ['install', '-d', '-m', `0${mode}`, path] }, timeoutSeconds: 30 },
        ...handOver(place),
      ],
      withinSeconds: 5,
      takes: { p50Seconds: 1, p90Seconds: 2 },
    }
  }
  if (spec.state === 'absent') {
    const { path } = placing(spec, '0644', site, at)
    if (/^\/[^/]*$/.test(path) || kept.includes(path))
      throw new Mistake(
        'RB0907',
        [...at, 'path'],
        `'${path}' is not taken away`,
        'name what lies in it; a whole system folder is never meant',
      )
    return {
      goal: [{ fact: pathFact.name, host, args: { path }, is: null }],
      run: [{ exec: { argv: ['rm', '-rf', '--one-file-system', '--', path] }, timeoutSeconds: 300 }],
      withinSeconds: 5,
      takes: { p50Seconds: 1, p90Seconds: 5 },
    }
  }
  if ((spec.content === undefined) === (spec.source === undefined))
    throw new Mistake(
      'RB0903',
      at,
      "a file has either 'content' or 'source'",
      "write its text under 'content', or name a file beside the playbook under 'source'",
    )
  if (spec.source?.bytes !== undefined) return sent(spec.source, spec.source.bytes, spec, site, at)
  const content: Value = spec.source ?? read.value(spec.content ?? '', [...at, 'content'])
  return written(content, spec, site, at)
}

/** What an archive beside the playbook has. @throws Mistake, Undecided */
function extractDeed(spec: FileSpec, words: string, site: Site, at: Mistake['path']): Deed {
  const member = memberOf(site.read.text(words, [...at, 'extract']), [...at, 'extract'])
  const { source } = spec
  if (source?.bytes === undefined || spec.state !== 'file' || spec.validate !== undefined)
    throw new Mistake(
      'RB0903',
      [...at, 'extract'],
      "'extract' goes with an archive under 'source'",
      'a tar or zip beside the playbook; one from the web is a `download`',
    )
  const place = placing(spec, '0644', site, at)
  const archive = { ...spec, path: place.path }
  const [send] = sent(source, source.bytes, archive, site, at).run.flatMap(op => ('send' in op ? [op] : []))
  if (send === undefined) throw new Error(`${source.file} is not sent`)
  const mode = spec.mode === undefined ? '' : place.mode
  const { goal, op } = unpacked(place, mode, { part: send.to, sha256: source.sha256, member }, site.host)
  return { goal, run: [send, op], withinSeconds: 30, takes: { p50Seconds: 5, p90Seconds: 60 } }
}

/** The file that is meant on this host. @throws Mistake, Undecided */
function withSource({ sourceOf, ...spec }: FileSpec, { read }: Site, at: Mistake['path']): FileSpec {
  if (sourceOf === undefined) return spec
  const here = [...at, 'source']
  const name = read.text(sourceOf.name, here)
  const source = sourceOf.files.find(({ file }) => file === name)
  // It depends on a machine that was not seen: the name with its open places stands for the text.
  if (source === undefined && 'unseen' in read) return { ...spec, content: name }
  if (source === undefined)
    throw new Mistake(
      'RB0903',
      here,
      `file '${name}' is not there`,
      'paths are relative to the playbook; an expression stands for a name, and not for a folder with one',
    )
  return { ...spec, source }
}

/** Puts a text into its place. Texts with secrets are for root alone unless a mode is given. */
export function written(
  content: Value,
  spec: Parameters<typeof placing>[0] & Pick<FileSpec, 'validate'>,
  site: Site,
  at: Mistake['path'],
): Deed {
  const isOpen = typeof content === 'string' || 'file' in content || isLater(content)
  const place = placing(spec, isOpen ? '0644' : '0600', site, at, absoluteFile)
  return {
    goal: [fileSays(place, content, site.host)],
    run: [
      ...(spec.validate === undefined
        ? [{ write: place.path, content, mode: place.mode }]
        : testedWrite(place, content, spec.validate, site, [...at, 'validate'])),
      ...handOver(place),
    ],
    withinSeconds: 5,
    takes: { p50Seconds: 1, p90Seconds: 3 },
  }
}

export const file: Action<FileSpec> = {
  title: 'Create or remove a file or folder',
  does: 'Writes content from the playbook or a file beside it, with mode, owner and group. Of a folder each file is a step of its own, and an archive is unpacked with `extract`. `state: link` makes a symbolic link, `state: absent` removes what is there.',
  care: 'An existing file is replaced atomically.',
  facts: [linkFact, othersFact],
  deed: fileDeed,
  touches: deed => touchedByPrune(deed) ?? { goalPaths: true },
  deletesData: spec => spec.state === 'absent' || spec.keep !== undefined,
  answer: (line, host, estate) => answerLinks(line, host, estate) ?? answerOthers(line, host, estate),
}
