import { compareVersions, parseVersionNumbers } from '../../plan/version.ts'

export function classifyVersionChange(from: string, to: string): 'stay' | 'upgrade' | 'downgrade' {
  // Compare only as many version components as the playbook specifies: '19.03' matches every 19.03.x.
  const comparableFrom = parseVersionNumbers(from.replace(/[+~-].*$/, ''))
    .slice(0, parseVersionNumbers(to).length)
    .join('.')
  const difference = compareVersions(comparableFrom, to)
  return difference === 0 ? 'stay' : difference < 0 ? 'upgrade' : 'downgrade'
}
