import type { ModuleArgs } from '../args.ts'
import {
  type ConvertedStep,
  omitUndefined,
  type ModuleConverter,
  type ModuleTable,
  checkedCommand,
  shellScript,
  type TaskContext,
  noBecomeUser,
} from '../task.ts'
import { UnsupportedError } from '../unsupported.ts'

const POLICIES: { readonly [policy: string]: string } = { allow: 'ACCEPT', deny: 'DROP', reject: 'REJECT' }
const CHAINS: { readonly [direction: string]: string } = {
  incoming: 'INPUT',
  outgoing: 'OUTPUT',
  routed: 'FORWARD',
}

/** Converts Ansible's `ufw` module. Opening a port becomes a `firewall` step, and everything else becomes a ufw command. */
const convertUfw: ModuleConverter = (args, task) => {
  const [state, policy, logging, rule] = [['state'], ['default', 'policy'], ['logging'], ['rule']].map(keys =>
    args.choice(keys),
  )
  const direction = args.choice('direction')
  const hasSetting = (file: string, line: string): readonly string[] => ['grep', '-qx', line, file]
  const steps: ConvertedStep[] = []
  if (state !== undefined) {
    if (state !== 'enabled' && state !== 'disabled') throw new UnsupportedError(`'state: ${state}'`)
    const isInState = shellScript(
      `LC_ALL=C ufw status | grep -qx 'Status: ${state === 'enabled' ? 'active' : 'inactive'}'`,
    )
    steps.push({
      purpose: state,
      risk: 'interrupts',
      ...checkedCommand(task, ['ufw', '--force', state.slice(0, -1)], isInState),
    })
  }
  if (policy !== undefined) {
    const [target, chain] = [POLICIES[policy], CHAINS[direction ?? 'incoming']]
    if (target === undefined || chain === undefined)
      throw new UnsupportedError(`'policy: ${policy}' is not supported for this 'direction'`)
    const check = hasSetting('/etc/default/ufw', `DEFAULT_${chain}_POLICY="${target}"`)
    steps.push({
      purpose: 'policy',
      ...checkedCommand(task, ['ufw', 'default', policy, direction ?? 'incoming'], check),
    })
  }
  if (logging !== undefined) {
    const level = logging.replace('True', 'on').replace('False', 'off')
    const check = hasSetting(
      '/etc/ufw/ufw.conf',
      level === 'on' ? 'LOGLEVEL=\\(low\\|medium\\|high\\|full\\)' : `LOGLEVEL=${level}`,
    )
    task.scope.warn(
      'while ufw is inactive, Ansible sets the log level and rewrites the rule files in every run',
    )
    steps.push({ purpose: 'logging', ...checkedCommand(task, ['ufw', 'logging', level], check) })
  }
  return rule === undefined ? steps : [...steps, convertUfwRule(rule, direction, args, task)]
}

function convertUfwRule(
  rule: string,
  direction: string | undefined,
  args: ModuleArgs,
  task: TaskContext,
): ConvertedStep {
  args.requireDefaults({ route: false, log: false })
  const deletes = args.flag('delete') === true
  const protocol = args.choice(['proto', 'protocol'])?.replace('any', '') ?? ''
  const port = args.text('to_port', 'port')
  const from = args.text('from_ip', 'from', 'src')
  const to = args.text('to_ip', 'to', 'dest')
  const application = args.text('name', 'app')
  const device = args.text('interface', 'if')
  const comment = args.text('comment')
  const isPlain = [direction, to, application, device, comment].every(value => value === undefined)
  const isSinglePort = port !== undefined && !/[,:]/.test(port) && (protocol === 'tcp' || protocol === 'udp')
  if (rule === 'allow' && isPlain && isSinglePort) {
    const ports = [`${port}/${protocol}`]
    const source = omitUndefined({ from: from === 'any' ? undefined : from })
    return { firewall: { backend: 'ufw', ports, ...source, ...(deletes && { state: 'absent' }) } }
  }
  const option = (word: string, value: string | undefined): readonly string[] => (value ? [word, value] : [])
  const words = [
    ...(deletes ? ['delete'] : []),
    rule,
    ...(direction === undefined ? [] : [direction]),
    ...option('on', device),
    'from',
    from ?? 'any',
    'to',
    to ?? 'any',
    ...option('port', port),
    ...option('proto', protocol),
    ...option('app', application),
    ...option('comment', comment),
  ]
  // The firewall rule already exists if a dry run of ufw would leave the saved rules unchanged.
  const isDone = `out=$(LC_ALL=C ufw --dry-run "$@") && { ! echo "$out" | grep -q '^### tuple' || [ "$(echo "$out" | grep '^### tuple' | sort)" = "$(grep -h '^### tuple' /etc/ufw/user.rules /etc/ufw/user6.rules | sort)" ]; }`
  return checkedCommand(task, ['ufw', ...words], shellScript(isDone, ...words))
}

