import { exit } from '../../os/exit.ts'
import { scriptOp, parseScriptCall, type InstantSimulator } from '../../os/scriptCall.ts'
import { getProperty, formatJsonValue } from '../../os/text.ts'
import type { Fact } from '../../plan/fact.ts'
import { quote } from '../../plan/quote.ts'
import type { FirewallSpec } from '../../playbook/steps.ts'
import { invalidKeys, invalidValue, StepError, type KeyPath } from '../errors.ts'
import { CHECK_SCRIPT, RESTORE_RULES, SET_RULES } from './firewallScript.ts'
import { remainingRulesFact, simulateRemainingRules } from './remainingRules.ts'
import { getMutableSimulatedHostState, readSimulatedHostState } from './simulatedState.ts'
import type { HostContext, StepDraft, StepKind } from './stepKind.ts'
import { buildRollbackFromUndoRecord, nameUndoRecordOfStep } from './undoRecord.ts'

const CHECK_SCRIPT_NAME = 'runbook-step-firewall'
const SET_SCRIPT_NAME = 'runbook-step-firewall-set'

export type FirewallState = {
  readonly backend: string
  readonly active: boolean
  /** True if the step's rule exists in the running firewall, in the saved configuration, or in both. */
  readonly rule: boolean
  /**
   * True if the port is open now and after a reboot. A rate limit rule counts as open.
   * A host without a firewall counts as open too, unless the step requires a specific firewall.
   */
  readonly open: boolean
}

export const firewallFact: Fact<FirewallState> = {
  name: 'step.firewall',
  about:
    "The host's firewall, and whether it has a rule that allows args {port, from?, backend?, zone?}: {backend, active, rule, open}. `open` is also true under a rate limit for that port, and on a host without a firewall.",
  scope: 'host',
  probe: args => ({
    argv: [
      ...['sh', '-c', CHECK_SCRIPT, CHECK_SCRIPT_NAME],
      ...['backend', 'from', 'port', 'zone'].map(name => formatJsonValue(getProperty(args, name) ?? '')),
    ],
  }),
  parse({ code, stdout }, args) {
    const [, backend, active, rule] = /^(\w+) (yes|no) (yes|no|half|other)\n$/.exec(stdout) ?? []
    if (code !== 0 || backend === undefined) return undefined
    const isUnfiltered = backend === 'none' && getProperty(args, 'backend') === undefined
    return {
      backend,
      active: active === 'yes',
      rule: rule === 'yes' || rule === 'half',
      open: rule === 'yes' || rule === 'other' || isUnfiltered,
    }
  },
}

interface PortRange {
  readonly first: number
  readonly last: number
  readonly protocol: string
}

function draftFirewallStep(spec: FirewallSpec, context: HostContext, keyPath: KeyPath): StepDraft {
  const { host, read } = context
  const { backend, enable } = spec
  const zone = read.text(spec.zone ?? '', [...keyPath, 'zone'])
  if (!/^(\w[\w/-]*)?$/.test(zone))
    throw invalidValue([...keyPath, 'zone'], `'${zone}' is not a valid firewalld zone name`)
  const ranges = read
    .list(spec.ports.map(String), [...keyPath, 'ports'])
    .map(text => parsePortRange(text, [...keyPath, 'ports']))
  if (ranges.length === 0)
    throw invalidKeys(
      [...keyPath, 'ports'],
      'the step lists no ports',
      "add a port, or a 'when' that skips the step",
    )
  const from =
    spec.from === undefined
      ? undefined
      : parseNetwork(read.text(spec.from, [...keyPath, 'from']), [...keyPath, 'from'])
  const isOpening = spec.state === 'open'
  const sshPort = read.scope.host.port
  if (enable) requireSafeEnable(spec, ranges, sshPort, [...keyPath, 'enable'])
  const ports = [...new Set(ranges.map(formatPortRange))]
  const scriptArgs = [backend ?? '', from ?? '', isOpening ? 'add' : 'remove', enable ? 'yes' : 'no']
  const undoRecord = nameUndoRecordOfStep(context, 'firewall', [
    ...scriptArgs,
    ...ports,
    ...(zone ? [zone] : []),
  ])
  const setVariables = `zone=${quote(zone)} ssh_port=${sshPort}\n`
  return {
    goal: ports.map(port => ({
      fact: firewallFact.name,
      host,
      args: {
        port,
        ...(from !== undefined && { from }),
        ...(backend !== undefined && { backend }),
        ...(zone && { zone }),
      },
      is: isOpening ? { open: true, ...(enable && { active: true }) } : { rule: false },
    })),
    run: [scriptOp(setVariables + SET_RULES, SET_SCRIPT_NAME, [...scriptArgs, undoRecord, ...ports], 300)],
    undo: buildRollbackFromUndoRecord(host, undoRecord, setVariables + RESTORE_RULES, [
      from ?? '',
      isOpening ? 'remove' : 'add',
    ]),
    withinSeconds: 30,
    takes: { p50Seconds: 2, p90Seconds: 15 },
    ...((enable || !isOpening) && { risk: 'interrupts' }),
  }
}

