import { type Finding, createFinding } from '../findings/finding.ts'

/** Flags that runbook sets itself, mapped to the playbook key to use instead. */
const managedFlags: { readonly [product in 'ucp' | 'dtr']: { readonly [flag: string]: string } } = {
  ucp: {
    '--host-address': "the address under 'hosts'",
    '--san': "'ucp.sans'",
    '--admin-username': "'ucp.adminUsername'",
    '--controller-port': "'ucp.controllerPort'",
    '--pod-cidr': "'ucp.podCidr'",
    '--license': "'ucp.license'",
    '--external-server-cert': "'ucp.certificates'",
    '--interactive': 'no such flag: the installer runs unattended',
    '--swarm-grpc-port': 'no such flag: nodes join on port 2377',
  },
  dtr: {
    '--ucp-url': "the first of 'ucp.managers'",
    '--ucp-node': "'dtr.replicas'",
    '--ucp-ca': 'no such flag: runbook fetches the CA from UCP',
    '--ucp-username': "'ucp.adminUsername'",
    '--replica-id': "'dtr.replicas[].id'",
    '--existing-replica-id': 'no such flag: runbook picks a healthy replica',
    '--replica-http-port': "'dtr.replicas[].httpPort'",
    '--replica-https-port': "'dtr.replicas[].httpsPort'",
    '--dtr-external-url': "'dtr.externalUrl'",
    '--dtr-ca': "'dtr.certificates'",
    '--dtr-cert': "'dtr.certificates'",
    '--nfs-storage-url': "'storage'",
    '--nfs-options': "'storage.options'",
    '--dtr-storage-volume': "'storage'",
    '--dtr-use-default-storage': "'storage'",
  },
}
const secretFlags = new Set([
  '--admin-password',
  '--registry-password',
  '--unlock-key',
  '--ucp-password',
  '--dtr-key',
  '--passphrase',
])
const checkSkippingFlags = new Set([
  '--ucp-insecure-tls',
  '--skip-network-test',
  '--force-minimums',
  '--force-insecure-tcp',
  '--skip-cloud-provider-check',
])

export function checkExtraFlags(product: 'ucp' | 'dtr', flags: readonly string[]): readonly Finding[] {
  return flags.flatMap((written, i) => {
    const flag = written.split('=')[0] ?? written
    const path = [product, 'extraFlags', i]
    const instead = managedFlags[product][flag]
    if (instead !== undefined)
      return [createFinding('RB0341', path, `${flag} is set by runbook`, `use ${instead}`)]
    if (secretFlags.has(flag)) {
      const help = 'delete the flag; if it contained a real secret, replace that secret with a new one'
      return [createFinding('RB0342', path, `${flag} puts a secret on the command line`, help)]
    }
    if (flag === '--unsafe-join')
      return [createFinding('RB0343', path, `${flag} may split the registry and lose data`, 'delete it')]
    if (!checkSkippingFlags.has(flag)) return []
    const help = 'delete it, or accept RB0344 with a reason'
    return [createFinding('RB0344', path, `${flag} turns off one of the installer's checks`, help)]
  })
}

export function findFlagValue(
  flags: readonly string[],
  name: string,
): { readonly value: string; readonly index: number } | undefined {
  const index = flags.findIndex(flag => flag.startsWith(`${name}=`))
  return index === -1 ? undefined : { value: flags[index]?.slice(name.length + 1) ?? '', index }
}
