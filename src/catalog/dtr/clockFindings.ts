import type { Facts } from '../../plan/fact.ts'
import type { Finding } from '../../plan/finding.ts'
import { findSkewedClocks, formatClockSkew } from '../os/preflight.ts'
import type { DtrMembership } from './members.ts'
import { MAX_REPORT_AGE_SECONDS } from './clusterStatus.ts'
import { createDtrFinding } from './createFinding.ts'
import type { DtrTopology } from './queries.ts'

/**
 * Reports hosts whose clock is wrong. DTR's health reports carry timestamps, so a wrong clock makes fresh reports look outdated.
 */
export function checkClockSkew(
  { dtr }: DtrTopology,
  { installed }: DtrMembership,
  facts: Facts,
): readonly Finding[] {
  if (installed.length === 0) return []
  const hosts = dtr.replicas.map(({ host }) => host)
  return findSkewedClocks(hosts, facts, MAX_REPORT_AGE_SECONDS / 2).map(({ host, seconds }) =>
    createDtrFinding(
      'RB0897',
      ['hosts', host],
      `the clock of ${host} is about ${formatClockSkew(seconds)}, so the health of the DTR replicas cannot be determined`,
      `correct the clock on that host and check that NTP is running: chronyc makestep, timedatectl status`,
      host,
    ),
  )
}
