import { isUndo } from '../plan/reversible.ts'
import type { Plan, Step } from '../plan/step.ts'
import { getMessagePattern, hasMessage } from './dockerMessages.ts'
import { serviceErrorHints } from './serviceErrorHints.ts'

export interface ErrorHint {
  readonly pattern: RegExp
  readonly hint: string
}

export const REFUSED_PASSWORD_ADVICE =
  "UCP's password differs from ucp.adminPassword. A restored UCP has the password from the time of the backup. Log in with the old password in a browser and change it, or set ucp.adminPassword to the old password"

/** Known error messages of Docker, UCP and DTR. More specific patterns come first. */
export const errorHints: readonly ErrorHint[] = [
  ...serviceErrorHints,
  {
    pattern: /live-restore.* incompatible with swarm mode/,
    hint: 'Docker cannot be in a swarm with live-restore: remove "live-restore" from /etc/docker/daemon.json and --live-restore from its unit, then restart Docker',
  },
  {
    pattern: getMessagePattern('nftablesInSwarm'),
    hint: 'Docker cannot be in a swarm with its nftables backend: remove "firewall-backend" from /etc/docker/daemon.json and --firewall-backend from its unit, then restart Docker',
  },
  {
    pattern: /error creating vxlan interface.*file exists/i,
    hint: 'a removed overlay network has left its VXLAN interface on the host: find it with `ip -d link show type vxlan`, then run `ip link delete NAME` or reboot',
  },
  {
    pattern: /error creating vxlan interface/i,
    hint: "the host's kernel cannot create VXLAN interfaces, which overlay networks need: try `modprobe vxlan`, and reboot if the kernel was upgraded",
  },
  {
    pattern: /non-overlapping IPv4 address pool|all predefined address pools have been fully subnetted/,
    hint: 'Docker has no free subnet for a new network. Remove unused networks (`docker network prune`), check whether a route such as a VPN\'s covers the subnets (`ip route`), or add subnets to "default-address-pools" in /etc/docker/daemon.json',
  },
  {
    pattern: /failed to mark.*invalid checksum digest format/,
    hint: "a file named `link` in the registry's storage is empty or damaged, often after a full disk, so nothing was collected. `find STORAGE -name link -size -71c` lists such files: restore them, or remove their folders and push those images again",
  },
  {
    pattern: /option --unix-socket: (is unknown|the installed libcurl)/,
    hint: "the host's curl cannot talk to Docker's socket: install curl 7.40 or later, or the current package of RHEL 7",
  },
  {
    pattern: /client version [\d.]+ is too (old|new)|requires API version [\d.]+, but the Docker daemon/,
    hint: "Docker Engine refuses the API version that its client asks for. If DOCKER_API_VERSION is set for this login, unset it. Otherwise the client, or the installer that ran, does not fit the engine's version: compare them with `docker version` on the host",
  },
  {
    pattern: /replicas that are not working correctly|Unhealthy replicas:/,
    hint: 'another DTR replica is unhealthy, or was destroyed without being removed from DTR. A replica can only join or leave if all others are healthy: repair or remove that replica first, and never use --unsafe-join',
  },
  {
    pattern: /failed to poll wait container|504 Gateway Time-?out/i,
    hint: 'the installer reached UCP through a load balancer that closed the connection. It must connect to a manager directly',
  },
  {
    pattern: /Failed to verify NFS|dtr-nfs-test/,
    hint: "the host cannot mount the NFS export. Try `showmount -e SERVER` and a manual mount on the host, and check the firewall and the server's export list. For NFS 3, rpcbind must run on the host too",
  },
  {
    pattern: /access denied by server while mounting/,
    hint: 'the NFS server does not export this path to this host: check /etc/exports on the server',
  },
  {
    pattern: /mount\.nfs: (Protocol not supported|requested NFS version)/,
    hint: "the NFS server does not support this NFS version: set 'nfsvers=4.1' or 'nfsvers=3' in storage.options",
  },
  {
    pattern: /Stale (NFS )?file handle/,
    hint: 'the NFS mount on this host is stale, because the export was replaced on the server. `runbook repair` remounts the export in `storage.url`; remount any other export yourself',
  },
  {
    pattern: /\/\.runbook-\S+: Permission denied/,
    hint: 'the NFS server maps root to the user nobody (root_squash), who may not write to the folder. On the server, export the folder with no_root_squash, or chown it to the user who writes the images: `registry.uid`, or 65534 for DTR',
  },
  {
    pattern: /could not find any nodes on which the container could be created/,
    hint: "UCP may not schedule containers on that node: either the node is not ready, or UCP's settings forbid administrators to run containers on managers and DTR nodes",
  },
  {
    pattern: /required ports are blocked/,
    hint: 'another program uses these ports (`ss -lntp` on the host shows which), or a firewall blocks them. On Red Hat and CentOS, a missing or old container-selinux package causes the same error',
  },
  {
    // Docker also reports a busy port with these words, but after `bind` or in brackets.
    // This pattern matches only the message about an IP address in an overlay network.
    pattern: /(msg="|FATA\[\d+\] |from daemon: )Address already in use/,
    hint: 'no port is in use: an IP address in an overlay network is still allocated, which happens after the swarm was re-created. A retry usually gets a free address. `docker network inspect dtr-ol` on each DTR host lists the addresses',
  },
  {
    pattern: /(fatal|FATA).*recent.backup/,
    hint: 'UCP 3.3 and later upgrades only if it knows of a recent backup, and a restored UCP may know of none. Run `runbook backup create FILE`, then `runbook apply FILE`. To rely on a backup that UCP does not know, set ucp.upgrade.forceRecentBackup',
  },
  { pattern: /UCP refused the login/, hint: REFUSED_PASSWORD_ADVICE },
  {
    pattern: /port 80 and port 443 are open|port is already allocated|address already in use|EADDRINUSE/i,
    hint: 'another program uses that port: `ss -lntp` on the host shows which',
  },
  {
    pattern: getMessagePattern('socketDenied'),
    hint: 'the user is not in the docker group, or SELinux denies the container access to the Docker socket',
  },
  {
    pattern: /Conflict\. The container name .* is already in use/,
    hint: 'a container with that name is left over from an earlier run. Check with `docker ps --all` that it has stopped, then remove it',
  },
  {
    pattern: /swarm does not have a leader|code = (4|DeadlineExceeded) desc = context deadline exceeded/,
    hint: 'the swarm has lost the majority of its managers. Services keep running, but the swarm cannot be changed until more than half of the managers are back',
  },
  {
    pattern: /Timeout was reached before node joined/,
    hint: 'the host cannot reach port 2377 of the manager, or the swarm has no leader. Docker keeps trying to join in the background: `docker info` on the host shows whether it has succeeded',
  },
  {
    pattern: /Swarm is encrypted and needs to be unlocked/,
    hint: 'the swarm has autolock on, and this manager locked itself when Docker restarted: run `docker swarm unlock` on the host and enter the unlock key',
  },
  {
    pattern: /could not choose an IP address to advertise/,
    hint: 'the host has several IP addresses, and Docker cannot choose the one that other nodes should connect to: set it with --advertise-addr',
  },
  {
    pattern: /This node is already part of a swarm/,
    hint: 'the host is already in a swarm, possibly a different one: `docker info` on the host shows which',
  },
  {
    pattern: /invalid join token/,
    hint: 'the join token was rotated, or belongs to another swarm. `runbook resume` fetches the current token',
  },
  {
    pattern: /402 Payment Required|doesn't have a license/,
    hint: 'the cluster has no valid licence: set ucp.license in the playbook, then run `runbook resume --replan`',
  },
  {
    pattern: /no space left on device/i,
    hint: "the host's disk is full: `df -h` and `docker system df` on the host show what uses the space",
  },
  {
    pattern: /(x509|SSL certificate problem): certificate (has expired|is not yet valid)/,
    hint: 'a TLS certificate has expired or is not valid yet, or the clock of a host is wrong',
  },
  {
    pattern:
      /x509: certificate is (valid for|not valid for any names)|x509: cannot validate certificate for|x509: certificate relies on legacy Common Name/,
    hint: 'the TLS certificate does not include the name or address that was used to connect. Reissue the certificate with that name, or connect with a name that it includes',
  },
  {
    pattern:
      /x509: certificate signed by unknown authority|SSL certificate problem: (unable to get local issuer|self.signed)/,
    hint: "the host does not trust the server's TLS certificate: the certificate's CA is not installed on the host, or a different server answered",
  },
  {
    pattern: getMessagePattern('engineDown'),
    hint: 'Docker Engine is not running on the host: `systemctl status docker` and `journalctl -u docker` show why',
  },
  {
    pattern: /toomanyrequests|reached your (unauthenticated )?pull rate limit/,
    hint: "Docker Hub limits the pulls per IP address. Wait, run `docker login` on the host, or set 'repository' in the playbook to pull from your own mirror",
  },
  {
    pattern: /unauthorized: (incorrect username or password|authentication required)/,
    hint: 'the registry refused the login: check the user name and password, and that `docker login` was run on the host',
  },
  {
    pattern: getMessagePattern('notInRegistry'),
    hint: 'the image is not in that repository, or pulling it needs a login',
  },
  {
    pattern:
      /Temporary failure (in name resolution|resolving)|no such host|could not resolve (host|address)|host not found in upstream|Failed to resolve server|Name or service not known/i,
    hint: 'the host cannot resolve a DNS name: check the name, and /etc/resolv.conf on the host',
  },
  {
    pattern: /Argument list too long/,
    hint: 'Linux cannot start the command, because one argument is longer than 128 kB or all arguments together are too long. Pass the data in a file or on standard input',
  },
  {
    pattern: /Packages need to be removed but remove is disabled/,
    hint: 'the new packages conflict with installed packages that may be in use, such as the containerd of a Kubernetes node. `apt-get -s install PACKAGES` lists the conflicts. If those packages are not needed, remove them and run `runbook resume`',
  },
  {
    pattern: /Could not get lock|dpkg was interrupted/,
    hint: 'another package manager is running on the host, or was interrupted: wait for it to finish, or run `dpkg --configure -a`',
  },
  {
    pattern: /connect(ion)?: connection refused|Connection refused/,
    hint: 'nothing listens on that address and port: the service is down, is still starting, or uses another port',
  },
  {
    pattern:
      /i\/o timeout|connection timed out|No route to host|Network is unreachable|TLS handshake timeout|Client\.Timeout exceeded/i,
    hint: 'the host cannot reach the other machine: check that the machine is up, and the firewalls and routes between the two',
  },
]

export function findHintForErrorOutput(lines: readonly string[]): string | undefined {
  for (const line of lines.toReversed()) {
    const knownError = errorHints.find(({ pattern }) => pattern.test(line))
    if (knownError) return knownError.hint
  }
  return undefined
}

const CONNECTION_CUT =
  /socket hang up|\baborted\b|connection reset|ECONNRESET|\bEOF\b|broken pipe|failed to poll wait container|504 Gateway/i

/**
 * True if a load balancer has cut the connection between DTR's installer and UCP.
 * In all steps but `dtr.balanceLogins`, the installer connects to UCP directly.
 */
function wasInstallerCutOffByBalancer(step: Step, lastLines: readonly string[]): boolean {
  const usesBalancer = step.kind === 'dtr.balanceLogins' && !isUndo(step)
  return usesBalancer && lastLines.some(line => CONNECTION_CUT.test(line))
}

export function findHintForFailedStep(
  plan: Plan,
  step: Step,
  lastLines: readonly string[],
): string | undefined {
  if (!wasInstallerCutOffByBalancer(step, lastLines)) return findHintForErrorOutput(lastLines)
  const balancers = Object.values(plan.hosts).filter(({ roles }) => roles.includes('loadBalancer'))
  const place = balancers.length === 0 ? '' : ` on ${balancers.map(({ name }) => name).join(', ')}`
  return `the installer lost its connection to UCP through the load balancer${place}. Check the load balancer's log for a manager marked down or an idle timeout. Once the managers are stable, \`runbook repair\` sets up any replica that was left incomplete`
}

/** True if a command's failure is temporary, so that its step is worth retrying. */
export function isTransientError(step: Step, lastLines: readonly string[]): boolean {
  return isSwarmUpdateConflict(lastLines) || wasInstallerCutOffByBalancer(step, lastLines)
}

/** True if the swarm rejected an update because of a concurrent change to the object, such as a node's heartbeat. */
function isSwarmUpdateConflict(lastLines: readonly string[]): boolean {
  const line = lastLines.at(-1) ?? ''
  return line.startsWith('Error response from daemon: ') && hasMessage('updateConflict', line)
}
