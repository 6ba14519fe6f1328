import { createFindingFactory } from '../plan/finder.ts'
import type { Finding, RulePage } from '../plan/finding.ts'

export const extraFlagPages: readonly RulePage[] = [
  {
    code: 'RB0341',
    severity: 'error',
    title: '`extraFlags` repeats an installer flag that runbook already sets',
    why: 'runbook derives this installer flag from a playbook key. Repeating it in `extraFlags` would pass two conflicting values.',
    fix: 'Delete the flag and use the key that the message names.',
  },
  {
    code: 'RB0342',
    severity: 'error',
    title: "A secret would be passed on the installer's command line",
    why: "Every user of the host can read a command line with `ps`. The secret would also be stored in the plan and the run's journal.",
    fix: 'Delete the flag: runbook passes secrets in the environment or on standard input.',
    sources: ['https://github.com/docker/docs/commits/main/reference/dtr/2.7/cli/backup.md'],
  },
  {
    code: 'RB0343',
    severity: 'error',
    title: 'An installer flag in `extraFlags` can cause data loss',
    why: '`--unsafe-join` adds a DTR replica even if other replicas are unhealthy, which can split the database and lose data. Do not use it in production.',
    fix: 'Delete it. If a member is unhealthy, remove that member first.',
    acceptable: true,
    sources: ['https://github.com/docker/docs/commits/main/reference/dtr/2.7/cli/join.md'],
  },
  {
    code: 'RB0344',
    severity: 'warning',
    title: "A flag in `extraFlags` disables one of the installer's checks",
    why: "The flag turns off one of the installer's checks of certificates, networks, ports or sizes. Any such problem then appears later, with a less clear error.",
    fix: 'Delete the flag, or accept the finding with a reason.',
    acceptable: true,
    sources: [
      'https://github.com/docker/docs/commits/main/reference/ucp/3.2/cli/install.md',
      'https://github.com/docker/docs/commits/main/reference/dtr/2.7/cli/join.md',
    ],
  },
]

const createFinding = createFindingFactory(extraFlagPages)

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
    '--interactive': 'nothing: nobody is there to answer',
    '--swarm-grpc-port': 'nothing: nodes join by port 2377',
  },
  dtr: {
    '--ucp-url': "the first of 'ucp.managers'",
    '--ucp-node': "'dtr.replicas'",
    '--ucp-ca': 'nothing: it is fetched from UCP',
    '--ucp-username': "'ucp.adminUsername'",
    '--replica-id': "'dtr.replicas[].id'",
    '--existing-replica-id': 'nothing: a healthy replica is chosen',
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
    return [createFinding('RB0344', path, `${flag} switches off a check`, help)]
  })
}

export function findFlagValue(
  flags: readonly string[],
  name: string,
): { readonly value: string; readonly index: number } | undefined {
  const index = flags.findIndex(flag => flag.startsWith(`${name}=`))
  return index === -1 ? undefined : { value: flags[index]?.slice(name.length + 1) ?? '', index }
}
