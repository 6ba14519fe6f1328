import { DOCKER_LIFECYCLE, type SupportLine } from '../supportLine.ts'

/** Web page with the end-of-life dates of the Docker Engine releases that Mirantis maintains. */
const BRANCHES = 'https://github.com/moby/moby/blob/master/project/BRANCHES-AND-TAGS.md'

/** Docker Engine release lines that UCP runs on, with their end-of-support dates, oldest first. */
export const engineReleaseLines: readonly SupportLine[] = [
  { line: '17.06' },
  { line: '18.09', ends: '2020-11-06', source: DOCKER_LIFECYCLE },
  { line: '19.03', ends: '2022-05-27', source: 'https://docs.mirantis.com/mcr/19.03/index.html' },
  { line: '20.10', ends: '2023-12-10', source: 'https://github.com/moby/moby/discussions/45104' },
  { line: '23', ends: '2025-05-19', source: BRANCHES },
  { line: '25', ends: '2026-12-04', source: BRANCHES },
  { line: '29' },
]
