import { compareVersions, parseVersionNumbers } from '../../plan/version.ts'

export function classifyVersionChange(installed: string, wanted: string): 'stay' | 'upgrade' | 'downgrade' {
  // Compare only as many version components as the playbook specifies: '19.03' matches every 19.03.x.
  const precision = parseVersionNumbers(wanted).length
  const installedNumbers = parseVersionNumbers(installed.replace(/[+~-].*$/, '')).slice(0, precision)
  const difference = compareVersions(installedNumbers.join('.'), wanted)
  if (difference === 0) return 'stay'
  return difference < 0 ? 'upgrade' : 'downgrade'
}
