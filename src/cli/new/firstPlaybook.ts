import { formatInlineYaml } from '../../playbook/inlineYaml.ts'
import { CERTIFICATES_SETTING } from './certificate.ts'
import { type Ask, buildAddressQuestion, buildKeyQuestion } from './questions.ts'
import { askSystem, askVersions, DTR_OFFERS, type Offer } from './versions.ts'
import { ENCRYPT_SETTING } from '../../products/backupSets/key.ts'

type Hosts = { readonly [name: string]: string }

/** The parts of a generated playbook that depend on its kind: the hosts, and the YAML sections that follow the `hosts` key. */
interface Parts {
  readonly hosts: Hosts
  readonly sections: readonly string[]
  /** The host name for which the playbook needs a certificate. */
  readonly registryName?: string | undefined
}

/** The range of addresses that is reserved for documentation (RFC 5737). */
const EXAMPLE_NETWORK = '198.51.100.'

/**
 * The host groups that `runbook new` asks about, keyed by flag name. The example hosts of a group get consecutive IP addresses,
 * whose last byte starts at `offset` + 1.
 */
const GROUPS = {
  managers: { text: 'Managers', prefix: 'm', offset: 10, count: 3, least: 1 },
  replicas: { text: 'Registry replicas', prefix: 'd', offset: 20, count: 3, least: 1 },
  workers: { text: 'Workers', prefix: 'w', offset: 30, count: 1, least: 0 },
  balancers: { text: 'Load balancers', prefix: 'lb', offset: 50, count: 1, least: 0 },
  hosts: { text: 'Servers', prefix: 'web', offset: 60, count: 2, least: 1 },
}

const REGISTRY_FLAGS = ['replicas', 'balancers', 'virtualIp', 'nfs', 'domain']

export const PLAYBOOK_KINDS = {
  dtr: {
    about: 'Docker Enterprise: UCP (MKE) with the registry DTR (MSR)',
    flags: ['managers', 'workers', 'docker', ...REGISTRY_FLAGS],
    askParts: askDtr,
  },
  registry: {
    about: 'the open-source registry, which needs no licence',
    flags: ['system', ...REGISTRY_FLAGS],
    askParts: askRegistry,
  },
  swarm: {
    about: 'a swarm of plain Docker Engines',
    flags: ['managers', 'workers', 'system', 'docker'],
    askParts: askSwarm,
  },
  steps: {
    about: 'custom steps on any servers: packages, files, services',
    flags: ['hosts', 'system'],
    askParts: askSteps,
  },
  procedure: {
    about: 'a task that you carry out on request, such as a maintenance',
    flags: ['hosts'],
    askParts: askProcedure,
  },
  service: {
    about: 'a clustered service, such as etcd, installed by custom steps',
    flags: ['hosts'],
    askParts: askService,
  },
}

/**
 * Asks the user the questions for a new playbook, and returns its YAML. If the playbook sets up an open-source registry, also
 * returns the registry's host name.
 */
export async function askPlaybook(kind: keyof typeof PLAYBOOK_KINDS, ask: Ask) {
  const name = await ask(
    'name',
    buildKeyQuestion('Name', `my-${kind}`, 'name', "small letters, digits and '-'"),
  )
  const { hosts, sections, registryName } = await PLAYBOOK_KINDS[kind].askParts(ask)
  const user = await ask('user', buildKeyQuestion('SSH user', 'root', 'ssh.user', 'the name of a user'))
  const hasExamples = Object.values(hosts).some(address => address.startsWith(EXAMPLE_NETWORK))
  const todo = hasExamples ? `TODO replace the example addresses (${EXAMPLE_NETWORK}x)` : undefined
  const ssh = user === 'root' ? { user } : { user, sudo: 'nopasswd' }
  const head = `runbook: 1\nname: ${formatInlineYaml(name)}`
  const paragraphs = [head, formatSection('ssh', ssh), formatSection('hosts', hosts, todo), ...sections]
  return { text: `${paragraphs.join('\n\n')}\n`, registryName }
}

async function askDtr(ask: Ask): Promise<Parts> {
  const managers = await askHosts('managers', ask)
  const replicas = await askHosts('replicas', ask)
  const workers = await askHosts('workers', ask)
  const storage = await askStorage(replicas, ask)
  const domain = await askDomain(ask)
  const names = { ucp: { name: `ucp.${domain}`, port: 8443 }, dtr: { name: `dtr.${domain}`, port: 443 } }
  const balancer = await askBalancer(names, ask)
  const offer = await askVersions(DTR_OFFERS, ask)
  const sections = [
    formatEngine(offer),
    formatSection(
      'ucp',
      { version: offer.ucp, ...listNodes(managers, workers), adminPassword: 'env:UCP_ADMIN_PASSWORD' },
      'TODO choose the versions of Docker, UCP and DTR, and add `license: FILE`',
    ),
    formatSection('dtr', {
      version: offer.dtr,
      externalUrl: `https://${names.dtr.name}`,
      replicas: Object.keys(replicas),
    }),
    storage,
    ...balancer.sections,
    BACKUP_WITH_IMAGES,
  ]
  return { hosts: { ...managers, ...replicas, ...workers, ...balancer.hosts }, sections }
}

