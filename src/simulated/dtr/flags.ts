import { isVersionAtLeast } from '../../plan/version.ts'

/**
 * Flags of DTR's installer that take no value. All others consume the next argument, even one that starts with "--".
 */
const BOOLEAN_FLAGS = [
  '--debug',
  '--help-extended',
  '--ucp-insecure-tls',
  '--enable-client-cert-auth',
  '--enable-pprof',
  '--async-nfs',
  '--storage-migrated',
  '--offline-backup',
  '--skip-network-test',
  '--unsafe-join',
  '--prune',
  '--yes',
  '--force',
  '--nocolor',
  '--no-image-check',
  '--dtr-use-default-storage',
]

/** Parses `--name value` and `--name=value` arguments. Flags without a value get 'true'. */
export function parseFlags(args: readonly string[]): ReadonlyMap<string, string> {
  const flags = new Map<string, string>()
  for (let i = 0; i < args.length; i++) {
    const arg = args[i] ?? ''
    if (!arg.startsWith('--')) continue
    const [name = '', ...valueParts] = arg.split('=')
    if (valueParts.length > 0) flags.set(name, valueParts.join('='))
    else if (BOOLEAN_FLAGS.includes(name)) flags.set(name, 'true')
    else flags.set(name, args[++i] ?? '')
  }
  return flags
}

const COMMON_FLAGS = 'debug help-extended ucp-url ucp-username ucp-password ucp-ca ucp-insecure-tls'
const SETTING_FLAGS =
  'replica-http-port replica-https-port replica-rethinkdb-cache-mb dtr-external-url dtr-ca dtr-cert dtr-key enable-pprof http-proxy https-proxy no-proxy log-host log-protocol log-level dtr-storage-volume nfs-storage-url'
const AUTH_AND_NFS_FLAGS = 'client-cert-auth-ca enable-client-cert-auth nfs-options async-nfs'

/** Flags that each command of DTR's installer accepts, according to the manuals of DTR 2.6 and 2.7. */
const FLAGS_BY_COMMAND: { readonly [verb: string]: string } = {
  install: `ucp-node replica-id overlay-subnet ${SETTING_FLAGS} ${AUTH_AND_NFS_FLAGS}`,
  join: 'ucp-node existing-replica-id replica-id replica-http-port replica-https-port replica-rethinkdb-cache-mb skip-network-test unsafe-join',
  reconfigure: `existing-replica-id storage-migrated ${SETTING_FLAGS} ${AUTH_AND_NFS_FLAGS}`,
  remove: 'existing-replica-id replica-ids replica-id',
  destroy: 'replica-id',
  backup: 'existing-replica-id offline-backup',
  restore: `ucp-node replica-id dtr-use-default-storage ${SETTING_FLAGS}`,
  upgrade: 'existing-replica-id',
  'emergency-repair': 'existing-replica-id overlay-subnet prune yes',
}
const ADDED_FLAGS_SINCE_2_8: { readonly [verb: string]: string } = {
  remove: 'force',
  restore: 'async-nfs client-cert-auth-ca',
  upgrade: 'max-wait',
}

export function findUnknownFlag(
  verb: string,
  version: string,
  flags: ReadonlyMap<string, string>,
): string | undefined {
  const versionFlags = [
    ...(isVersionAtLeast(version, '2.8.0') ? [`nocolor ${ADDED_FLAGS_SINCE_2_8[verb] ?? ''}`] : []),
    ...(isVersionAtLeast(version, '2.9.0') && verb === 'install' ? ['custom-ca-cert-bundle'] : []),
    ...(version.startsWith('2.6.') && verb === 'upgrade' ? ['no-image-check'] : []),
  ].join(' ')
  const acceptedFlags = new Set(`${COMMON_FLAGS} ${FLAGS_BY_COMMAND[verb] ?? ''} ${versionFlags}`.split(' '))
  if (!isVersionAtLeast(version, '2.6.4')) acceptedFlags.delete('storage-migrated')
  if (!isVersionAtLeast(version, '2.6.0'))
    for (const name of ['dtr-use-default-storage', 'nfs-options', 'async-nfs']) acceptedFlags.delete(name)
  return [...flags.keys()].map(name => name.slice(2)).find(name => !acceptedFlags.has(name))
}