const succeedIfNotFound = (query: readonly string[]): string[] => shellScript('"$@"; [ $? = 1 ]', ...query)

const convertFirewalld: ModuleConverter = (args, task) => {
  const state = args.choice('state', ['enabled', 'disabled'])
  if (state !== 'enabled' && state !== 'disabled') throw new UnsupportedError(`'state: ${state ?? ''}'`)
  const isPermanent = args.flag('permanent') === true
  const isImmediate = args.flag('immediate') === true || !isPermanent
  const zone = args.text('zone')
  const rules = {
    port: args.text('port'),
    service: args.text('service'),
    'rich-rule': args.text('rich_rule'),
  }
  const [entry, another] = Object.entries(omitUndefined(rules))
  if (entry === undefined || another !== undefined)
    throw new UnsupportedError("'firewalld' needs exactly one of 'port', 'service' and 'rich_rule'")
  const [kind, value] = entry
  if (kind === 'port' && zone === undefined && isPermanent && isImmediate)
    return {
      firewall: { backend: 'firewalld', ports: [value], ...(state === 'disabled' && { state: 'absent' }) },
    }
  const places = [...(isPermanent ? [['--permanent']] : []), ...(isImmediate ? [[]] : [])]
  return places.map((place, i) => {
    const command = ['firewall-cmd', ...place, ...(zone === undefined ? [] : [`--zone=${zone}`])]
    const query = [...command, `--query-${kind}=${value}`]
    const change = [...command, `--${state === 'enabled' ? 'add' : 'remove'}-${kind}=${value}`]
    const check = state === 'enabled' ? query : succeedIfNotFound(query)
    return { ...(i > 0 && { purpose: 'now' }), ...checkedCommand(task, change, check) }
  })
}

/** Maps the arguments of Ansible's `iptables` module to command-line options, in the order in which Ansible passes them. */
const IPTABLES_OPTIONS = Object.entries({
  protocol: '-p',
  source: '-s',
  destination: '-d',
  match: '-m',
  jump: '-j',
  to_destination: '--to-destination',
  destination_ports: '-m multiport --dports',
  to_source: '--to-source',
  in_interface: '-i',
  out_interface: '-o',
  source_port: '--source-port',
  destination_port: '--destination-port',
  to_ports: '--to-ports',
  ctstate: '-m conntrack --ctstate',
  reject_with: '--reject-with',
  comment: '-m comment --comment',
})

const convertIptables: ModuleConverter = (args, task) => {
  const program = args.choice('ip_version') === 'ipv6' ? 'ip6tables' : 'iptables'
  const iptables = [program, '-w', '-t', args.text('table') ?? 'filter']
  const [chain, policy, position] = [args.requireText('chain'), args.text('policy'), args.text('rule_num')]
  if (policy !== undefined) {
    const printsLine = 'line=$1; shift; "$@" | grep -qxF -e "$line"'
    const hasPolicy = shellScript(printsLine, `-P ${chain} ${policy}`, ...iptables, '-S', chain)
    return checkedCommand(task, [...iptables, '-P', chain, policy], hasPolicy)
  }
  const rule = IPTABLES_OPTIONS.flatMap(([key, option]) => {
    const value = /^(ctstate|destination_ports)$/.test(key) ? args.list(key)?.join(',') : args.text(key)
    if (value?.startsWith('!')) throw new UnsupportedError(`'${key}' with '!'`)
    return value === undefined ? [] : [...option.split(' '), value]
  })
  const isThere = [...iptables, '-C', chain, ...rule]
  const inserts = args.choice('action') === 'insert'
  if (args.isStateAbsent())
    return checkedCommand(task, [...iptables, '-D', chain, ...rule], succeedIfNotFound(isThere))
  const add = inserts ? ['-I', chain, position ?? '1'] : ['-A', chain]
  return checkedCommand(task, [...iptables, ...add, ...rule], isThere)
}

export const firewallModules: ModuleTable = {
  ufw: noBecomeUser(convertUfw),
  firewalld: noBecomeUser(convertFirewalld),
  iptables: noBecomeUser(convertIptables),
}
