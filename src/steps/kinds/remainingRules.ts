import { exit } from '../../os/exit.ts'
import { type InstantSimulator, parseScriptCall, scriptCommand } from '../../os/scriptCall.ts'
import type { Fact } from '../../plan/fact.ts'
import { REMAINING_SCRIPT } from './firewallScript.ts'
import { readSimulatedHostState } from './simulatedState.ts'

const SCRIPT_NAME = 'runbook-step-firewall-remaining'
const PUBLISHED = 'published='

export type RemainingRulesArgs = {
  readonly backend: string
  /** The ports whose firewall rules are about to be deleted. `from` is the source address of these rules. */
  readonly without: readonly string[]
  readonly from: string
  readonly needed: readonly string[]
  readonly zone?: string
}

export const remainingRulesFact: Fact<{
  readonly backend: string
  readonly active: boolean
  readonly docker: boolean
  readonly blocked: readonly string[]
  readonly published?: readonly string[]
}> = {
  name: 'step.remaining',
  about:
    'Which ports of args {needed} the firewall, active or not, would block after the rules for args {without, from, zone?} are removed: {backend, active, docker, blocked, published?}. docker: whether the host has Docker; published: its ports that are open to every address. Used only for warnings and errors.',
  scope: 'host',
  volatile: true,
  probe(args) {
    const { backend, from, without, needed, zone = '' } = args as RemainingRulesArgs
    return scriptCommand(REMAINING_SCRIPT, SCRIPT_NAME, [backend, from, needed.join(' '), zone, ...without])
  },
  parse({ code, stdout }) {
    const [backend, active, docker, ...words] = stdout.trim().split(/\s+/)
    if (code !== 0 || backend === undefined || docker === undefined) return undefined
    const blocked = words.filter(word => !word.startsWith(PUBLISHED))
    const published = words
      .filter(word => word.startsWith(PUBLISHED))
      .map(word => word.slice(PUBLISHED.length))
    return {
      backend,
      active: active === 'yes',
      docker: docker === 'yes',
      blocked,
      ...(published.length > 0 && { published }),
    }
  },
}

export const simulateRemainingRules: InstantSimulator = (line, host, simulation) => {
  const script = parseScriptCall(line)
  if (script?.name !== SCRIPT_NAME) return undefined
  const [backend = '', from = '', needed = '', , ...without] = script.args
  const { firewall = {} } = readSimulatedHostState(simulation, host)
  const rules = Object.keys(firewall).filter(
    rule => firewall[rule] && !without.some(port => rule === `${port} ${from}`),
  )
  const blocked = needed.split(' ').filter(port => !rules.some(rule => coversPort(rule, port)))
  const docker = simulation.hosts[host]?.state['docker'] === undefined ? 'no' : 'yes'
  return exit(0, `${backend || 'ufw'} ${firewall['active'] ? 'yes' : 'no'} ${docker} ${blocked.join(' ')}\n`)
}

/** True if a range such as `8000-8100/tcp` has a port such as `8080/tcp`. A range without a protocol is for TCP. */
export function coversPort(range: string, port: string): boolean {
  const [number, protocol] = port.split('/')
  const [, first, last = first, rangeProtocol = 'tcp'] = /^(\d+)(?:-(\d+))?(?:\/(\w+))?/.exec(range) ?? []
  return rangeProtocol === protocol && Number(first) <= Number(number) && Number(number) <= Number(last)
}
