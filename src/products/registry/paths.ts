/** Paths of the registry's files on a host. Debian's package uses the same configuration path and unit name. */
export const registryPaths = {
  config: '/etc/docker/registry/config.yml',
  users: '/etc/docker/registry/users',
  /** The file with the registry's secrets as environment variables. They are kept out of config.yml so that a plan can show that file. */
  secrets: '/etc/docker/registry/secrets.env',
  certificate: '/etc/docker/registry/cert.pem',
  key: '/etc/docker/registry/key.pem',
  /** Certificates that verify the token server's tokens. */
  tokenCertificates: '/etc/docker/registry/token-certificates.pem',
  tokenKeys: '/etc/docker/registry/token-keys.json',
  /** Records the container image's ID and the registry version inside it. */
  image: '/etc/docker/registry/image',
  /** Marker file that exists while a registry host is drained for a restart, so that an interrupted restart can be detected. */
  unfinished: '/etc/docker/registry/restart-unfinished',
  unit: '/etc/systemd/system/docker-registry.service',
  /** Folder with copies of the files that the running registry has loaded. */
  running: '/run/docker-registry',
  /** Image folder for local, unshared storage. */
  data: '/var/lib/docker-registry',
  /** Mount point for the registry's NFS export. It differs from the local image folder, so that the mount hides no local images. */
  shared: '/srv/docker-registry',
} as const

/**
 * The registry's files, in the order in which they are deleted.
 * The systemd unit goes last: as long as it exists, a later run knows that the removal is unfinished.
 */
export const managedFiles = [
  registryPaths.config,
  registryPaths.secrets,
  registryPaths.users,
  registryPaths.certificate,
  registryPaths.key,
  registryPaths.tokenCertificates,
  registryPaths.tokenKeys,
  registryPaths.image,
  registryPaths.unfinished,
  registryPaths.unit,
] as const

export const REGISTRY_UNIT = 'docker-registry'

/** The running registry reads copies of its configuration files, made at its start. Returns the path of a file's copy. */
export function loadedCopyPath(path: string): string {
  return `${registryPaths.running}/${path.slice(path.lastIndexOf('/') + 1)}`
}
