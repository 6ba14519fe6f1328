import { answerTo, ask, type Fact, type Facts } from '../../plan/fact.ts'
import type { HostName } from '../../plan/step.ts'
import type { Topology } from '../../playbook/topology.ts'
import { usedHosts } from '../usedHosts.ts'
import { askEngine } from './preflight.ts'

/**
 * Read-only. Looks into the data folder of an engine that is off: whether it belongs to a swarm, and name, image and published TLS port of
 * the containers of UCP's controller and DTR. Prints `unreadable` where the folder has content that cannot be read.
 */
export const asleepScript = `root=$({ cat /etc/docker/daemon.json; systemctl cat docker; } 2>/dev/null |
  sed -n 's/.*"data-root" *: *"\\([^"]*\\)".*/\\1/p; s/^ExecStart=.*--data-root[= ]\\([^ ]*\\).*/\\1/p' | head -n 1)
root=\${root:-/var/lib/docker}
if [ ! -r "$root/containers" ]; then
  [ ! -e "$root" ] || [ -z "$(ls -A "$root" 2>&1)" ] || echo unreadable
  echo end; exit 0
fi
[ ! -e "$root/swarm/docker-state.json" ] || echo member
[ -z "$(ls -A "$root/swarm/raft" 2>/dev/null)" ] || echo manager
grep -lsE '"Name":"/(ucp-controller|dtr-[a-z-]+-[0-9a-f]{12})"' "$root"/containers/*/config.v2.json | while read -r file; do
  name=$(grep -oE '"Name":"/[^"]+"' "$file" | tail -n 1 | cut -d '"' -f 4)
  image=$(grep -oE '"Image":"[^"]+"' "$file" | head -n 1 | cut -d '"' -f 4)
  port=$(grep -soE '"443/tcp":.[^]]*"HostPort":"[0-9]+' "\${file%/*}/hostconfig.json" | sed 's/.*"//')
  echo "container \${name#/} $image $port"
done
echo end`

/** The state that a stopped engine keeps on disk. */
export type Asleep = {
  /** False: the data folder could not be read, so anything may be in it. */
  readonly readable: boolean
  readonly member: boolean
  readonly manager: boolean
  /** By name. `version` is the tag of the image. */
  readonly containers: { readonly [name: string]: { readonly version: string; readonly httpsPort?: number } }
}

export const asleep: Fact<Asleep> = {
  name: 'docker.asleep',
  subject: (_, host) => `the data folder of Docker Engine on ${host}`,
  about:
    "What an engine keeps on disk, read while it is off: {readable, member, manager, containers: {name: {version, httpsPort}}}. Containers are those of UCP's controller and of DTR.",
  scope: 'host',
  probe: () => ({ argv: ['sh', '-c', asleepScript, 'runbook-docker-asleep'] }),
  parse(exit) {
    const lines = exit.stdout.trim().split('\n')
    const containers = lines.flatMap(line => {
      const [, name, image = '', port = ''] = /^container (\S+) (\S*) ?(\d*)$/.exec(line) ?? []
      const version = image.slice(image.lastIndexOf(':') + 1)
      return name === undefined
        ? []
        : [[name, { version, ...(port && { httpsPort: Number(port) }) }] as const]
    })
    return {
      readable: exit.code === 0 && lines.at(-1) === 'end' && !lines.includes('unreadable'),
      member: lines.includes('member'),
      manager: lines.includes('manager'),
      containers: Object.fromEntries(containers.sort(([a], [b]) => (a < b ? -1 : 1))),
    }
  },
}

export function askAsleep(host: HostName) {
  return ask(asleep, host)
}

/** A host whose engine is off and holds, or may hold, a part of a cluster. */
export type Sleeper = Asleep & { readonly host: HostName }

/** Hosts of a playbook with DTR that have no role any more. A replica that was replaced may still be there. */
export function findFormerHosts(topology: Topology): readonly HostName[] {
  const { docker, dtr, roles } = topology
  const hasRole = (host: HostName): boolean =>
    docker.hosts.includes(host) || roles['loadBalancer']?.includes(host) === true
  return dtr ? usedHosts(topology).filter(host => !hasRole(host)) : []
}

/** Hosts whose engines are off, without those whose disks show that they never were in a swarm. */
export function findSleepers(topology: Topology, facts: Facts): readonly Sleeper[] {
  return [...topology.docker.hosts, ...findFormerHosts(topology)].flatMap(host => {
    if (answerTo(askEngine(topology, host), facts)?.running !== false) return []
    const disk = answerTo(askAsleep(host), facts)
    return disk && (disk.member || !disk.readable) ? [{ ...disk, host }] : []
  })
}