async function askRegistry(ask: Ask): Promise<Parts> {
  const members = await askHosts('replicas', ask, 'r')
  const storage = await askStorage(members, ask, 'nfsvers=4.1,hard,lookupcache=positive')
  const domain = await askDomain(ask)
  const balancer = await askBalancer({ registry: { name: `registry.${domain}`, port: 443 } }, ask)
  const { hasRegistryPackage, engines } = await askSystem(ask)
  const program = hasRegistryPackage ? { version: '2.8' } : { version: '3', image: 'registry:3' }
  const registry = {
    hosts: Object.keys(members),
    ...program,
    secret: 'env:REGISTRY_SECRET',
    users: { ci: 'env:CI_PASSWORD' },
    certificates: CERTIFICATES_SETTING,
  }
  const engine = hasRegistryPackage ? [] : [formatEngine(await askVersions(engines, ask))]
  const todo =
    "TODO if you change the registry's name, run `runbook new certificate --force`, or name a certificate of your own"
  return {
    hosts: { ...members, ...balancer.hosts },
    registryName: balancer.sections.length > 0 ? `registry.${domain}` : Object.values(members)[0],
    sections: [
      ...engine,
      formatSection('registry', registry, todo),
      storage,
      ...balancer.sections,
      BACKUP_WITH_IMAGES,
    ],
  }
}

const BACKUP = `backup:
  to: { directory: backups }
  # Keep a copy of this key elsewhere. Git ignores it, and no backup can be restored without it.
  ${ENCRYPT_SETTING}
  # Has each whole backup, and so outlives this machine; see \`runbook explain backup.restic\`
  # restic: { repository: 'sftp:backup.example.com:site', password: env:RESTIC_PASSWORD }`

const BACKUP_WITH_IMAGES = `${BACKUP}
  images: { copy: true }`

const formatBackupAndStackExample = (hasOneManager: boolean): string => `${BACKUP}
  trial: true${hasOneManager ? '\n  stopEngine: false' : ''}

# To deploy a Compose file and back up its database:
# stacks:
#   shop:
#     files: [compose.yml]
#     # .env is not read. For \${DB_PASSWORD}, export it and add:
#     # secretVariables: { DB_PASSWORD: env:DB_PASSWORD }
#     volumes: { orders: { database: postgresql } }`

async function askSwarm(ask: Ask): Promise<Parts> {
  const managers = await askHosts('managers', ask)
  const workers = await askHosts('workers', ask)
  const { engines } = await askSystem(ask)
  return {
    hosts: { ...managers, ...workers },
    sections: [
      formatEngine(await askVersions(engines, ask)),
      formatSection('swarm', listNodes(managers, workers)),
      formatBackupAndStackExample(Object.keys(managers).length === 1),
    ],
  }
}

async function askSteps(ask: Ask): Promise<Parts> {
  const hosts = await askHosts('hosts', ask)
  const { webRoot } = await askSystem(ask)
  const steps = `# \`runbook explain steps\` lists the kinds of steps.
steps:
  - name: Web server
    package: nginx
  - name: Front page
    file: { path: ${webRoot}/index.html, content: "It works.\\n" }
  - name: Web service
    service: nginx`
  return { hosts, sections: [steps] }
}

async function askProcedure(ask: Ask): Promise<Parts> {
  const steps = `procedure: true

# TODO replace these steps with yours; \`runbook explain steps\` lists the kinds
# If one fails, correct it and run \`runbook resume --edited\`.
steps:
  - name: Measure free space
    command: df -Pk /var/tmp | awk 'END { print int($4 / 1024) }'
    register: freeMb
  - name: Enough space
    assert: int(facts.freeMb) > 500
  - name: Save the settings
    command: umask 077 && tar -czf /var/tmp/etc-\${{ startTime() }}.tar.gz -C / etc
  - name: Install cron if it is missing
    package: cron
  - name: Confirm
    pause: Restart cron on each host?
  - name: One host at a time
    atOnce: 1
    steps:
      - name: Restart cron
        service: { name: cron, state: restarted }`
  return { hosts: await askHosts('hosts', ask), sections: [steps] }
}

