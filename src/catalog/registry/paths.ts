/** Where the registry's files are on a host. Debian's package has its configuration there, too, and its unit by the same name. */
export const paths = {
  config: '/etc/docker/registry/config.yml',
  users: '/etc/docker/registry/users',
  /** What the configuration leaves out, so that a plan can show it: as environment variables. */
  secrets: '/etc/docker/registry/secrets.env',
  certificate: '/etc/docker/registry/cert.pem',
  key: '/etc/docker/registry/key.pem',
  /** By what the tokens of a token server are verified. */
  tokenCertificates: '/etc/docker/registry/token-certificates.pem',
  tokenKeys: '/etc/docker/registry/token-keys.json',
  /** Of a registry in a container: the id of its image, and the version of the registry in it. */
  image: '/etc/docker/registry/image',
  /** Exists from before a member leaves the balancer until it has proved itself and is back. */
  unfinished: '/etc/docker/registry/restart-unfinished',
  unit: '/etc/systemd/system/docker-registry.service',
  /** Copies of all these, as the running registry has read them. */
  running: '/run/docker-registry',
  /** Images of a registry that shares them with nobody. */
  data: '/var/lib/docker-registry',
  /** Where an NFS export is mounted: not on that folder, whose images it would hide. */
  shared: '/srv/docker-registry',
} as const

/** Those that runbook writes, the unit last: while it is there, others may be, too. */
export const ownFiles = [
  paths.config,
  paths.secrets,
  paths.users,
  paths.certificate,
  paths.key,
  paths.tokenCertificates,
  paths.tokenKeys,
  paths.image,
  paths.unfinished,
  paths.unit,
] as const

export const UNIT = 'docker-registry'

/** The copy that the running registry reads in place of a file. */
export function copyOf(path: string): string {
  return `${paths.running}/${path.slice(path.lastIndexOf('/') + 1)}`
}