function requireSafeEnable(
  spec: FirewallSpec,
  ranges: readonly PortRange[],
  sshPort: number,
  keyPath: KeyPath,
): void {
  if (spec.state !== 'open' || spec.backend === 'nftables')
    throw invalidKeys(
      keyPath,
      "'enable' needs 'state: open' and ufw or firewalld",
      "delete 'enable'; a 'service' step starts nftables with the host's own rules",
    )
  // Do not let one step both enable the firewall and name a zone. While firewalld is off, we cannot tell which zone SSH
  // connections will fall into, so we cannot check that SSH stays open.
  if (spec.zone !== undefined)
    throw invalidKeys(
      keyPath,
      "'enable' cannot be combined with 'zone'",
      'enable the firewall in a separate, later step',
    )
  if (!ranges.some(({ first, last, protocol }) => protocol === 'tcp' && first <= sshPort && sshPort <= last))
    throw new StepError(
      'RB0924',
      keyPath,
      `enabling the firewall would block SSH on port ${sshPort}`,
      `add ${sshPort} to 'ports'`,
    )
}

function formatPortRange({ first, last, protocol }: PortRange): string {
  return `${first}${last === first ? '' : `-${last}`}/${protocol}`
}

function parsePortRange(text: string, keyPath: KeyPath): PortRange {
  const [, start, end = start, protocol = 'tcp'] = /^(\d+)(?:-(\d+))?(?:\/(tcp|udp))?$/.exec(text) ?? []
  const [first, last] = [Number(start), Number(end)]
  if (first >= 1 && first <= last && last <= 65_535) return { first, last, protocol }
  throw invalidValue(keyPath, `'${text}' is not a port`, 'write 443, 53/udp or 8000-8100/tcp')
}

/** Returns an address or network in the form in which firewalls print it. */
function parseNetwork(text: string, keyPath: KeyPath): string {
  const [, address = '', prefix] = /^([\da-f:.]+)(?:\/(\d+))?$/i.exec(text) ?? []
  const bits = address.includes(':') ? 128 : 32
  const url = bits === 32 ? `http://${address}` : `http://[${address}]`
  const canonical = URL.canParse(url) ? new URL(url).hostname.replaceAll(/[[\]]/g, '') : ''
  const isAddress = bits === 32 ? canonical === address && /^[\d.]+$/.test(address) : canonical !== ''
  const length = Number(prefix ?? bits)
  if (!isAddress || length < 1 || length > bits)
    throw invalidValue(
      keyPath,
      `'${text}' is not an address or a network`,
      "write 192.0.2.0/24, or delete 'from' to allow every address",
    )
  const ipv4Number = address.split('.').reduce((sum, byte) => sum * 256 + Number(byte), 0)
  if (bits === 32 && ipv4Number % 2 ** (32 - length) !== 0)
    throw invalidValue(
      keyPath,
      `'${text}' is not the first address of its network`,
      'write the network, as in 192.0.2.0/24',
    )
  return length === bits ? canonical : `${canonical}/${length}`
}

/** Every simulated host has a firewall, which is inactive until a step enables it. */
const simulateFirewall: InstantSimulator = (line, host, simulation) => {
  const script = parseScriptCall(line)
  if (script?.name !== CHECK_SCRIPT_NAME && script?.name !== SET_SCRIPT_NAME) return undefined
  const [backend = '', from = '', ...rest] = script.args
  const { firewall = {} } = readSimulatedHostState(simulation, host)
  if (script.name === CHECK_SCRIPT_NAME) {
    const answers = ['active', `${rest[0] ?? ''} ${from}`].map(key => (firewall[key] ? 'yes' : 'no'))
    return exit(0, `${backend || 'ufw'} ${answers.join(' ')}\n`)
  }
  const [change, enable, note = '', ...ports] = rest
  const changes = {
    ...Object.fromEntries(ports.map(port => [`${port} ${from}`, change === 'add'])),
    ...(enable === 'yes' && { active: true }),
  }
  const state = getMutableSimulatedHostState(simulation, host)
  const before = Object.fromEntries(Object.keys(changes).map(key => [key, firewall[key] ?? false]))
  state.undo = { [note]: { firewall: before }, ...state.undo }
  state.firewall = { ...firewall, ...changes }
  return exit(0)
}

export const firewallKind: StepKind<FirewallSpec> = {
  title: 'Open ports in the firewall',
  does: "Opens or closes ports in the host's active firewall (ufw, firewalld or nftables). The rules apply at once and survive a reboot. The key `enable` also switches ufw or firewalld on.",
  care: '`runbook rollback` restores only the rules that this step changed. An existing rate limit for the port is kept, but a ufw `deny` or `reject` rule for exactly that port is replaced. On a host without a firewall the step has nothing to do (RB0923), and is refused if it has `from` (RB1602). Other rules stay, so `state: absent` does not close a port that another rule allows. The step and its rollback fail rather than remove the last rule that lets SSH through an active firewall. Ports that Docker publishes bypass these rules (RB1603). With nftables, the rule is appended to the configuration file, and goes first in a chain that rejects everything else.',
  facts: [firewallFact, remainingRulesFact],
  draft: draftFirewallStep,
  touches: ({ goal }) => ({
    paths: ['/etc/ufw', '/etc/firewalld', '/etc/nftables.conf', '/etc/sysconfig/nftables.conf'],
    ...(goal.some(({ is }) => getProperty(is, 'active')) && {
      facts: [firewallFact.name],
      names: ['ufw', 'firewalld'],
    }),
  }),
  simulate: (line, host, simulation) =>
    simulateFirewall(line, host, simulation) ?? simulateRemainingRules(line, host, simulation),
}
