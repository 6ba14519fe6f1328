import type { RulePage } from '../../plan/finding.ts'

export const imageFindingPages: readonly RulePage[] = [
  {
    code: 'RB0231',
    severity: 'error',
    title: 'The offline bundle lacks images that the hosts need',
    why: 'The playbook sets `bundle`, so hosts get their images only from that offline folder. An image archive there is missing, damaged or of the wrong version. runbook refuses the plan before it changes any host.',
    fix: 'Run `runbook bundle FILE` where there is internet, for an upgrade with `--after OLD`, which adds all versions on the way. Then copy the whole folder beside the playbook.',
  },
  {
    code: 'RB0232',
    severity: 'error',
    title: 'A host does not have enough free disk space for the images',
    why: 'While Docker loads an archive, the host needs space for the archive, its unpacked content and the stored layers at the same time. A disk that fills up stops everything on the host.',
    fix: 'Make room under /var: `docker system df` says what fills it. Accept the finding if /var/lib/docker has a disk of its own with room enough.',
    acceptable: true,
    sources: [
      'https://github.com/moby/moby/blob/033750cf80b3609c0f59d638df0fae25aa25e12f/image/tarexport/load.go',
    ],
  },
]
