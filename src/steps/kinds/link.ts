import { exit } from '../../os/exit.ts'
import { scriptOp, createScriptProbe, parseScriptCall, type InstantSimulator } from '../../os/scriptCall.ts'
import type { Fact } from '../../plan/fact.ts'
import { isPathMissing } from '../../plan/pathProbe.ts'
import type { FileSpec } from '../../playbook/steps.ts'
import { invalidKeys, invalidValue, type KeyPath } from '../errors.ts'
import { readPath } from './paths.ts'
import { linkShellCheck } from './shellChecks.ts'
import { QUICK_STEP_TIMING, type StepDraft, type HostContext } from './stepKind.ts'

const READ_LINK_SCRIPT = 'stat -c %F -- "$1" || exit; readlink -- "$1" || :'
const READ_LINK_SCRIPT_NAME = 'runbook-step-link'
/** Creates a symlink. Arguments: target, path. An existing symlink to a folder is replaced, not followed. */
const SET_LINK_SCRIPT = `if [ -d "$2" ] && [ ! -L "$2" ]; then echo "$2 is a folder, so it was not replaced" >&2; exit 1; fi
mkdir -p -- "\${2%/*}/" && ln -sfn -- "$1" "$2"`
const SET_LINK_SCRIPT_NAME = 'runbook-step-link-set'

export const linkFact: Fact<{ readonly target: string }> = {
  name: 'step.link',
  about:
    'The target of the symlink at args {path}: {target}, which is empty if the path is not a link; null if the path does not exist.',
  scope: 'host',
  probe: createScriptProbe(READ_LINK_SCRIPT, READ_LINK_SCRIPT_NAME, ['path']),
  shellCheck: linkShellCheck,
  parse(result) {
    if (result.code !== 0) return isPathMissing(result) ? null : undefined
    return { target: result.stdout.split('\n').slice(1, -1).join('\n') }
  },
}

export function draftLinkStep(spec: FileSpec, { host, read }: HostContext, keyPath: KeyPath): StepDraft {
  const path = readPath(read, spec.path, [...keyPath, 'path'])
  if (spec.target === undefined)
    throw invalidKeys(
      keyPath,
      "a link needs 'target'",
      'write the path that the link points to, as in /srv/app/releases/4',
    )
  const target = read.text(spec.target, [...keyPath, 'target'])
  if (!/^[^\r\n]+$/.test(target))
    throw invalidValue([...keyPath, 'target'], `'${target}' is not a valid path`)
  for (const key of ['mode', 'owner', 'group'] as const)
    if (spec[key] !== undefined)
      throw invalidKeys(
        [...keyPath, key],
        `a link cannot have '${key}'`,
        "set it on the link's target instead",
      )
  return {
    goal: [{ fact: linkFact.name, host, args: { path }, is: { target } }],
    run: [scriptOp(SET_LINK_SCRIPT, SET_LINK_SCRIPT_NAME, [target, path], 30)],
    ...QUICK_STEP_TIMING,
  }
}

/** Simulates a symlink as a file with the content `-> TARGET`. */
export const simulateLinks: InstantSimulator = (line, host, simulation) => {
  const script = parseScriptCall(line)
  const files = simulation.hosts[host]?.files ?? {}
  if (script?.name === READ_LINK_SCRIPT_NAME) {
    const [path = ''] = script.args
    if (files[`${path}/`] !== undefined) return exit(0, 'directory\n')
    const file = files[path]
    if (file === undefined) return exit(1, '', `stat: cannot statx '${path}': No such file or directory\n`)
    const [, target] = /^-> (.*)$/.exec(file.content) ?? []
    return exit(0, target === undefined ? 'regular file\n' : `symbolic link\n${target}\n`)
  }
  if (script?.name !== SET_LINK_SCRIPT_NAME) return undefined
  const [target = '', path = ''] = script.args
  if (files[`${path}/`] !== undefined) return exit(1, '', `${path} is a folder, so it was not replaced\n`)
  files[path] = { content: `-> ${target}`, mode: '0777' }
  return exit(0)
}
