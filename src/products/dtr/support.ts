import { DOCKER_LIFECYCLE, type SupportLine } from '../supportLine.ts'

/** Minor versions of DTR (later MSR) with their end-of-support dates, oldest first. */
export const dtrSupportLines: readonly SupportLine[] = [
  { line: '2.5' },
  { line: '2.6', ends: '2020-11-06', source: DOCKER_LIFECYCLE },
  { line: '2.7', ends: '2021-07-21', source: 'https://docs.mirantis.com/docker-enterprise' },
  { line: '2.8', ends: '2022-05-27', source: 'https://docs.mirantis.com/msr/2.8/index.html' },
  { line: '2.9', ends: '2027-03-24', source: 'https://docs.mirantis.com/msr/2.9/release-notes/2-9-18/' },
  { line: '2.10' },
]
