import type { CheckRole } from '../hosts/protocol/batchCalls.ts'
import type { RunStoreAction, LeaseAction } from '../hosts/agent/lease.ts'
import type { CommandLine } from '../hosts/session.ts'
import { type AgentCall, unescapeBytes } from '../hosts/protocol/calls.ts'

/**
 * Creates a streaming parser for the output of `encodeCall`. Each chunk of text returns the calls that it completes.
 * @throws SyntaxError on any other input
 */
export function createCallParser(): (text: string) => AgentCall[] {
  let rest = ''
  return text => {
    rest += text
    const calls: AgentCall[] = []
    for (;;) {
      const end = findLineEnd(rest)
      if (end === undefined) return calls
      calls.push(parseCall(rest.slice(0, end)))
      rest = rest.slice(end + 1)
    }
  }
}

/** Returns the index of the first newline outside quotes, or undefined if the line is incomplete. */
function findLineEnd(text: string): number | undefined {
  let from = 0
  for (;;) {
    const newline = text.indexOf('\n', from)
    const quoteAt = text.indexOf("'", from)
    if (newline === -1 && quoteAt === -1) return undefined
    if (newline !== -1 && (quoteAt === -1 || newline < quoteAt)) return newline
    if (text[quoteAt - 1] === '\\') {
      from = quoteAt + 1
      continue
    }
    const close = text.indexOf("'", quoteAt + 1)
    if (close === -1) return undefined
    from = close + 1
  }
}

export function parseShellWords(line: string): string[] {
  const words: string[] = []
  let at = 0
  while (at < line.length) {
    let word = ''
    const begin = at
    while (at < line.length && line[at] !== ' ') {
      if (line[at] === "'") {
        const close = line.indexOf("'", at + 1)
        if (close === -1) throw new SyntaxError('a quote is not closed')
        word += line.slice(at + 1, close)
        at = close + 1
      } else if (line.startsWith("\\'", at)) {
        word += "'"
        at += 2
      } else {
        const bare = /^[A-Za-z0-9_@%+=:,./-]+/.exec(line.slice(at, at + 4096))?.[0]
        if (bare === undefined) throw new SyntaxError(`unexpected character ${JSON.stringify(line[at])}`)
        word += bare
        at += bare.length
      }
    }
    if (at === begin) throw new SyntaxError('unexpected space')
    words.push(word)
    at += 1
  }
  return words
}

