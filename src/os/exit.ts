import type { Exit } from '../plan/exit.ts'

export function exit(code: number, stdout = '', stderr = ''): Exit {
  return { code, stdout, stderr }
}

export function exitWithLines(lines: readonly string[]): Exit {
  return exit(0, lines.map(line => `${line}\n`).join(''))
}
