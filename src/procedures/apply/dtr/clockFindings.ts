import type { DtrMembership } from '../../../diagnosis/dtrMembers.ts'
import { type Finding, createFinding } from '../../../findings/finding.ts'
import type { Facts } from '../../../plan/fact.ts'
import { MAX_REPORT_AGE_SECONDS } from '../../../products/dtr/clusterStatus.ts'
import type { DtrTopology } from '../../../products/dtr/queries.ts'
import { findSkewedClocks, formatClockSkew } from '../os/findings.ts'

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
    createFinding(
      'RB0897',
      ['hosts', host],
      `the clock of ${host} is about ${formatClockSkew(seconds)}, so the health of the DTR replicas cannot be determined`,
      `correct the clock on that host and check that NTP is running: chronyc makestep, timedatectl status`,
      host,
    ),
  )
}
