import { sha256Hex } from '../plan/canonical.ts'
import type { TreeEntry } from './localFile.ts'
import type { Path } from './placed.ts'
import type { ReportFinding } from './problem.ts'
import { type Actions, resolveStepActions, type LocalFileAccess } from './resolveActions.ts'
import type { FileSpec, StepSpec } from './steps.ts'

type FileKeys = NonNullable<Actions['file']>

/** Maximum number of files in a copied folder. More would make the plan unreadable. */
const MAX_FILES = 1000

/** Expands a folder copy into one step per file, subfolder and link, so that the plan shows which entries change. */
export function expandFolderCopy(
  step: StepSpec,
  keys: FileKeys,
  tree: readonly TreeEntry[],
  path: Path,
  files: LocalFileAccess,
  report: ReportFinding,
): StepSpec {
  const { name, hosts, onceAmong, before, after, when, forEach, tags, risk, retries, retryDelaySeconds } =
    step
  const { source = '', path: to, mode, prune, ...more } = keys
  const here = [...path, 'file', 'source']
  const conflictingKey = (['state', 'content', 'target', 'validate', 'extract'] as const).find(
    key => more[key] !== undefined,
  )
  if (conflictingKey !== undefined) {
    const message = `'${source}' is a folder, so it cannot be used with '${conflictingKey}'`
    report('RB0228', [...path, 'file', conflictingKey], message, `delete '${conflictingKey}'`)
  }
  if (step.confirm !== undefined)
    report(
      'RB0903',
      [...path, 'confirm'],
      "a step that copies a folder cannot have 'confirm'",
      "put a 'pause' before it",
    )
  if (tree.length === 0 || tree.length > MAX_FILES) {
    const message =
      tree.length === 0
        ? `folder '${source}' is empty`
        : `folder '${source}' has more than ${MAX_FILES} files`
    report('RB0228', here, message, "pack the folder into an archive, and use 'extract'")
  }
  const owners = {
    ...(more.owner !== undefined && { owner: more.owner }),
    ...(more.group !== undefined && { group: more.group }),
  }
  const names = appendHashToNamesWithCollidingSlugs(tree.map(entry => entry.name))
  const placement = {
    hosts,
    ...(onceAmong && { onceAmong }),
    ...(before !== undefined && { before }),
    ...(after !== undefined && { after }),
  }
  const inherited = {
    ...placement,
    ...(risk !== undefined && { risk }),
    ...(retries !== undefined && { retries }),
    ...(retryDelaySeconds !== undefined && { retryDelaySeconds }),
  }
  const folderMode = mode !== undefined && { mode: addExecuteWhereReadable(mode) }
  const toFileAction = ({
    name: entryName,
    kind,
    target = '',
    runs,
  }: TreeEntry): FileKeys & Pick<FileSpec, 'isExecutable'> => {
    const destination = `${to.replace(/\/+$/, '')}/${entryName}`
    if (kind === 'link') return { path: destination, state: 'link', target }
    const common = { path: destination, ...owners }
    if (kind === 'folder') return { ...common, state: 'directory', ...folderMode }
    const localFile = `${source.replace(/\/+$/, '')}/${entryName}`
    return {
      ...common,
      source: localFile,
      ...(mode !== undefined && { mode }),
      ...(runs && { isExecutable: true }),
    }
  }
  const steps = tree.slice(0, MAX_FILES).map((entry, i): StepSpec => ({
    name: `${name} ${names[i] ?? ''}`,
    ...inherited,
    actions: resolveStepActions({ file: toFileAction(entry) }, path, files),
  }))
  const pruneStep: StepSpec = {
    name: `${name}: nothing else`,
    ...inherited,
    actions: [{ kind: 'file', state: 'directory', path: to, keep: tree.map(entry => entry.name) }],
  }
  return {
    name,
    ...placement,
    ...(when !== undefined && { when }),
    ...(forEach !== undefined && { forEach }),
    ...(tags !== undefined && { tags }),
    actions: [],
    steps: prune === true ? [...steps, pruneStep] : steps,
  }
}

/** Adds the execute bit wherever the read bit is set, because folders need both. */
function addExecuteWhereReadable(octalMode: string): string {
  const addExecuteBit = (readableDigit: string): string => String(Number(readableDigit) | 1)
  return octalMode.replace(/[0-7]{3}$/, permissions => permissions.replaceAll(/[4-7]/g, addExecuteBit))
}

function appendHashToNamesWithCollidingSlugs(names: readonly string[]): readonly string[] {
  const slugify = (name: string): string =>
    name
      .toLowerCase()
      .replaceAll(/[^\p{L}\p{M}\p{N}]+/gu, '-')
      .replaceAll(/^-|-$/g, '')
  const namesBySlug = Map.groupBy(names, slugify)
  const isUniqueSlug = (slug: string): boolean => slug !== '' && namesBySlug.get(slug)?.length === 1
  return names.map(name => (isUniqueSlug(slugify(name)) ? name : `${name} (${sha256Hex(name).slice(0, 6)})`))
}
