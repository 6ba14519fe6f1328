import { copyFileSync, mkdirSync, writeFileSync } from 'node:fs'
import { createServer } from 'node:http'
import { join } from 'node:path'
import { stringify } from 'yaml'
import { readRecording } from '../../test/unit/products/docker/engineRecordings.ts'
import type { BenchHost, BenchHosts } from '../hosts.ts'

const VERSION = '20.10.24'
const MANAGERS = 3
/** The hosts have no systemd. */
const SYSTEMCTL = `#!/bin/sh\nprintf '%s\\n' LoadState=loaded ActiveState=active UnitFileState=enabled\n`

type Body = { readonly [name: string]: unknown }

/**
 * Gives each host a simulated engine on the standard socket, and writes the playbook of their swarm. The engines replay a
 * recording of a real one, with each host's own name and address. The hosts' client always fails, so a run that starts
 * the client does not count.
 */
export async function serveFleet(
  { hosts, keyPath, knownHostsPath }: BenchHosts,
  directory: string,
): Promise<{ readonly playbook: string; readonly close: () => void }> {
  const { scenes } = readRecording(VERSION)
  const recorded = (scene: string, path: string): unknown =>
    JSON.parse(scenes[scene]?.responses[`http://localhost${path}`]?.split('\r\n\r\n')[1] ?? '')
  const nodes = JSON.stringify(listNodes(hosts, recorded('manager', '/nodes') as readonly Body[]))
  const remoteManagers = hosts
    .slice(0, MANAGERS)
    .map(host => ({ NodeID: nodeId(host), Addr: `${host.address}:2377` }))
  const servers = await Promise.all(
    hosts.map(async (host, i) => {
      const scene = i < MANAGERS ? 'manager' : 'worker'
      const info = recorded(scene, '/info') as { readonly Swarm: Body }
      const own = { NodeID: nodeId(host), NodeAddr: host.address, RemoteManagers: remoteManagers }
      const bodies = new Map([
        ['/_ping', 'OK'],
        ['/info', JSON.stringify({ ...info, Name: host.name, Swarm: { ...info.Swarm, ...own } })],
        ...(i < MANAGERS ? [['/nodes', nodes] as const] : []),
      ])
      const server = createServer(({ url = '' }, response) => {
        const body = bodies.get(url) ?? (/^\/(containers\/json|networks)\b/.test(url) ? '[]' : undefined)
        if (body === undefined) response.writeHead(501).end()
        else response.writeHead(200, { server: `Docker/${VERSION} (linux)` }).end(body)
      })
      mkdirSync(host.inside('/root/bin'))
      copyFileSync('/bin/false', host.inside('/root/bin/docker'))
      writeFileSync(host.inside('/root/bin/systemctl'), SYSTEMCTL, { mode: 0o755 })
      writeFileSync(host.inside('/root/.bashrc'), 'PATH=/root/bin:$PATH\n')
      await new Promise<void>(resolve => server.listen(host.inside('/run/docker.sock'), resolve))
      return server
    }),
  )
  const names = hosts.map(({ name }) => name)
  const playbook = join(directory, 'fleet.yml')
  writeFileSync(
    playbook,
    stringify({
      ...{ runbook: 1, name: 'fleet', docker: { version: VERSION } },
      ssh: { user: 'root', identityFile: keyPath, knownHosts: [knownHostsPath] },
      hosts: Object.fromEntries(hosts.map(({ name, address }) => [name, { address }])),
      swarm: { managers: names.slice(0, MANAGERS), workers: names.slice(MANAGERS) },
    }),
  )
  return { playbook, close: () => servers.forEach(server => server.close()) }
}

function nodeId({ name }: BenchHost): string {
  return name.padStart(25, '0')
}

/** Returns one copy of the recorded worker per host; the first hosts also get the recorded manager's status. */
function listNodes(hosts: readonly BenchHost[], recorded: readonly Body[]): readonly Body[] {
  const worker = recorded.find(node => node['ManagerStatus'] === undefined) as {
    readonly [name: string]: Body
  }
  return hosts.map((host, i) => ({
    ...worker,
    ID: nodeId(host),
    Spec: { ...worker['Spec'], Role: i < MANAGERS ? 'manager' : 'worker' },
    Description: { ...worker['Description'], Hostname: host.name },
    Status: { ...worker['Status'], Addr: host.address },
    ...(i < MANAGERS && {
      ManagerStatus: { Leader: i === 0, Reachability: 'reachable', Addr: `${host.address}:2377` },
    }),
  }))
}
