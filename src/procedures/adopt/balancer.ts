import { fileTextFact } from '../../os/facts.ts'
import { lookUpAnswer, factQuery, type Facts } from '../../plan/fact.ts'
import { deriveRouterId, stripIpv6Brackets } from '../../plan/ip.ts'
import type { FactRef, HostName } from '../../plan/step.ts'
import type { FrontendSpec, ManagedBalancer, Playbook } from '../../playbook/generated/schema.gen.ts'
import { haproxyPaths } from '../../products/balancer/haproxyConfig.ts'
import { keepalivedPaths } from '../../products/balancer/keepalivedConfig.ts'
import type { AddPlaybookComment } from './remarks.ts'

type BalancerSection = NonNullable<Playbook['loadBalancer']>

const GENERATED_CONFIG_HEADER = '# Written by runbook for '

const fileTextQuery = (host: HostName, path: string) => factQuery(fileTextFact, host, { path })

const readFileText = (host: HostName, path: string, facts: Facts): string =>
  lookUpAnswer(fileTextQuery(host, path), facts)?.text ?? ''

export function listBalancerConfigQueries(hosts: readonly HostName[]): readonly FactRef[] {
  return hosts.flatMap(host =>
    [haproxyPaths, keepalivedPaths].map(({ config }) => fileTextQuery(host, config)),
  )
}

/** Builds the playbook's `loadBalancer` section from HAProxy's configuration. Adds a to-do instead if runbook did not write that file. */
export function draftBalancerSection(
  hosts: readonly HostName[],
  facts: Facts,
  todo: AddPlaybookComment,
): BalancerSection | undefined {
  const texts = hosts.map(host => readFileText(host, haproxyPaths.config, facts))
  const foreign = hosts.filter((_, i) => !texts[i]?.startsWith(GENERATED_CONFIG_HEADER))
  if (foreign.length > 0) {
    todo(
      ['loadBalancer'],
      `loadBalancer: no HAProxy configuration written by runbook was found on ${foreign.join(', ')}. Add this section if runbook may replace the load balancer's configuration, or use kind external with commands that add and remove servers.`,
    )
    return undefined
  }
  const fronts = texts.map(text => ({
    ucp: parseHaproxyFrontend(text, 'ucp_https'),
    dtr: parseHaproxyFrontend(text, 'dtr_https'),
    registry: parseHaproxyFrontend(text, 'registry'),
  }))
  const [first] = fronts
  if (first === undefined) return undefined
  if (fronts.some(front => JSON.stringify(front) !== JSON.stringify(first)))
    todo(
      ['loadBalancer'],
      'the load balancers have different configurations; this section describes the first load balancer',
    )
  const address = parseVirtualAddress(hosts.map(host => readFileText(host, keepalivedPaths.config, facts)))
  return {
    kind: 'haproxy',
    hosts: [...hosts],
    ...(address !== undefined && { address }),
    ...(first.ucp && { ucp: first.ucp }),
    ...(first.dtr && { dtr: first.dtr }),
    ...(first.registry && { registry: first.registry }),
  }
}

/** Returns a pool's servers and their addresses, from the first load balancer that has the pool. */
export function readHaproxyPoolServerAddresses(
  balancerHosts: readonly HostName[],
  pool: string,
  facts: Facts,
): { readonly [host: HostName]: string } {
  for (const host of balancerHosts) {
    const haproxyConfig = readFileText(host, haproxyPaths.config, facts)
    const backend = new RegExp(`^backend ${pool}\\n((?: .*\\n)*)`, 'm').exec(haproxyConfig)?.[1] ?? ''
    const servers = [...backend.matchAll(/^ +server (\S+) \[?([^\s\]]+?)\]?:\d+ /gm)]
    if (servers.length > 0)
      return Object.fromEntries(servers.map(([, name = '', address = '']) => [name, address]))
  }
  return {}
}

function parseVirtualAddress(keepalivedConfigs: readonly string[]): ManagedBalancer['address'] {
  const config = keepalivedConfigs.find(text => text.startsWith(GENERATED_CONFIG_HEADER)) ?? ''
  const ip = /virtual_ipaddress \{\s+(\S+)/.exec(config)?.[1]
  const routerId = Number(/virtual_router_id (\d+)/.exec(config)?.[1])
  if (ip === undefined) return undefined
  const isDefaultRouterId = routerId === deriveRouterId(ip.split('/')[0] ?? '')
  return isDefaultRouterId ? ip : { ip, routerId }
}

function parseHaproxyFrontend(haproxyConfig: string, pool: string): FrontendSpec | undefined {
  // The suffix `_in` is optional, because older versions of runbook gave an HAProxy frontend the same name as its backend.
  const frontendBind = new RegExp(`^frontend ${pool}(?:_in)?\\n\\s+bind (\\S+):(\\d+)$`, 'm')
  const healthCheckHost = new RegExp(`^backend ${pool}\\n(?:.*\\n)*?.*Host:\\\\ ([^\\s\\\\]+)`, 'm')
  const [, bind, port] = frontendBind.exec(haproxyConfig) ?? []
  const [, name] = healthCheckHost.exec(haproxyConfig) ?? []
  if (bind === undefined || port === undefined || name === undefined) return undefined
  const bindsAllAddresses = bind === '*' || bind === '[::]'
  return {
    name,
    ...(port !== '443' && { port: Number(port) }),
    ...(!bindsAllAddresses && { bind: stripIpv6Brackets(bind) }),
  }
}
