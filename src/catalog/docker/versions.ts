import { compareVersions, components } from '../../plan/version.ts'

export function engineMove(from: string, to: string): 'stay' | 'upgrade' | 'downgrade' {
  // Compare only the components that the playbook specifies: '19.03' matches every 19.03.x.
  const seen = components(from.replace(/[+~-].*$/, ''))
    .slice(0, components(to).length)
    .join('.')
  const difference = compareVersions(seen, to)
  return difference === 0 ? 'stay' : difference < 0 ? 'upgrade' : 'downgrade'
}