async function askService(ask: Ask): Promise<Parts> {
  const service = `# TODO replace etcd with your service; \`runbook explain services\` lists the keys
services:
  etcd:
    unit: etcd
    needs: majority
    healthy: etcdctl endpoint health

steps:
  - name: Settings
    file:
      path: /etc/default/etcd
      content: |
        ETCD_NAME=\${{ host.name }}
        ETCD_LISTEN_PEER_URLS=http://0.0.0.0:2380
        ETCD_INITIAL_ADVERTISE_PEER_URLS=http://\${{ host.address }}:2380
        ETCD_INITIAL_CLUSTER=\${{ hosts.map(h, h.name + "=http://" + h.address + ":2380").join(",") }}
  - name: Packages
    package: [etcd-server, etcd-client]
  - name: Service
    service: { name: etcd, state: restarted }
    onChange: Settings`
  return { hosts: await askHosts('hosts', ask, 'e', 3), sections: [service] }
}

async function askHosts(
  flag: keyof typeof GROUPS,
  ask: Ask,
  prefix = GROUPS[flag].prefix,
  count = GROUPS[flag].count,
): Promise<Hosts> {
  const { text, offset, least } = GROUPS[flag]
  const listAddresses = (answer: string): readonly string[] => {
    const isCount = /^\d$/.test(answer)
    if (!isCount) return answer.split(/[\s,]+/).filter(address => address !== '')
    return Array.from({ length: Number(answer) }, (_, i) => `${EXAMPLE_NETWORK}${offset + i + 1}`)
  }
  const question = buildAddressQuestion(
    `${text} (how many, or their addresses)`,
    String(count),
    `a number from ${least} to 9, or addresses such as 192.0.2.11,192.0.2.12`,
  )
  const accepts = (answer: string): boolean =>
    listAddresses(answer).length >= least && listAddresses(answer).every(question.accepts)
  const addresses = listAddresses(await ask(flag, { ...question, accepts }))
  return Object.fromEntries(addresses.map((address, i) => [`${prefix}${i + 1}`, address]))
}

function askDomain(ask: Ask): Promise<string> {
  return ask('domain', buildAddressQuestion('DNS domain of the registry', 'example.com', 'a DNS name'))
}

async function askStorage(replicas: Hosts, ask: Ask, options?: string): Promise<string> {
  const example = `nfs://${EXAMPLE_NETWORK}40/export/images`
  const isShared = Object.keys(replicas).length > 1
  const toUrl = (answer: string): string => answer.replace(/^([^\s/:]+|\[[\da-f:]+\]):\/(?!\/)/i, 'nfs://$1/')
  const typed = await ask('nfs', {
    text: 'NFS export for the images',
    fallback: isShared ? example : 'none',
    expected: 'HOST:/PATH or nfs://HOST/PATH',
    accepts: answer => /^nfs:\/\/[^\s/]+\/\S*$/.test(toUrl(answer)) || (!isShared && answer === 'none'),
  })
  const url = toUrl(typed)
  if (url === 'none') return formatSection('storage', { kind: 'local' })
  const todo = url === example ? 'TODO name your NFS export' : undefined
  return formatSection('storage', { kind: 'nfs', url, ...(options && { options }) }, todo)
}

async function askBalancer(names: object, ask: Ask): Promise<Parts> {
  const hosts = await askHosts('balancers', ask)
  const balancers = Object.keys(hosts)
  if (balancers.length === 0) return { hosts, sections: [] }
  const shared = balancers.length > 1 && {
    address: await ask(
      'virtualIp',
      buildAddressQuestion('IP address that they share', `${EXAMPLE_NETWORK}50`, 'an IP address'),
    ),
  }
  return {
    hosts,
    sections: [formatSection('loadBalancer', { kind: 'haproxy', hosts: balancers, ...shared, ...names })],
  }
}

function formatEngine({ docker: version, install, todo }: Offer): string {
  return formatSection('docker', { version, install }, todo)
}

function listNodes(managers: Hosts, workers: Hosts): object {
  return {
    managers: Object.keys(managers),
    ...(Object.keys(workers).length > 0 && { workers: Object.keys(workers) }),
  }
}

const MAX_INLINE_LENGTH = 70

function formatSection(name: string, keys: object, comment?: string): string {
  const lines = Object.entries(keys).map(([key, value]: [string, object]) => {
    const inline = formatInlineYaml(value)
    const isInline = inline.length <= MAX_INLINE_LENGTH || !inline.startsWith('{')
    const entry = isInline ? `${key}: ${inline}` : formatSection(key, value)
    return entry.replaceAll(/^/gm, '  ')
  })
  const section = [`${name}:`, ...lines].join('\n')
  return comment === undefined ? section : `# ${comment}\n${section}`
}
