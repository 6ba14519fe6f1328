import { serviceErrorHints } from './serviceErrorHints.ts'

/** A pattern in the output of a failed command, and the explanation to show for it. */
export interface ErrorHint {
  readonly pattern: RegExp
  readonly hint: string
}

/** Known error messages of Docker, UCP and DTR. More specific patterns come first. */
export const errorHints: readonly ErrorHint[] = [
  ...serviceErrorHints,
  {
    pattern: /replicas that are not working correctly|Unhealthy replicas:/,
    hint: 'another member is ill or was destroyed and not removed. A join waits for all to be well: heal or remove that one first, and never use --unsafe-join',
  },
  {
    pattern: /failed to poll wait container|504 Gateway Time-?out/i,
    hint: 'the installer reached UCP through a load balancer that closed the connection. It must connect to a manager directly',
  },
  {
    pattern: /Failed to verify NFS|dtr-nfs-test/,
    hint: 'the host cannot mount the NFS export: try showmount and mount there by hand, look at the firewall and the export list',
  },
  {
    pattern: /access denied by server while mounting/,
    hint: "this host's address is not in the export list of the NFS server, or the path is not exported: /etc/exports there",
  },
  {
    pattern: /mount\.nfs: (Protocol not supported|requested NFS version)/,
    hint: "the server does not speak this version of NFS: say 'nfsvers=4.1' or 'nfsvers=3' in the options",
  },
  {
    pattern: /Stale (NFS )?file handle/,
    hint: 'the server has replaced what this host has mounted: it has to be mounted anew, as `runbook recover storage-loss` does',
  },
  {
    pattern: /\/\.runbook-\S+: Permission denied/,
    hint: 'the NFS server maps root to the user nobody (root_squash). Export the folder with no_root_squash, or give it to the user that root becomes there: `chown 65534:65534` on the server',
  },
  {
    pattern: /could not find any nodes on which the container could be created/,
    hint: 'UCP may not schedule there: administrators are not allowed to run containers on managers and DTR nodes, or the node is not ready',
  },
  {
    pattern: /required ports are blocked/,
    hint: 'something else listens on those ports of the host (`ss -lntp`), or a firewall closes them; on Red Hat and CentOS also where container-selinux is missing or old',
  },
  {
    pattern: /port 80 and port 443 are open|port is already allocated|address already in use|EADDRINUSE/i,
    hint: 'something else listens on that port of the host: `ss -lntp` shows what',
  },
  {
    pattern: /permission denied while trying to connect to the Docker daemon socket/,
    hint: 'the user is not in the docker group, or SELinux keeps the container from the socket',
  },
  {
    pattern: /Conflict\. The container name .* is already in use/,
    hint: 'a container of an earlier run is left over: see whether it still runs, and remove it when it does not',
  },
  {
    pattern: /swarm does not have a leader|code = (4|DeadlineExceeded) desc = context deadline exceeded/,
    hint: 'the swarm has lost the majority of its managers. Services go on; nothing can be changed until a majority is back',
  },
  {
    pattern: /Timeout was reached before node joined/,
    hint: 'the host does not reach port 2377 of the manager, or that manager has no leader to ask. The engine goes on trying: `docker info` there tells whether it got in',
  },
  {
    pattern: /Swarm is encrypted and needs to be unlocked/,
    hint: 'autolock is on and the engine was restarted: `docker swarm unlock` there, with the key',
  },
  {
    pattern: /could not choose an IP address to advertise/,
    hint: 'the host has several addresses, and the engine was not told which one the others reach it under: --advertise-addr says it',
  },
  {
    pattern: /This node is already part of a swarm/,
    hint: 'the host belongs to a swarm already, and it may be another one: `docker info` there tells',
  },
  {
    pattern: /invalid join token/,
    hint: 'the token was rotated, or belongs to another swarm. `runbook resume` fetches the current token',
  },
  {
    pattern: /402 Payment Required|doesn't have a license/,
    hint: 'there is no valid licence: give one under ucp.license, then resume',
  },
  {
    pattern: /no space left on device/i,
    hint: 'the disk of that host is full: `df -h` and `docker system df` there',
  },
  {
    pattern: /(x509|SSL certificate problem): certificate (has expired|is not yet valid)/,
    hint: 'a certificate is out of date, or the clock of one host is wrong',
  },
  {
    pattern:
      /x509: certificate is (valid for|not valid for any names)|x509: cannot validate certificate for|x509: certificate relies on legacy Common Name/,
    hint: 'the certificate is for another name than the one that was asked: have it issued for that name or address too, or ask by the name that it has',
  },
  {
    pattern:
      /x509: certificate signed by unknown authority|SSL certificate problem: (unable to get local issuer|self.signed)/,
    hint: 'that host does not trust the certificate: its CA is missing there, or another one answers',
  },
  {
    pattern: /Cannot connect to the Docker daemon|Is the docker daemon running/,
    hint: 'the engine is not running there: `systemctl status docker`, `journalctl -u docker`',
  },
  {
    pattern: /toomanyrequests|reached your (unauthenticated )?pull rate limit/,
    hint: "Docker Hub counts pulls by address: wait, `docker login` on the host, or take the images from a mirror of your own ('repository')",
  },
  {
    pattern: /unauthorized: (incorrect username or password|authentication required)/,
    hint: 'the registry refused the login: see user and password, and whether `docker login` was done on that host',
  },
  {
    pattern: /manifest (unknown|for .* not found)|pull access denied|repository does not exist/,
    hint: 'the image is not in that repository, or pulling it needs a login',
  },
  {
    pattern:
      /Temporary failure (in name resolution|resolving)|no such host|could not resolve (host|address)|host not found in upstream|Failed to resolve server|Name or service not known/i,
    hint: 'the host cannot resolve a name: /etc/resolv.conf there',
  },
  {
    pattern: /Argument list too long/,
    hint:
      'an argument of the command is longer than 128 kB, or all of them are too long together: Linux starts no such command. Hand it over as a file, ' +
      'or on standard input',
  },
  {
    pattern: /Packages need to be removed but remove is disabled/,
    hint:
      'the new packages conflict with installed ones that may be in use, such as the containerd of a Kubernetes. ' +
      '`apt-get -s install` with the same names tells which; remove them yourself if they may go, then resume',
  },
  {
    pattern: /Could not get lock|dpkg was interrupted/,
    hint: 'another package manager runs or was interrupted there: wait, or `dpkg --configure -a`',
  },
  {
    pattern: /connect(ion)?: connection refused|Connection refused/,
    hint: 'nothing listens there: the service is down, still starting, or on another port',
  },
  {
    pattern:
      /i\/o timeout|connection timed out|No route to host|Network is unreachable|TLS handshake timeout|Client\.Timeout exceeded/i,
    hint: 'a firewall or a route is in the way between two hosts',
  },
]

export function findHintForErrorOutput(lines: readonly string[]): string | undefined {
  for (const line of [...lines].reverse()) {
    const knownError = errorHints.find(({ pattern }) => pattern.test(line))
    if (knownError) return knownError.hint
  }
  return undefined
}
