import { DOCKER_LIFECYCLE, type SupportLine } from '../supportLine.ts'

/** Minor versions of UCP (later MKE) with their end-of-support dates, oldest first. */
export const ucpReleaseLines: readonly SupportLine[] = [
  { line: '3.0' },
  { line: '3.1', ends: '2020-11-06', source: DOCKER_LIFECYCLE },
  { line: '3.2', ends: '2021-07-21', source: 'https://docs.mirantis.com/docker-enterprise' },
  { line: '3.3', ends: '2022-05-27', source: 'https://docs.mirantis.com/mke/3.3/ops.html' },
  { line: '3.4', ends: '2023-04-11', source: 'https://docs.mirantis.com/mke/3.4/index.html' },
  { line: '3.5', ends: '2023-11-22', source: 'https://docs.mirantis.com/mke/3.5/ref-arch.html' },
  {
    line: '3.6',
    ends: '2024-10-13',
    source: 'https://docs.mirantis.com/mke/3.6/release-notes/3-6-8/enhancements.html',
  },
  {
    line: '3.7',
    ends: '2025-08-29',
    source: 'https://docs.mirantis.com/mke/3.7/release-notes/deprecation-notes.html',
  },
  { line: '3.8' },
  { line: '3.9' },
]
