/** Machine-readable output of `runbook status`: a log line, a Nagios-style plugin result, and Prometheus metrics. */
import type { Verdict } from '../compile/endpoint.ts'
import { escapeStringsDeep, escapeToOneLine } from '../plan/visible.ts'
import { type Sample, formatGauge } from './gauge.ts'
import { pluralize } from './layout.ts'
import { formatMembersUp } from './quorumText.ts'
import type { StatusReport } from './status.ts'
import { formatCause } from './statusScreen.ts'
import { formatVerdict } from './statusVerdict.ts'

/** Renders the status as a single line, for output that cannot be redrawn. */
export function renderStatusLine(rawReport: StatusReport): string {
  const report = escapeStringsDeep(rawReport)
  const verdicts = report.health.map(product => `${product.product} ${product.verdict.join(' and ')}`)
  const quorumCounts = Object.entries(report.quorums).map(
    ([name, margin]) => `${name} ${formatMembersUp(margin)}`,
  )
  const changes = report.drift.filter(({ will }) => will === 'run').length
  const unchecked = report.drift.length - changes
  const drift = [
    ...(changes > 0 ? [`${pluralize(changes, 'change')} needed to match the playbook`] : []),
    ...(unchecked > 0 ? [`${pluralize(unchecked, 'step')} could not be checked`] : []),
  ]
  const headline = `${report.at} ${report.name}: ${report.state}`
  const forClients = report.verdict === 'ok' ? [] : [`for clients: ${report.verdict}`]
  return [headline, ...verdicts, ...quorumCounts, ...drift, ...forClients].join('; ')
}

/** Nagios-style plugin states, indexed by exit code: https://www.monitoring-plugins.org/doc/guidelines.html */
const PLUGIN_STATES = ['OK', 'WARNING', 'CRITICAL', 'UNKNOWN'] as const
const PLUGIN_CODES: { readonly [verdict in Verdict]: number } = {
  ok: 0,
  'at risk': 1,
  down: 2,
  'data lost': 2,
  'cannot tell': 3,
}

export interface PluginResult {
  readonly line: string
  readonly code: number
}

/** Formats a monitoring plugin's output. Any `|` is replaced, because the text after it would be parsed as performance data. */
export function renderPluginResult(verdict: Verdict, text: string): PluginResult {
  const code = PLUGIN_CODES[verdict]
  return {
    code,
    line: `RUNBOOK ${PLUGIN_STATES[code] ?? ''} - ${escapeToOneLine(text).replaceAll('|', '/')}\n`,
  }
}

export function renderStatusForPlugin(report: StatusReport): PluginResult {
  const text = [formatVerdict(report), ...report.causes.slice(0, 1).map(formatCause)].join(' ')
  return renderPluginResult(report.verdict, text)
}

/** Renders Prometheus metrics. Anything whose state is unknown gets no sample, because a 0 would be mistaken for "down". */
export function renderStatusMetrics(report: StatusReport, hosts: readonly string[]): string {
  const { name: cluster, services, data, backup, backupFlaws = [], backupTrials = [], rows, run } = report
  const gauge = (name: string, help: string, samples: readonly Sample[]): string =>
    formatGauge(
      `runbook_${name}`,
      help,
      samples.map(([labels, value]) => [{ cluster, ...labels }, value]),
    )
  const checkAgeSeconds = report.backupRepository?.checkAgeSeconds
  const expiries = new Map(
    rows.flatMap(({ item, host = '', endsAt, source }): [string, Sample][] =>
      endsAt === undefined || source !== undefined
        ? []
        : [[`${item} ${host}`, [{ item, host }, Date.parse(endsAt) / 1000]]],
    ),
  )
  return [
    gauge('status_timestamp_seconds', 'Unix time of this status check.', [
      [{}, Math.floor(Date.parse(report.at) / 1000)],
    ]),
    gauge(
      'verdict',
      '1 for the current verdict, 0 for the others.',
      Object.keys(PLUGIN_CODES).map(verdict => [{ verdict }, verdict === report.verdict]),
    ),
    gauge(
      'service_up',
      '1 if clients are served, 0 if not.',
      services
        .filter(({ state }) => state !== 'unknown')
        .map(({ name, state }) => [{ service: name }, state === 'served']),
    ),
    gauge(
      'service_spare_members',
      'Number of further members that may fail.',
      services.flatMap(({ name, members }): Sample[] =>
        members ? [[{ service: name }, members.spare]] : [],
      ),
    ),
    gauge(
      'data_lost',
      '1 if the data is lost, 0 if it is present.',
      data
        .filter(({ state }) => state === 'lost' || state === 'there')
        .map(({ name, state }) => [{ data: name }, state === 'lost']),
    ),
    gauge(
      'host_reachable',
      '0 if the host is unreachable.',
      hosts.map(host => [{ host }, !Object.hasOwn(report.unreachable, host)]),
    ),
    gauge(
      'backup_age_seconds',
      'Age of the newest verified backup that can be restored.',
      backup && 'ageSeconds' in backup ? [[{}, backup.ageSeconds]] : [],
    ),
    gauge(
      'backup_flaw',
      '1 if the last backup is marked for a volume or service, is damaged, missing or incomplete, has failed, or has failed its test restore.',
      backup && backup.is !== 'unknown'
        ? [
            'marked',
            'damaged',
            'missing',
            'incomplete',
            'failed',
            'trial',
            ...(report.backupRepository ? ['repository'] : []),
          ].map(flaw => [{ flaw }, backupFlaws.some(({ is }) => is === flaw)])
        : [],
    ),
    gauge(
      'backup_check_age_seconds',
      'Age of the last check that the restic repository has passed.',
      checkAgeSeconds === undefined ? [] : [[{}, checkAgeSeconds]],
    ),
    gauge(
      'backup_tried',
      '1 if this data has passed a test restore from some backup, 0 if only its checksums were verified.',
      backupTrials.map(({ data, passed }) => [{ data }, passed !== undefined]),
    ),
    gauge(
      'backup_trial_age_seconds',
      'Time since the test restore of the newest backup that has passed a test restore.',
      backupTrials.flatMap(({ data, passed }): Sample[] => (passed ? [[{ data }, passed.ageSeconds]] : [])),
    ),
    gauge(
      'backup_trial_duration_seconds',
      'Duration of that test restore.',
      backupTrials.flatMap(({ data, passed }): Sample[] => (passed ? [[{ data }, passed.seconds]] : [])),
    ),
    gauge(
      'backup_restore_age_seconds',
      'Time since the last full restore of a backup, in a drill or in a real recovery.',
      report.lastRestore ? [[{}, report.lastRestore.ageSeconds]] : [],
    ),
    gauge(
      'backup_restore_duration_seconds',
      'Time that this restore took.',
      report.lastRestore ? [[{}, report.lastRestore.seconds]] : [],
    ),
    gauge('expiry_timestamp_seconds', 'Unix time at which a certificate or licence ends.', [
      ...expiries.values(),
    ]),
    gauge(
      'disk_free_bytes',
      'Free space on the disk of a folder.',
      (report.disks ?? []).map(({ of, host = '', path, freeMb }) => [{ of, host, path }, freeMb * 2 ** 20]),
    ),
    gauge('drift_steps', 'Number of steps that apply would run.', [
      [{}, report.drift.filter(({ will }) => will === 'run').length],
    ]),
    gauge('run_unfinished', '1 if an interrupted run locks the hosts.', [[{}, run?.interrupted === true]]),
    gauge('frozen', '1 during a change freeze.', [[{}, report.freeze !== undefined]]),
  ].join('')
}
