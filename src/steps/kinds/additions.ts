/**
 * Each host records the SSH keys and groups that a playbook has added to its users, so that runbook can remove them again.
 * An item is 'group NAME' or 'key BASE64'.
 */
import { comparisonShellCheck } from './shellChecks.ts'
import { embedScript } from '../../embed/script.ts'
import { exit } from '../../os/exit.ts'
import {
  type InstantSimulator,
  parseComparisonScriptOutput,
  parseScriptCall,
  scriptCommand,
} from '../../os/scriptCall.ts'
import { getProperty, stringOrEmpty } from '../../os/text.ts'
import type { Fact } from '../../plan/fact.ts'
import type { Command, Json, Op, Step } from '../../plan/step.ts'
import { getMutableSimulatedHostState, readSimulatedHostState } from './simulatedState.ts'

const SCRIPT_NAME = 'runbook-step-additions'
const SCRIPT = embedScript('steps/kinds/additions.sh')

/**
 * `name` is the user's name. `items` has one line per entry, either 'group NAME' or 'key BASE64', optionally followed by a
 * comment.
 */
export type AdditionArgs = { readonly playbook: string; readonly name: string; readonly items: string }
export type Addition = { readonly name: string; readonly item: string; readonly comment: string }

function buildCommand(how: string, args: Json | undefined): Command {
  const words = ['playbook', 'name', 'items'].map(key => stringOrEmpty(getProperty(args, key)))
  return scriptCommand(SCRIPT, SCRIPT_NAME, [how, ...words])
}

export function buildAdditionsOp(how: 'note' | 'revoke', args: AdditionArgs): Op {
  return { exec: buildCommand(how, args), timeoutSeconds: 60 }
}

const withoutComment = (line: string): string => line.split(' ', 2).join(' ')

/** Converts a line of authorized_keys to the form 'key BASE64 COMMENT'. */
export function formatKeyItem(line: string): string {
  return `key ${/ (AAAA[A-Za-z0-9+/=]+(?: .*)?)$/.exec(line.trim())?.[1] ?? ''}`
}

/** Lists the group memberships and SSH keys that a `user` step gives to its user. */
export function listWantedItems({ run }: Step): readonly Omit<Addition, 'comment'>[] {
  return run.flatMap(op => {
    const [, , , scriptName, , , name, items] = 'exec' in op ? op.exec.argv : []
    if (scriptName !== SCRIPT_NAME || typeof name !== 'string' || typeof items !== 'string') return []
    return items.split('\n').map(line => ({ name, item: withoutComment(line) }))
  })
}

const RECORD_LINE = /^([A-Za-z_][\w.-]*\$?) (group [A-Za-z_][\w.-]*\$?|key AAAA[A-Za-z0-9+/=]+)(?: (.*))?$/gm

export const additionsFact: Fact<readonly Addition[]> = {
  name: 'step.additions',
  about:
    'The SSH keys and groups that the playbook args {playbook} has added to users: [{name, item, comment}].',
  scope: 'host',
  volatile: true,
  quick: true,
  probe: args => buildCommand('all', args),
  parse({ code, stdout }) {
    if (code !== 0) return undefined
    return [...stdout.matchAll(RECORD_LINE)].map(([, name = '', item = '', comment = '']) => ({
      name,
      item,
      comment,
    }))
  },
}

export const sharedAdditionsFact: Fact<'same' | 'other'> = {
  name: 'step.sharedAdditions',
  about:
    "Some SSH keys or groups (args {items}) of the user args {name} may have been added by another playbook. Whether the playbook args {playbook} is recorded as needing them too: 'same' or 'other'.",
  scope: 'host',
  quick: true,
  probe: args => buildCommand('look', args),
  parse: parseComparisonScriptOutput,
  shellCheck: comparisonShellCheck,
}

export const droppedAdditionsFact: Fact<
  Readonly<Record<'recorded' | 'shared' | 'needed', readonly string[]>>
> = {
  name: 'step.droppedAdditions',
  about:
    "Sorts the SSH keys and groups (args {items}) of the user args {name} into {recorded, shared, needed}: added by the playbook args {playbook}, also wanted by another playbook, and needed for runbook's own login.",
  scope: 'host',
  probe: args => ({ ...buildCommand('judge', args), needsLoginKeys: true }),
  parse({ code, stdout }) {
    const list = (word: string): readonly string[] =>
      stdout
        .split('\n')
        .filter(line => line.startsWith(`${word} `))
        .map(line => line.slice(word.length + 1))
    return code === 0
      ? { recorded: list('recorded'), shared: list('shared'), needed: list('needed') }
      : undefined
  },
}

/**
 * Simulates the script that tracks which SSH keys and groups a playbook has added to a user. Logging in to a simulated host never
 * depends on a key or group, so removing one cannot lock runbook out.
 */
export const simulateAdditions: InstantSimulator = (line, host, simulation) => {
  const script = parseScriptCall(line)
  if (script?.name !== SCRIPT_NAME) return undefined
  const [how, playbook = '', name = '', items = ''] = script.args
  const { additions = [], users } = readSimulatedHostState(simulation, host)
  const print = (lines: readonly string[]) => exit(0, lines.map(text => `${text}\n`).join(''))
  if (how === 'all')
    return print(additions.filter(one => one.playbook === playbook).map(one => `${one.name} ${one.line}`))
  const isRecordOf = (record: (typeof additions)[number], text: string): boolean =>
    record.name === name && withoutComment(record.line) === withoutComment(text)
  const isMine = (text: string) => additions.some(one => isRecordOf(one, text) && one.playbook === playbook)
  const isShared = (text: string) => additions.some(one => isRecordOf(one, text) && one.playbook !== playbook)
  const given = items.split('\n').filter(text => text !== '')
  const [mine, unrecorded] = [given.filter(isMine), given.filter(text => !isMine(text))]
  if (how === 'look') return print([unrecorded.some(isShared) ? 'other' : 'same'])
  if (how === 'judge')
    return print([
      ...mine.map(text => `recorded ${text}`),
      ...mine.filter(isShared).map(text => `shared ${text}`),
    ])
  const state = getMutableSimulatedHostState(simulation, host)
  const files = simulation.hosts[host]?.files ?? {}
  const user = state.users[name]
  const keysPath = `${users[name]?.home}/.ssh/authorized_keys`
  const keyLines = files[keysPath]?.content.split('\n') ?? []
  if (how === 'note') {
    const present = [...(user?.groups ?? []).map(group => `group ${group}`), ...keyLines.map(formatKeyItem)]
    const isNew = (text: string) => !present.map(withoutComment).includes(withoutComment(text))
    const noted = unrecorded.filter(text => isShared(text) || isNew(text))
    state.additions = [...additions, ...noted.map(text => ({ playbook, name, line: text }))]
    return exit(0)
  }
  const removed = mine.filter(text => !isShared(text))
  if (user) user.groups = user.groups.filter(group => !removed.includes(`group ${group}`))
  const keptKeys = keyLines.filter(text => !removed.includes(withoutComment(formatKeyItem(text))))
  if (files[keysPath]) files[keysPath] = { ...files[keysPath], content: keptKeys.join('\n') }
  state.additions = additions.filter(
    one => one.playbook !== playbook || !mine.some(text => isRecordOf(one, text)),
  )
  return exit(0)
}
