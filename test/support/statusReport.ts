import type { StatusReport } from '../../src/views/status.ts'
import { renderStatusScreen, type ScreenOptions } from '../../src/views/statusScreen.ts'

/** The report on a playbook without products. */
export const emptyStatus: StatusReport = {
  ...{
    name: 'site',
    at: '2026-01-01T00:00:00.000Z',
    verdict: 'ok',
    state: 'ok',
    quorums: {},
    unreachable: {},
  },
  ...{
    health: [],
    rows: [],
    drift: [],
    findings: [],
    services: [],
    data: [],
    causes: [],
    advice: [],
    next: [],
  },
}

/** Returns both streams of the screen, as a terminal of 80 columns shows them. */
export function showStatus(status: StatusReport, options: Partial<ScreenOptions> = {}): string {
  return `${renderStatusScreen(status, { command: 'runbook status site.yml', ...options }).join('\n')}\n`
}

export function countScreenLines(screen: string): number {
  const lines = screen.trimEnd().split('\n')
  return lines.reduce((sum, line) => sum + Math.max(1, Math.ceil(line.length / 80)), 0)
}
