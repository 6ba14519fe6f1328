import { fstatSync } from 'node:fs'
import type { Interface } from 'node:readline/promises'
import { Interrupted } from '../adapters/terminal/changeLog.ts'
import { CommandError } from '../adapters/terminal/exit.ts'
import { isInputDisabled, canPrompt } from '../adapters/terminal/interactive.ts'
import type { Io } from '../adapters/terminal/io.ts'
import { loadReadline } from '../adapters/terminal/nodeModules.ts'
import { choosePager, showInPager } from '../adapters/terminal/pager.ts'
import { findSandbox } from '../adapters/terminal/sandbox.ts'
import { createSteadyClock } from '../adapters/terminal/steadyClock.ts'
import { fitToStream, getWrapWidth } from '../adapters/terminal/width.ts'
import { createColours } from '../plan/colours.ts'
import { escapeControlsExceptColours } from '../views/escapeControls.ts'
import type { Style } from '../views/layout.ts'
import { formatWorkflowCommand } from '../views/workflowCommand.ts'
import { enterSandbox } from './sandbox/io.ts'
import { withSandboxLabel } from './sandbox/label.ts'

/**
 * Creates the `Io` for the process's standard streams. In a sandbox folder, it also redirects commands to simulated hosts.
 * @param colour undefined to use colour only on terminals
 */
export function createProcessIo(colour: boolean | undefined, noInput = false): Io {
  const io = createStreamIo(colour, noInput)
  const sandbox = findSandbox(io.cwd)
  return sandbox === undefined ? io : enterSandbox(sandbox, withSandboxLabel(io))
}

function createStreamIo(colour: boolean | undefined, noInput: boolean): Io {
  const { stdout, stderr } = process
  const env = noInput ? { ...process.env, RUNBOOK_NO_INPUT: '1' } : process.env
  const isCi = (env['CI'] ?? '') !== '' && env['CI'] !== 'false'
  const isDumb = env['TERM'] === 'dumb'
  const isColourAllowed = !isDumb && (env['NO_COLOR'] ?? '') === '' && (env['RUNBOOK_NO_COLOR'] ?? '') === ''
  const coloured = {
    out: colour ?? (stdout.isTTY && isColourAllowed),
    err: colour ?? (stderr.isTTY && isColourAllowed),
  }
  const style = (isColoured: boolean, stream: NodeJS.WriteStream): Style => ({
    ...createColours(isColoured),
    // Read the width on every access, because the terminal can be resized.
    get columns() {
      return getWrapWidth(stream)
    },
  })
  const errStyle = style(coloured.err, stderr)
  const canRedraw = stderr.isTTY && !isDumb && !isCi
  const interactive = canPrompt(env)
  let openPrompt: Interface | undefined
  return {
    out: text => void stdout.write(escapeControlsExceptColours(text)),
    err(text) {
      const safe = fitToStream(escapeControlsExceptColours(text), stderr)
      if (openPrompt === undefined) stderr.write(safe)
      else writeAbovePrompt(safe, openPrompt, stderr, isDumb)
    },
    page(text) {
      const pager = choosePager(env, stdout.isTTY && interactive)
      const safe = escapeControlsExceptColours(text)
      if (pager === undefined || !showInPager(safe, pager, env)) stdout.write(safe)
    },
    annotate: (command, stream = 'out') =>
      void (stream === 'out' ? stdout : stderr).write(formatWorkflowCommand(command)),
    outStyle: style(coloured.out, stdout),
    errStyle,
    coloured,
    terminal: canRedraw ? { stream: stderr, style: errStyle, unicode: supportsUnicode(env) } : undefined,
    interactive,
    isScreen: interactive && stdout.isTTY,
    ...(mayHavePipedInput() && { readInput: () => process.stdin }),
    env,
    cwd: process.cwd(),
    clock: createSteadyClock(),
    async question(text, signal) {
      if (!interactive)
        throw new CommandError(
          'unanswered',
          isInputDisabled(env)
            ? `--no-input was given, and this would be asked: ${text}`
            : `there is no terminal to answer this prompt: ${text}`,
        )
      const reader = loadReadline().promises.createInterface({ input: process.stdin, output: stderr })
      openPrompt = reader
      const cancelPrompt = new AbortController()
      // Abort the prompt on Ctrl-C or Ctrl-D, since readline would otherwise wait forever.
      reader.once('SIGINT', () => cancelPrompt.abort()).once('close', () => cancelPrompt.abort())
      const promptSignal =
        signal === undefined ? cancelPrompt.signal : AbortSignal.any([cancelPrompt.signal, signal])
      try {
        return await reader.question(escapeControlsExceptColours(text), { signal: promptSignal })
      } catch {
        stderr.write('\n')
        throw new Interrupted('interrupted', 'the prompt was cancelled')
      } finally {
        openPrompt = undefined
        reader.close()
      }
    },
  }
}

function mayHavePipedInput(): boolean {
  const input = fstatSync(0)
  return input.isFIFO() || input.isSocket() || input.size > 0
}

/** Prints lines above an open prompt, then redraws the prompt with the user's partial input. */
export function writeAbovePrompt(
  lines: string,
  prompt: Interface,
  output: NodeJS.WritableStream,
  isDumb: boolean,
): void {
  const { rows } = prompt.getCursorPos()
  const erase = `${'\u001B[A'.repeat(rows)}\r\u001B[J`
  // When readline redraws a multi-line prompt, it first moves the cursor up by `rows` lines. Append that many blank lines, so
  // that the prompt does not overwrite our output.
  output.write(isDumb ? `\n${lines}` : `${erase}${lines}${'\n'.repeat(rows)}`)
  prompt.prompt(true)
}

function supportsUnicode(env: NodeJS.ProcessEnv): boolean {
  const locale = env['LC_ALL'] ?? env['LC_CTYPE'] ?? env['LANG'] ?? ''
  return /utf-?8/i.test(locale) && env['TERM'] !== 'linux'
}
