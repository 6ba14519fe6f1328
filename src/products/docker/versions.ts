import { compareVersions, parseVersionNumbers } from '../../plan/version.ts'
import { UNKNOWN_VERSION } from './localEngine.ts'

export function classifyVersionChange(installed: string, wanted: string): 'stay' | 'upgrade' | 'downgrade' {
  if (installed === UNKNOWN_VERSION) return 'stay'
  // Compare only as many version components as the playbook specifies: '19.03' matches every 19.03.x.
  const precision = parseVersionNumbers(wanted).length
  const installedNumbers = parseVersionNumbers(installed.replace(/[+~-].*$/, '')).slice(0, precision)
  const difference = compareVersions(installedNumbers.join('.'), wanted)
  if (difference === 0) return 'stay'
  return difference < 0 ? 'upgrade' : 'downgrade'
}
