import { exit } from '../../os/exit.ts'
import type { Exit } from '../../plan/exit.ts'
import type { LogMessage } from '../../products/dtr/messages.ts'

/** Values shown in the simulated log of UCP's installer. The log's texts come from real runs of UCP 2.x. */
export interface InstallLogValues {
  readonly version: string
  readonly address: string
  readonly port: number
  readonly username: string
  readonly nodes: readonly { readonly id: string; readonly hostname: string }[]
  readonly newSwarm: boolean
  readonly licensed: boolean
  readonly instance: string
}

export function buildInstallLogLines(values: InstallLogValues): readonly (readonly ['info', string])[] {
  const { address, instance, licensed, newSwarm, nodes, port, username, version } = values
  return [
    ['info', `Verifying your system is compatible with UCP ${version}`],
    ['info', 'All required images are present'],
    ...(newSwarm ? ([['info', `Initializing a new swarm at ${address}`]] as const) : []),
    ['info', 'Establishing mutual Cluster Root CA with Swarm'],
    [
      'info',
      `Installing UCP with host address ${address} - If this is incorrect, please specify an alternative address with the '--host-address' flag`,
    ],
    ['info', 'Generating UCP Client Root CA'],
    ['info', 'Deploying UCP Service'],
    ...(licensed ? ([['info', 'Injecting user supplied license file']] as const) : []),
    ...nodes.map(
      ({ hostname, id }) => ['info', `Installation completed on ${hostname} (node ${id})`] as const,
    ),
    ['info', `UCP Instance ID: ${instance}`],
    [
      'info',
      `UCP Server SSL: SHA-256 Fingerprint=78:67:39:77:5A:AE:30:D1:EA:BA:79:93:2D:0C:1C:B4:0E:3C:36:25:82:0D:5A:D6:8E:62:26:E1:B6:31:66:57`,
    ],
    ['info', `Login to UCP at https://${address}:${port}`],
    ['info', `Username: ${username}`],
    ['info', 'Password: (your admin password)'],
  ]
}

export function formatInstallLog(values: InstallLogValues): string {
  return formatLog(buildInstallLogLines(values))
}

export function fatalExit(...messages: readonly string[]): Exit {
  return exit(1, '', formatLog(messages.map((text): LogMessage => ['fatal', text])))
}

export function successExit(...messages: readonly string[]): Exit {
  return exit(0, '', formatLog(messages.map((text): LogMessage => ['info', text])))
}

export function formatLog(messages: readonly LogMessage[]): string {
  return messages.map(([level, text]) => `${formatLogLine(level, text)}\n`).join('')
}

/** Formats a log line in logrus key-value format, which UCP uses without a terminal. */
export function formatLogLine(level: 'info' | 'warning' | 'error' | 'fatal', message: string): string {
  return `time="2024-01-01T00:00:00Z" level=${level} msg=${JSON.stringify(message)}`
}

export function nameConflictMessage(): string {
  return `docker: Error response from daemon: Conflict. The container name "/ucp" is already in use by container "${'0'.repeat(64)}". You have to remove (or rename) that container to be able to reuse that name.\nSee 'docker run --help'.\n`
}