function parseCall(text: string): AgentCall {
  if (!text.startsWith('{ rb_') || !text.endsWith('; }'))
    throw new SyntaxError(`not a call: ${text.slice(0, 80)}`)
  const [name = '', ...words] = parseShellWords(text.slice(2, -3))
  const word = (at: number): string => {
    const found = words[at]
    if (found === undefined) throw new SyntaxError(`${name} has too few words`)
    return found
  }
  const number = (at: number): number => {
    const found = Number(word(at))
    if (!Number.isFinite(found) || found < 0)
      throw new SyntaxError(`${name}: ${JSON.stringify(word(at))} is not a number`)
    return found
  }
  switch (name) {
    case 'rb_hello':
      return { call: 'hello', nonce: word(0), env: Object.fromEntries(words.slice(1).map(splitAssignment)) }
    case 'rb_probe':
    case 'rb_joint':
    case 'rb_fallback':
      return {
        call: name === 'rb_probe' ? 'probe' : name === 'rb_joint' ? 'joint' : 'fallback',
        ...{ id: number(0), seconds: number(1), line: parseCommandLine(words.slice(2)) },
      }
    case 'rb_paths':
      return { call: 'paths', id: number(0), seconds: number(1), files: number(2), paths: words.slice(3) }
    case 'rb_job':
      return {
        call: 'job',
        id: number(0),
        name: decodeURIComponent(word(1)),
        seconds: number(2),
        line: parseCommandLine(words.slice(3)),
      }
    case 'rb_follow':
      return {
        call: 'follow',
        id: number(0),
        name: decodeURIComponent(word(1)),
        out: number(2),
        err: number(3),
        delays: words.slice(4).map(Number),
      }
    case 'rb_batch':
      return { call: 'batch', names: words.map(decodeURIComponent) }
    case 'rb_step':
      return { call: 'step' }
    case 'rb_there':
      return { call: 'there', role: parseCheckRole(word(0)), path: word(1) }
    case 'rb_see': {
      const asks = word(1) === 'file' ? 'file' : 'path'
      return {
        ...{ call: 'see', role: parseCheckRole(word(0)), asks },
        ...{ holds: word(2), known: [word(3), word(4)], path: word(5) },
      }
    }
    case 'rb_glance':
      return {
        ...{ call: 'glance', role: parseCheckRole(word(0)), seconds: number(1) },
        ...{ holds: word(2), known: [word(3), word(4)], line: parseCommandLine(words.slice(5)) },
      }
    case 'rb_act':
      return { call: 'act', ...(words[0] === 'always' && { always: true }) }
    case 'rb_over':
      return { call: 'over' }
    case 'rb_effect':
    case 'rb_plain':
      return {
        ...{ call: 'effect', name: decodeURIComponent(word(0)), seconds: number(1) },
        line: parseCommandLine(words.slice(2)),
      }
    case 'rb_put':
      return { call: 'put', path: word(0), mode: word(1), bytes: unescapeBytes(word(2)) }
    case 'rb_open':
      return { call: 'open', id: number(0), path: word(1), mode: word(2) }
    case 'rb_data':
      return { call: 'data', bytes: unescapeBytes(word(0)) }
    case 'rb_close':
      return { call: 'close', id: number(0), size: number(1) }
    case 'rb_fence':
      return { call: 'fence', epoch: number(0), nonce: word(1) }
    case 'rb_lease':
      if (word(1) === 'audit') return { call: 'audit', id: number(0), lines: number(2) }
      return { call: 'lease', id: number(0), act: parseLeaseAction(words.slice(1)) }
    case 'rb_more':
      return { call: 'more', text: word(0) }
    case 'rb_keep':
      return { call: 'keep', id: number(0), act: parseRunStoreAction(words.slice(1)) }
    case 'rb_read':
      return { call: 'read', id: number(0), path: word(1), from: number(2), blocks: number(3) }
    case 'rb_take':
      // The raw bytes follow on the channel, so this buffer is only a placeholder of the right length.
      return {
        call: 'take',
        id: number(0),
        path: word(1),
        from: number(2),
        mode: word(3),
        bytes: new Uint8Array(number(4)),
      }
    default:
      throw new SyntaxError(`unknown call ${name}`)
  }
}

function splitAssignment(text: string): [string, string] {
  const at = text.indexOf('=')
  return [text.slice(0, at), text.slice(at + 1)]
}

function parseCheckRole(word: string): CheckRole {
  if (word !== 'needs' && word !== 'goal' && word !== 'after')
    throw new SyntaxError(`a look before or after? ${word}`)
  return word
}

function parseLeaseAction([
  verb,
  epoch = '',
  nonce = '',
  record = '',
  audit = '',
]: readonly string[]): LeaseAction {
  const records = { record: unescapeText(record), audit: unescapeText(audit) }
  switch (verb) {
    case 'look':
      return { verb }
    case 'take':
      return { verb, over: Number(epoch), nonce, ...records }
    case 'beat':
      return { verb, epoch: Number(epoch) }
    case 'end':
      return { verb, epoch: Number(epoch), ...records }
    default:
      throw new SyntaxError(`unknown act on a lease: ${verb ?? ''}`)
  }
}

function parseRunStoreAction([verb, path = '', offset = '', bytes = '']: readonly string[]): RunStoreAction {
  switch (verb) {
    case 'list':
      return { verb }
    case 'new':
      return { verb, path }
    case 'get':
      return { verb, path, offset: Number(offset) }
    case 'put':
      return { verb, path, offset: Number(offset), bytes: unescapeBytes(bytes) }
    default:
      throw new SyntaxError(`unknown act on what is kept: ${verb ?? ''}`)
  }
}

function unescapeText(escaped: string): string {
  return new TextDecoder().decode(unescapeBytes(escaped))
}

function parseCommandLine([stdin = '', count = '', ...rest]: readonly string[]): CommandLine {
  const names = Number(count)
  if (!Number.isInteger(names) || rest.length < 2 * names + 1)
    throw new SyntaxError('a command line has too few words')
  const env: { [name: string]: string } = {}
  for (let i = 0; i < names; i++) env[rest[2 * i] ?? ''] = rest[2 * i + 1] ?? ''
  const argv = rest.slice(2 * names)
  return { argv, env, ...(stdin === '-' ? {} : { stdin: new TextDecoder().decode(unescapeBytes(stdin)) }) }
}
