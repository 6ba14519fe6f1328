import type { LaunchpadState } from './assemble.ts'
import { reportCopied, reportChanged, reportDropped, type Outcome } from './outcome.ts'
import type { Leaf } from './leaves.ts'

/** Converts one value under `spec.hosts`. Returns undefined for values elsewhere and for unknown keys. */
export function convertHostSetting(
  { path, pattern, value }: Leaf,
  state: LaunchpadState,
): Outcome | undefined {
  const index = path[2]
  if (!pattern.startsWith('spec.hosts.*.') || typeof index !== 'number') return undefined
  const host = state.hosts.getOrInsertComputed(index, () => ({}))
  const text = String(value)
  switch (pattern.slice('spec.hosts.*.'.length)) {
    case 'address':
    case 'ssh.address':
      host.address = text
      return text.startsWith('$')
        ? reportDropped(`${text} is not set: write the address`)
        : reportCopied('hosts.*.address')
    case 'ssh.user':
      host.user = text
      return reportCopied('hosts.*.user')
    case 'ssh.port': {
      const port = Number(value)
      if (!(port > 0)) return reportDropped(`${text} is not a port number`)
      host.port = port
      return reportCopied('hosts.*.port')
    }
    case 'ssh.keyPath':
      host.identityFile = text
      return reportCopied('hosts.*.identityFile')
    case 'ssh.hostKey':
    case 'ssh.bastion.hostKey':
      return reportDropped(
        'host keys are taken from known_hosts files (ssh.knownHosts), never from the playbook',
      )
    case 'ssh.bastion.address':
    case 'ssh.bastion.user':
    case 'ssh.bastion.keyPath':
      host.bastion = { ...host.bastion, [pattern.split('.').at(-1) ?? '']: text }
      return reportChanged('the bastion becomes a host, which other hosts name under `jump`')
    case 'ssh.bastion.port': {
      const port = Number(value)
      if (!(port > 0)) return reportDropped(`${text} is unset or not a port number, so 22 is used`)
      host.bastion = { ...host.bastion, port }
      return reportChanged('the bastion becomes a host, which other hosts name under `jump`')
    }
    case 'role':
      host.role = text
      if (text === 'manager' || text === 'worker') return reportCopied(`ucp.${text}s`)
      if (text === 'msr' || text === 'dtr') return reportCopied('dtr.replicas')
      return reportDropped(`${text} is not a known role`)
    case 'privateInterface':
      return reportDropped(
        "nodes reach each other at their address under 'hosts': write this interface's address there",
      )
    case 'swarmAddress':
      return reportDropped(
        `nodes reach each other at their address under 'hosts': write ${text} there if it also works for SSH`,
      )
    case 'winRM':
      host.isWindows = true
      return reportDropped('Windows nodes are not supported: this host is left out')
    case 'localhost':
      return reportDropped('runbook reaches every host over SSH, this machine too: write its address')
    case 'mcrConfig':
    case 'engineConfig':
      return reportDropped('write /etc/docker/daemon.json with your own `file:` step that runs before docker')
    case 'hooks':
      return reportDropped(
        'write each hook as a `command:` step with `before` or `after`, and a `goal` check',
      )
    case 'environment':
      return reportDropped("set these variables (such as proxies) on the host, in Docker's systemd unit")
    case 'imageDir':
      state.bundle ??= text
      return state.bundle === text
        ? reportChanged(`bundle: ${text}, for all hosts`)
        : reportDropped(`all hosts get their images from one folder, ${state.bundle}: put the archives there`)
    case 'sudodocker':
    case 'sudooverride':
      return reportDropped('see ssh.sudo: none, nopasswd or password')
    case 'mcrupgradeskip':
      return reportDropped('Docker is upgraded one host at a time; to skip a host, leave it out of the apply')
    default:
      return undefined
  }
}
