// Makes the README's recording, docs/images/repair.svg: the built command in a real terminal (tmux), on a sandbox's hosts.
import { execFileSync } from 'node:child_process'
import { mkdtempSync, rmSync, symlinkSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join, resolve } from 'node:path'
import { setTimeout as sleep } from 'node:timers/promises'
import { listBlocks } from '../test/support/manual.ts'
import { drawTerminalFilm, type Frame } from './terminalFilm.ts'

const SIZE = { columns: 88, rows: 20 }
const FRAME_MS = 250
const PATIENCE_MS = 60_000
const PROMPT = /\n\$$/

const folder = mkdtempSync(join(tmpdir(), 'runbook-recording-'))
const env = { PATH: `${folder}:${process.env['PATH'] ?? ''}`, LANG: 'C.UTF-8' }
const run = (program: string, args: readonly string[], cwd = join(folder, 'sandbox')): string =>
  execFileSync(program, args, { cwd, env, encoding: 'utf8' })
const tmux = (...args: string[]): string => run('tmux', ['-S', join(folder, 'tmux'), ...args])
const frames: Frame[] = []

/** Adds the screen to the film for `ms`, unless it is unchanged: waits are cut out. */
function captureFrame(ms: number): void {
  const screen = tmux('capture-pane', '-ep')
  if (screen !== frames.at(-1)?.screen) frames.push({ screen, ms })
}

/** Types a line, films until the screen ends with `ending`, and leaves that picture time to be read. */
async function type(line: string, ending: RegExp, readingSeconds: number): Promise<void> {
  for (const keys of line.match(/.{1,3}/g) ?? []) {
    tmux('send-keys', '-l', keys)
    await sleep(30)
    captureFrame(90)
  }
  tmux('send-keys', 'Enter')
  const deadline = Date.now() + PATIENCE_MS
  do {
    if (Date.now() > deadline) throw new Error(`after '${line}':\n${tmux('capture-pane', '-p')}`)
    await sleep(FRAME_MS)
    captureFrame(FRAME_MS)
  } while (!ending.test(tmux('capture-pane', '-p').trimEnd()))
  frames.push({ screen: tmux('capture-pane', '-ep'), ms: readingSeconds * 1000 })
}

async function clearScreen(): Promise<void> {
  tmux('send-keys', 'C-l')
  await sleep(FRAME_MS)
}

symlinkSync(resolve('dist/main.cjs'), join(folder, 'runbook'))
const playbook = listBlocks('README.md').find(({ language }) => language === 'yaml')
writeFileSync(join(folder, 'runbook.yml'), playbook?.text ?? '')
run('runbook', ['sandbox', 'up', '--bare'], folder)
try {
  tmux('new-session', '-d', '-x', `${SIZE.columns}`, '-y', `${SIZE.rows}`, "PS1='$ ' bash --norc")
  await clearScreen()
  await type('runbook apply', /\[y\/N]$/, 3)
  await type('y', PROMPT, 2)
  run('runbook', ['sandbox', 'push', 'team/app:1'])
  await clearScreen()
  await type('runbook sandbox break disk d2 d3   # two of three replicas lose their disks', PROMPT, 2)
  await clearScreen()
  await type('runbook status', PROMPT, 5)
  await clearScreen()
  await type('runbook repair', /Type shop to [a-z ]+:$/, 5)
  await type('shop', /Stage 2[^]*Type shop to [a-z ]+:$/, 3)
  await type('shop', PROMPT, 5)
  run('runbook', ['sandbox', 'pull', 'team/app:1'])
  const title = 'runbook builds a cluster, reports that its registry is down, and repairs it'
  writeFileSync('docs/images/repair.svg', drawTerminalFilm(frames, SIZE, title))
} finally {
  tmux('kill-server')
  run('runbook', ['sandbox', 'down'])
  rmSync(folder, { recursive: true })
}
