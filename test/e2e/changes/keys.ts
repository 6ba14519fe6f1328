import { all, certificates, drop, dropHosts, type Edit, set } from './changes.ts'
import { everyday } from './everydayKeys.ts'
import { httpKeys } from './httpKeys.ts'
import { registryKeys } from './registryKeys.ts'
import { serviceKeys } from './serviceKeys.ts'
import { plainSwarm, swarmWithStack } from './swarmKeys.ts'

/** A change of one key on a cluster that stands: the place in the playbook, the new value, and what becomes of it. */
export type Change = readonly [at: string, to: unknown, fate: Fate]

/**
 * A kind of step that the plan has then, or a finding that says why not (`RB0829`). Or silence, which needs a reason: `installed` is for keys
 * that count when something is installed, and the schema must say so.
 */
export type Fate = string | { readonly silent: string }

const installed: Fate = { silent: 'installed' }
const reach: Fate = { silent: 'how a host is reached, not what it is' }
const backups: Fate = { silent: 'what `backup create` does' }
const copies: Fate = { silent: 'what `restore --from` and a drill do' }
const deed: Fate = { silent: 'what a command does; whether it is needed is told by its goal' }
const patience: Fate = { silent: 'how long something may take' }
const idle: Fate = { silent: 'nothing is done to its hosts' }
const order: Fate = { silent: 'when a step comes, or how it is called' }
const words: Fate = { silent: 'how the balancer of somebody else is spoken to' }

const on = (name: string, action: object): object => ({ name, hosts: ['w1'], ...action })
const cleanup = { name: 'clean', file: { path: '/srv/clean', content: 'x' } }

const s3 = {
  kind: 's3',
  region: 'eu-central-1',
  bucket: 'images',
  endpoint: 'https://s3.example.com',
  rootDirectory: '/a',
  accessKey: 'env:S3_ACCESS_KEY',
  secretKey: 'env:S3_SECRET_KEY',
  secure: true,
  skipVerify: false,
  v4auth: true,
}

const bucket = {
  endpoint: 'https://s3.example.com',
  region: 'a',
  bucket: 'sets',
  accessKey: 'env:A',
  secretKey: 'env:B',
  prefix: 'a',
  sessionToken: 'env:C',
  ca: 'files/ca.pem',
}

/** One manager and one replica, for keys that concern no group: each plan takes a third of the time. */
const smallest = all(
  dropHosts('m2 m3 d2 d3 lb1'),
  drop('loadBalancer'),
  set('ucp.managers', ['m1']),
  set('dtr.replicas', [{ host: 'd1' }]),
)

const backedUp = set('backup', {
  to: { directory: 'backups' },
  encrypt: { identity: 'file:backup.agekey' },
  images: { copy: true },
})

/** Clusters that stand, each as an edit of dtr-ha, and by keys of the schema what is changed on them. */
export const clusters: {
  readonly [name: string]: { readonly as: Edit; readonly keys: { readonly [key: string]: Change } }
} = {
  plain: {
    as: all(
      set('storage.options', 'rw,nfsvers=4'),
      set('hosts.lb2', { address: '198.51.100.9', roles: ['spare'] }),
      set('accept', [{ code: 'RB0326', reason: 'two sites' }]),
      set('ucp.config', { auth: { default_new_user_role: 'none' } }),
      set('ucp.license', 'files/old.lic'),
      set('dtr.replicas.2.id', '0000000000d3'),
    ),
    keys: {
      runbook: ['runbook', 2, 'RB0130'],
      extends: ['extends', 'files/none.yml', 'RB0250'],
      name: ['name', 'other', 'RB0850'],
      'ssh.user': ['ssh.user', 'deploy', reach],
      'ssh.port': ['ssh.port', 2222, reach],
      'ssh.identityFile': ['ssh.identityFile', '~/.ssh/other', reach],
      'ssh.knownHosts': ['ssh.knownHosts', ['~/.ssh/other'], reach],
      'ssh.hostKeys': ['ssh.hostKeys', 'accept-new', reach],
      'ssh.transport': ['ssh.transport', 'openssh', reach],
      'ssh.passphrase': ['ssh.passphrase', 'env:OTHER', reach],
      'ssh.connectTimeoutSeconds': ['ssh.connectTimeoutSeconds', 20, reach],
      'ssh.sudo': ['ssh.sudo', 'nopasswd', reach],
      'ssh.sudoPassword': ['ssh.sudoPassword', 'env:OTHER', reach],
      'ssh.password': ['ssh.password', 'env:OTHER', reach],
      'hosts.*.address': ['hosts.d2.address', '198.51.100.99', 'loadBalancer.configure'],
      'hosts.*.user': ['hosts.d2.user', 'deploy', reach],
      'hosts.*.port': ['hosts.d2.port', 2222, reach],
      'hosts.*.jump': ['hosts.d2.jump', 'lb1', reach],
      'hosts.*.site': ['hosts.d2.site', 'a', 'RB0319'],
      'hosts.*.identityFile': ['hosts.d2.identityFile', '~/.ssh/other', reach],
      'hosts.*.sudo': ['hosts.d2.sudo', 'nopasswd', reach],
      'hosts.*.sudoPassword': ['hosts.d2.sudoPassword', 'env:OTHER', reach],
      'hosts.*.password': ['hosts.d2.password', 'env:OTHER', reach],
      bundle: ['bundle', 'bundle', 'RB0230'],
      // A bucket alone is refused: its list lies in the folder.
      ...Object.fromEntries(
        Object.keys(bucket).map(key => [`bundleStore.${key}`, ['bundleStore', bucket, 'RB0123'] as const]),
      ),
      'docker.version': ['docker.version', '20.10', 'docker.upgrade'],
      'docker.install.manager': ['docker.install.manager', 'yum', installed],
      'docker.install.packages': [
        'docker.install.packages',
        ['docker-ee=5:19.03.9~3-0~ubuntu-bionic'],
        'RB0823',
      ],
      'docker.install.source': [
        'docker.install.source',
        'deb https://other.example.com/docker a b',
        installed,
      ],
      'docker.install.key': ['docker.install.key', 'files/ca.pem', installed],
      'ucp.version': ['ucp.version', '3.2.7', 'ucp.upgrade'],
      'ucp.repository': ['ucp.repository', 'mirantis', installed],
      'ucp.managers': ['ucp.managers', ['m1'], 'RB0846'],
      'ucp.workers': ['ucp.workers', ['w1'], 'RB0846'],
      'ucp.keepNodes': ['ucp.keepNodes', ['WIN-APP01'], { silent: 'what is left alone' }],
      'ucp.adminUsername': ['ucp.adminUsername', 'root', 'RB0845'],
      'ucp.adminPassword': ['ucp.adminPassword', 'env:OTHER', 'RB0845'],
      'ucp.unlockKey': ['ucp.unlockKey', 'env:SWARM_KEY', { silent: 'used where every manager is locked' }],
      'ucp.sans': ['ucp.sans', ['one.example.com'], 'ucp.sans'],
      'ucp.controllerPort': ['ucp.controllerPort', 8443, 'RB0838'],
      'ucp.upgrade.workersAtOnce': ['ucp.upgrade', { workersAtOnce: 1 }, { silent: 'how an upgrade goes' }],
      'ucp.upgrade.forceRecentBackup': ['ucp.upgrade', { forceRecentBackup: true }, 'RB0407'],
      'ucp.config.*.*': ['ucp.config.auth.default_new_user_role', 'viewonly', 'ucp.config'],
      'ucp.podCidr': ['ucp.podCidr', '172.20.0.0/16', 'RB0829'],
      'ucp.license': ['ucp.license', 'files/new.lic', 'ucp.license'],
      'ucp.extraFlags': ['ucp.extraFlags', ['--disable-tracking'], installed],
      'dtr.version': ['dtr.version', '2.7.8', 'dtr.upgrade'],
      'dtr.repository': ['dtr.repository', 'mirantis', installed],
      'dtr.replicas[].host': ['dtr.replicas.2.host', 'w2', 'RB0874'],
      'dtr.replicas[].id': ['dtr.replicas.2.id', '0000000000ff', 'RB0850'],
      'dtr.replicas[].httpPort': ['dtr.replicas.1.httpPort', 81, 'dtr.reconfigure'],
      'dtr.replicas[].httpsPort': ['dtr.replicas.1.httpsPort', 4443, 'dtr.reconfigure'],
      'dtr.externalUrl': ['dtr.externalUrl', 'https://registry.example.com', 'dtr.reconfigure'],
      'dtr.extraFlags': ['dtr.extraFlags', ['--log-level=debug'], installed],
      'dtr.moveImages': [
        'dtr.moveImages',
        true,
        { silent: 'it counts when the storage changes; test/unit/products/dtr/move.slow.test.ts tries that' },
      ],
      'storage(nfs).kind': ['storage', { kind: 'path', path: '/mnt/dtr' }, 'RB0858'],
      'storage(nfs).url': ['storage.url', 'nfs://198.51.100.41/export/dtr', 'RB0858'],
      'storage(nfs).options': ['storage.options', 'rw,nfsvers=4.1', 'dtr.reconfigure'],
      'loadBalancer(haproxy|nginx).kind': ['loadBalancer.kind', 'nginx', 'loadBalancer.configure'],
      'loadBalancer(haproxy|nginx).hosts': ['loadBalancer.hosts', ['lb1', 'lb2'], 'loadBalancer.configure'],
      'loadBalancer(haproxy|nginx).ucp.name': ['loadBalancer.ucp.name', 'u.example.com', 'ucp.sans'],
      'loadBalancer(haproxy|nginx).ucp.port': ['loadBalancer.ucp.port', 9443, 'loadBalancer.configure'],
      'loadBalancer(haproxy|nginx).ucp.bind': [
        'loadBalancer.ucp.bind',
        '198.51.100.10',
        'loadBalancer.configure',
      ],
      'loadBalancer(haproxy|nginx).dtr.name': [
        'loadBalancer.dtr.name',
        'd.example.com',
        'loadBalancer.configure',
      ],
      'loadBalancer(haproxy|nginx).dtr.port': ['loadBalancer.dtr.port', 4443, 'RB0604'],
      'loadBalancer(haproxy|nginx).dtr.bind': [
        'loadBalancer.dtr.bind',
        '198.51.100.10',
        'loadBalancer.configure',
      ],
      'loadBalancer(haproxy|nginx).dtr.servedBy.*': [
        'loadBalancer.dtr.servedBy',
        { r1: '198.51.100.41:5000' },
        'loadBalancer.configure',
      ],
      'loadBalancer(haproxy|nginx).address.ip': [
        'loadBalancer.address',
        '198.51.100.8',
        'loadBalancer.address',
      ],
      'loadBalancer(haproxy|nginx).address.interface': [
        'loadBalancer.address',
        { ip: '198.51.100.8', interface: 'eth1' },
        'RB0634',
      ],
      'loadBalancer(haproxy|nginx).address.routerId': [
        'loadBalancer.address',
        { ip: '198.51.100.8', routerId: 51 },
        'loadBalancer.address',
      ],
      'absent.replicas': ['absent', { replicas: ['0000000000d3'] }, 'RB0878'],
      'absent.nodes': ['absent', { nodes: ['w2'] }, 'RB0214'],
      'copy.disposable': ['copy', { disposable: true }, copies],
      'copy.mayReach': ['copy', { mayReach: ['ldap'] }, copies],
      'copy.downloadsFrom': ['copy', { downloadsFrom: ['dtr'] }, copies],
      'accept[].code': ['accept', [{ code: 'RB0319', reason: 'two sites' }], { silent: 'what is known' }],
      'accept[].volume': [
        'accept',
        [{ code: 'RB1442', volume: 'shop_orders', reason: 'test data' }],
        { silent: 'what is known' },
      ],
      'accept[].host': [
        'accept',
        [{ code: 'RB1442', host: 'd1', reason: 'test data' }],
        { silent: 'what is known' },
      ],
      'accept[].query': [
        'accept',
        [{ code: 'RB1151', query: 'volume.uses', reason: 'test data' }],
        { silent: 'what is known' },
      ],
      'accept[].reason': ['accept', [{ code: 'RB0326', reason: 'until May' }], { silent: 'what is known' }],
      'docker.upgrade.through[].version': [
        'docker.upgrade',
        { through: [{ version: '18.09', packages: ['docker-ee=5:18.09.9'] }] },
        { silent: 'engines on the way' },
      ],
      'docker.upgrade.through[].packages': [
        'docker.upgrade',
        { through: [{ version: '18.09', packages: ['docker-ee=5:18.09.8'] }] },
        { silent: 'engines on the way' },
      ],
    },
  },
  certified: {
    as: all(certificates('dtr'), certificates('ucp')),
    keys: {
      'ucp.certificates.ca': ['ucp.certificates.ca', 'files/other-ca.pem', 'ucp.recertify'],
      'ucp.certificates.cert': ['ucp.certificates.cert', 'files/renewed-ucp-cert.pem', 'ucp.recertify'],
      'ucp.certificates.key': ['ucp.certificates.key', 'env:KEY', { silent: 'fits one certificate alone' }],
      'dtr.certificates.ca': ['dtr.certificates.ca', 'files/other-ca.pem', 'RB0879'],
      'dtr.certificates.cert': ['dtr.certificates.cert', 'files/renewed-dtr-cert.pem', 'dtr.reconfigure'],
      'dtr.certificates.key': ['dtr.certificates.key', 'env:KEY', { silent: 'fits one certificate alone' }],
    },
  },
  local: {
    as: all(
      set('storage', { kind: 'local' }),
      set('dtr.replicas', [{ host: 'd1' }]),
      set('ucp.workers', ['w1', 'w2', 'd2', 'd3']),
    ),
    keys: { 'storage(local).kind': ['storage', { kind: 'path', path: '/mnt/dtr' }, 'RB0858'] },
  },
  path: {
    as: set('storage', { kind: 'path', path: '/mnt/dtr' }),
    keys: {
      'storage(path).kind': ['storage', { kind: 'nfs', url: 'nfs://198.51.100.41/export/dtr' }, 'RB0858'],
      'storage(path).path': ['storage.path', '/mnt/other', 'RB0858'],
    },
  },
  s3: {
    as: all(smallest, set('storage', s3)),
    keys: {
      'storage(s3).kind': ['storage', { kind: 'path', path: '/mnt/dtr' }, 'RB0858'],
      'storage(s3).bucket': ['storage.bucket', 'other', 'RB0858'],
      'storage(s3).region': ['storage.region', 'us-east-1', 'RB0858'],
      'storage(s3).endpoint': ['storage.endpoint', 'https://other.example.com', 'RB0858'],
      'storage(s3).rootDirectory': ['storage.rootDirectory', '/b', 'RB0858'],
      'storage(s3).accessKey': ['storage.accessKey', 'env:OTHER', 'RB0899'],
      'storage(s3).secretKey': ['storage.secretKey', 'env:OTHER', installed],
      'storage(s3).secure': [
        'storage',
        { ...s3, endpoint: 'http://s3.example.com', secure: false },
        'RB0899',
      ],
      'storage(s3).skipVerify': ['storage.skipVerify', true, 'RB0899'],
      'storage(s3).v4auth': ['storage.v4auth', false, 'RB0899'],
    },
  },
  azure: {
    as: all(
      smallest,
      set('storage', { kind: 'azure', accountName: 'images', accountKey: 'env:KEY', container: 'dtr' }),
    ),
    keys: {
      'storage(azure).kind': ['storage', { kind: 'path', path: '/mnt/dtr' }, 'RB0858'],
      'storage(azure).accountName': ['storage.accountName', 'other', 'RB0858'],
      'storage(azure).accountKey': ['storage.accountKey', 'env:OTHER', installed],
      'storage(azure).container': ['storage.container', 'other', 'RB0858'],
      'storage(azure).realm': ['storage.realm', 'core.chinacloudapi.cn', 'RB0899'],
    },
  },
  gcs: {
    as: all(
      smallest,
      set('storage', { kind: 'gcs', bucket: 'images', keyFile: 'env:KEY', rootDirectory: '/a' }),
    ),
    keys: {
      'storage(gcs).kind': ['storage', { kind: 'path', path: '/mnt/dtr' }, 'RB0858'],
      'storage(gcs).bucket': ['storage.bucket', 'other', 'RB0858'],
      'storage(gcs).keyFile': ['storage.keyFile', 'env:OTHER', installed],
      'storage(gcs).rootDirectory': [
        'storage',
        { kind: 'gcs', bucket: 'images', keyFile: 'env:KEY' },
        'RB0858',
      ],
    },
  },
  swift: {
    as: all(
      smallest,
      set('storage', {
        kind: 'swift',
        authUrl: 'https://swift.example.com/v3',
        username: 'dtr',
        password: 'env:KEY',
        container: 'dtr',
      }),
    ),
    keys: {
      'storage(swift).kind': ['storage', { kind: 'path', path: '/mnt/dtr' }, 'RB0858'],
      'storage(swift).authUrl': ['storage.authUrl', 'https://other.example.com/v3', 'RB0858'],
      'storage(swift).username': ['storage.username', 'other', installed],
      'storage(swift).password': ['storage.password', 'env:OTHER', installed],
      'storage(swift).container': ['storage.container', 'other', 'RB0858'],
      'storage(swift).tenant': ['storage.tenant', 'other', installed],
      'storage(swift).domain': ['storage.domain', 'other', installed],
      'storage(swift).region': ['storage.region', 'other', installed],
    },
  },
  external: {
    as: set('loadBalancer', {
      kind: 'external',
      host: 'lb1',
      add: ['lb', 'add', '{product}', '{host}'],
      remove: ['lb', 'remove', '{product}', '{host}'],
      list: ['lb', 'list', '{product}'],
      ucp: { name: 'ucp.example.com', port: 8443 },
      dtr: { name: 'dtr.example.com' },
    }),
    keys: {
      'loadBalancer(external).kind': [
        'loadBalancer',
        { kind: 'haproxy', hosts: ['lb1'], dtr: { name: 'dtr.example.com' } },
        'loadBalancer.configure',
      ],
      'loadBalancer(external).host': ['loadBalancer.host', 'w1', words],
      'loadBalancer(external).add': ['loadBalancer.add', ['other', '{product}', '{host}'], words],
      'loadBalancer(external).remove': ['loadBalancer.remove', ['other', '{product}', '{host}'], words],
      'loadBalancer(external).list': ['loadBalancer.list', ['other', '{product}'], words],
      'loadBalancer(external).ucp.name': ['loadBalancer.ucp.name', 'u.example.com', 'ucp.sans'],
      'loadBalancer(external).ucp.port': ['loadBalancer.ucp.port', 9443, 'dtr.balanceLogins'],
      'loadBalancer(external).ucp.bind': ['loadBalancer.ucp.bind', '198.51.100.10', words],
      'loadBalancer(external).dtr.name': ['loadBalancer.dtr.name', 'd.example.com', 'RB0605'],
      'loadBalancer(external).dtr.port': ['loadBalancer.dtr.port', 4443, 'RB0604'],
      'loadBalancer(external).dtr.servedBy.*': [
        'loadBalancer.dtr.servedBy',
        { r1: '198.51.100.41:5000' },
        'loadBalancer.add',
      ],
      'loadBalancer(external).dtr.bind': ['loadBalancer.dtr.bind', '198.51.100.10', words],
    },
  },
  'backed up, with groups': {
    as: backedUp,
    keys: {
      'backup.swarmHost': ['backup.swarmHost', 'm2', backups],
      'backup.stopEngine': ['backup.stopEngine', false, backups],
      'notify.webhook': ['notify.webhook', 'env:CHAT', { silent: 'who is told' }],
      'notify.command': ['notify.command', ['logger'], { silent: 'who is told' }],
      'notify.on': ['notify.on', ['failed'], { silent: 'who is told' }],
      'notify.mail.from': ['notify.mail', { from: 'a@b.c', to: ['d@b.c'] }, { silent: 'who is told' }],
      'notify.mail.to': ['notify.mail', { from: 'a@b.c', to: ['e@b.c'] }, { silent: 'who is told' }],
      'notify.mail.server': [
        'notify.mail',
        { from: 'a@b.c', to: ['d@b.c'], server: 'env:SMTP' },
        { silent: 'who is told' },
      ],
      minFreeDiskMb: ['minFreeDiskMb', 5000, { silent: 'when status warns' }],
      'backup.replica': ['backup.replica', 'd2', backups],
    },
  },
  backedUp: {
    as: all(smallest, backedUp),
    keys: {
      'backup.to.directory': ['backup.to.directory', 'other', backups],
      'backup.to.host.name': ['backup.to', { host: { name: 'w1', path: '/srv/backup' } }, backups],
      'backup.to.host.path': ['backup.to', { host: { name: 'w1', path: '/srv/other' } }, backups],
      ...Object.fromEntries(
        Object.keys(bucket).map(
          key => [`backup.to.s3.${key}`, ['backup.to', { s3: bucket }, backups]] as const,
        ),
      ),
      'backup.encrypt.recipients': [
        'backup.encrypt',
        {
          recipients: ['age1ql3z7hjy54pw3hyww5ayyfg7zqgvc7w3j2elw8zmrj2kg5sfn9aqmcac8p'],
          identity: 'env:KEY',
        },
        backups,
      ],
      'backup.encrypt.identity': [
        'backup.encrypt',
        {
          recipients: ['age1ql3z7hjy54pw3hyww5ayyfg7zqgvc7w3j2elw8zmrj2kg5sfn9aqmcac8p'],
          identity: 'env:OTHER',
        },
        backups,
      ],
      'backup.maxAgeHours': ['backup.maxAgeHours', 12, backups],
      'backup.trial': ['backup.trial', true, backups],
      'backup.keep.daily': ['backup.keep', { daily: 7 }, backups],
      'backup.keep.weekly': ['backup.keep', { weekly: 4 }, backups],
      'backup.keep.monthly': ['backup.keep', { monthly: 12 }, backups],
      'backup.passphrase': ['backup.passphrase', 'env:OTHER', backups],
      ...Object.fromEntries(
        Object.entries({
          repository: { repository: 'env:OTHER' },
          password: { password: 'env:OTHER' },
          'env.*': { env: { AWS_ACCESS_KEY_ID: 'env:OTHER' } },
          options: { options: ['--limit-upload=100'] },
          prune: { prune: false },
          'program.url': { program: { url: 'https://example.com/restic', sha256: '0'.repeat(64) } },
          'program.file': { program: { file: 'files/restic', sha256: '0'.repeat(64) } },
          'program.sha256': { program: { file: 'files/restic', sha256: '1'.repeat(64) } },
        }).map(([key, value]) => [
          `backup.restic.${key}`,
          ['backup.restic', { repository: '/mnt/restic', password: 'env:OTHER', ...value }, backups] as const,
        ]),
      ),
      'backup.spool': ['backup.spool', '/srv/spool', backups],
      'backup.images.copy': ['backup.images', { elsewhere: 'a mirrored array' }, backups],
      ...Object.fromEntries(
        ['host', 'command', 'restore'].map(key => [
          `backup.images.snapshot.${key}`,
          [
            'backup.images',
            { snapshot: { host: 'w1', command: ['snap', '{set}'], restore: ['back', '{set}'] } },
            backups,
          ] as const,
        ]),
      ),
      'backup.images.elsewhere': ['backup.images', { elsewhere: 'another array' }, backups],
    },
  },
  listed: {
    as: all(
      smallest,
      drop('hosts.w2'),
      set('hostsFrom', { file: 'files/a.json', outputs: ['spare'] }),
      set('hosts.w1.roles', ['apps']),
      set('steps', [{ ...cleanup, hosts: ['apps'] }]),
    ),
    keys: {
      'hostsFrom.file': ['hostsFrom.file', 'files/a.yml', 'RB0132'],
      'hostsFrom.outputs': ['hostsFrom.outputs', ['apps'], 'step.file'],
      'hostsFrom.address': ['hostsFrom.address', 'public_ip', 'RB0133'],
      'hostsFrom.groups': ['hostsFrom', { file: 'files/b.json', groups: ['apps'] }, 'step.file'],
    },
  },
  stepped: {
    as: all(
      smallest,
      set('vars', { text: 'a' }),
      set('varsFiles', ['files/a.yml']),
      set('hosts.w1.roles', ['apps']),
      set('steps', [
        {
          name: 'made',
          hosts: ['apps'],
          when: 'host.name != "m1"',
          before: 'ucp',
          command: { shell: 'touch /srv/made', creates: '/srv/made' },
        },
        on('told', {
          command: {
            argv: ['touch', '/srv/told'],
            env: { A: 'b' },
            goal: { argv: ['cat', '/srv/told'], output: '' },
            undo: { argv: ['rm', '/srv/told'] },
          },
        }),
        on('unless', {
          command: { argv: ['touch', '/srv/unless'], unless: { argv: ['test', '-e', '/srv/unless'] } },
        }),
        on('file', { file: { path: '/srv/file', content: '${{ vars.text }}' } }),
        on('copy', { file: { path: '/srv/copy', source: 'files/motd' } }),
        on('template', {
          template: { path: '/srv/template', source: 'files/a.liquid', variables: { a: 1 } },
        }),
        on('package', { package: { names: ['chrony'] } }),
        on('service', { service: { name: 'unattended-upgrades' } }),
        on('user', { user: { name: 'one', uid: 1500, home: '/home/one' } }),
        on('mount', { mount: { path: '/mnt/a', source: 'nas:/a', type: 'nfs', options: 'rw' } }),
        on('sysctl', { sysctl: { name: 'vm.max_map_count', value: 262144 } }),
        on('port', { waitFor: { port: 443, address: 'm1' } }),
        on('http', { waitFor: { http: { url: 'https://198.51.100.11/_ping', insecure: true } } }),
        on('look', { waitFor: { command: { argv: ['test', '-e', '/srv/made'] } } }),
        on('pause', { pause: { message: 'go?', remember: true } }),
        on('values', { file: { path: '/srv/values', content: '${{ vars.more }}' } }),
        on('each', { forEach: ['x'], file: { path: '/srv/each-${{ item }}', content: 'x' } }),
        on('used', { uses: 'files/a.steps.yml', with: { text: 'a' } }),
        on('turns', { atOnce: 1, steps: [{ name: 'turn', file: { path: '/srv/turn', content: 'x' } }] }),
      ]),
    ),
    keys: {
      'vars.*': ['vars.text', 'b', 'step.file'],
      'inputs.*.description': ['inputs', { a: { description: 'A' } }, 'RB0222'],
      'inputs.*.default': ['inputs', { a: { description: 'A', default: '${{ 1 }}' } }, 'RB0239'],
      'inputs.*.type': ['inputs', { text: { description: 'A', type: 'integer' } }, 'RB0239'],
      'inputs.*.pattern': ['inputs', { text: { description: 'A', pattern: '[0-9]' } }, 'RB0239'],
      'inputs.*.choices': ['inputs', { text: { description: 'A', choices: ['none'] } }, 'RB0239'],
      varsFiles: ['varsFiles', ['files/b.yml'], 'step.file'],
      'roles.*.vars.*': ['roles.apps.vars.text', 'b', 'step.file'],
      'roles.*.varsFiles': ['roles.apps.varsFiles', ['files/b.yml'], 'step.file'],
      'hosts.*.vars.*': ['hosts.w1.vars.text', 'b', 'step.file'],
      'hosts.*.varsFiles': ['hosts.w1.varsFiles', ['files/b.yml'], 'step.file'],
      'hosts.*.roles': ['hosts.w2.roles', ['apps'], 'step.command'],
      'steps[].name': ['steps.0.name', 'other', order],
      'steps[].before': ['steps.0.before', 'dtr', order],
      'steps[].after': ['steps.1.after', 'dtr', order],
      'steps[].hosts': ['steps.0.hosts', ['w1', 'w2'], 'step.command'],
      'steps[].when': ['steps.3.when', 'host.name == "m1"', { silent: 'a step for no host is none' }],
      'steps[].risk': ['steps.0.risk', 'interrupts', order],
      'steps[].onChange': ['steps.7.onChange', ['file'], 'RB0903'],
      'steps[].forEach': ['steps.16.forEach', ['x', 'y'], 'step.file'],
      'steps[].uses.git': ['steps.17.uses', { git: 'file:///a', version: 'v1', path: 'a.yml' }, 'RB0240'],
      'steps[].uses.version': ['steps.17.uses', { git: 'file:///a', version: 'v2', path: 'a.yml' }, 'RB0240'],
      'steps[].uses.path': ['steps.17.uses', 'files/b.steps.yml', 'step.file'],
      'steps[].with.*': ['steps.17.with.text', 'b', 'step.file'],
      'steps[].atOnce': ['steps.18.atOnce', 2, order],
      'steps[].mayFail': ['steps.18.mayFail', 1, { silent: 'what goes on after a failure' }],
      'steps[].tags': ['steps.18.tags', ['web'], { silent: 'what `--tags` chooses' }],
      'steps[].retryDelaySeconds': ['steps.18.steps.0.retryDelaySeconds', 30, patience],
      'steps[].rescue': ['steps.18.rescue', [cleanup], { silent: 'what becomes of a failure' }],
      'steps[].continueAfterRescue': ['steps.18.continueAfterRescue', true, 'RB0903'],
      'steps[].maxItems': ['steps.16.maxItems', 5, { silent: 'how long a list may be' }],
      'steps[].always': ['steps.18.always', [cleanup], 'step.file'],
      'steps[].steps': ['steps.18.steps.0.file.content', 'y', 'step.file'],
      'steps[].drain.on': ['steps.18.drain', { on: ['m1'], haproxy: 'a' }, idle],
      'steps[].drain.haproxy': ['steps.18.drain', { on: ['m1'], haproxy: 'b' }, idle],
      ...Object.fromEntries(
        ['out.argv', 'out.shell', 'back.argv', 'back.shell'].map(key => [
          `steps[].drain.${key}`,
          ['steps.18.drain', { on: ['m1'], out: { shell: 'true' }, back: { argv: ['true'] } }, idle] as const,
        ]),
      ),
      'steps[].command.argv': ['steps.1.command.argv', ['touch', '/srv/x'], deed],
      'steps[].command.shell': ['steps.0.command.shell', 'touch /srv/made /srv/x', deed],
      'steps[].command.env.*': ['steps.1.command.env.A', 'c', deed],
      'steps[].command.stdin': ['steps.1.command.stdin', 'c', deed],
      'steps[].command.goal.argv': ['steps.1.command.goal.argv', ['cat', '/srv/x'], 'step.command'],
      'steps[].command.goal.shell': ['steps.1.command.goal', { shell: 'cat /srv/x' }, 'step.command'],
      'steps[].command.goal.output': ['steps.1.command.goal.output', 'x', 'step.command'],
      'steps[].command.creates': ['steps.0.command.creates', '/srv/x', 'step.command'],
      'steps[].command.unless.argv': [
        'steps.2.command.unless.argv',
        ['test', '-e', '/srv/x'],
        'step.command',
      ],
      'steps[].command.unless.shell': ['steps.2.command.unless', { shell: 'test -e /srv/x' }, 'step.command'],
      'steps[].command.undo.argv': ['steps.1.command.undo.argv', ['rm', '/srv/x'], deed],
      'steps[].command.undo.shell': ['steps.1.command.undo', { shell: 'rm /srv/x' }, deed],
      'steps[].command.timeoutSeconds': ['steps.0.command.timeoutSeconds', 30, patience],
      'steps[].file.path': ['steps.3.file.path', '/srv/x', 'step.file'],
      'steps[].file.state': ['steps.3.file', { path: '/srv/file', state: 'absent' }, 'step.file'],
      'steps[].file.content': ['steps.3.file.content', 'x', 'step.file'],
      'steps[].file.source': ['steps.4.file.source', 'files/ca.pem', 'step.file'],
      'steps[].file.mode': ['steps.3.file.mode', '0600', 'step.file'],
      'steps[].file.owner': ['steps.3.file.owner', 'daemon', 'step.file'],
      'steps[].file.group': ['steps.3.file.group', 'daemon', 'step.file'],
      'steps[].template.source': ['steps.5.template.source', 'files/b.liquid', 'step.template'],
      'steps[].template.path': ['steps.5.template.path', '/srv/x', 'step.template'],
      'steps[].template.mode': ['steps.5.template.mode', '0600', 'step.template'],
      'steps[].template.owner': ['steps.5.template.owner', 'daemon', 'step.template'],
      'steps[].template.group': ['steps.5.template.group', 'daemon', 'step.template'],
      'steps[].template.variables.*': ['steps.5.template.variables.a', 2, 'step.template'],
      'steps[].package.names': ['steps.6.package.names', ['chrony', 'curl'], 'step.package'],
      'steps[].package.state': ['steps.6.package.state', 'absent', 'step.package'],
      'steps[].service.name': ['steps.7.service.name', 'cron', 'step.service'],
      'steps[].service.state': ['steps.7.service.state', 'stopped', 'step.service'],
      'steps[].service.enabled': ['steps.7.service.enabled', false, 'step.service'],
      'steps[].service.timeoutSeconds': ['steps.7.service.timeoutSeconds', 60, 'RB0903'],
      'steps[].user.name': ['steps.8.user.name', 'two', 'step.user'],
      'steps[].user.state': ['steps.8.user', { name: 'one', state: 'absent' }, 'step.user'],
      'steps[].user.uid': ['steps.8.user.uid', 1600, 'step.user'],
      'steps[].user.groups': ['steps.8.user.groups', ['sudo'], 'step.user'],
      'steps[].user.shell': ['steps.8.user.shell', '/bin/zsh', 'step.user'],
      'steps[].user.home': ['steps.8.user.home', '/srv/one', 'step.user'],
      'steps[].user.system': ['steps.8.user.system', true, { silent: 'how a user is made' }],
      'steps[].mount.path': ['steps.9.mount.path', '/mnt/b', 'step.mount'],
      'steps[].mount.state': ['steps.9.mount', { path: '/mnt/a', state: 'absent' }, 'step.mount'],
      'steps[].mount.source': ['steps.9.mount.source', 'nas:/b', 'step.mount'],
      'steps[].mount.type': ['steps.9.mount.type', 'ext4', 'step.mount'],
      'steps[].mount.options': ['steps.9.mount.options', 'ro', 'step.mount'],
      'steps[].sysctl.name': ['steps.10.sysctl.name', 'vm.swappiness', 'step.sysctl'],
      'steps[].sysctl.value': ['steps.10.sysctl.value', 1, 'step.sysctl'],
      ...httpKeys,
      'steps[].waitFor.port': ['steps.11.waitFor.port', 444, 'step.waitFor'],
      'steps[].waitFor.address': ['steps.11.waitFor.address', 'w2', 'step.waitFor'],
      'steps[].waitFor.http.url': ['steps.12.waitFor.http.url', 'https://198.51.100.11/x', 'step.waitFor'],
      'steps[].waitFor.http.status': ['steps.12.waitFor.http.status', 204, 'step.waitFor'],
      'steps[].waitFor.http.insecure': [
        'steps.12.waitFor.http.insecure',
        false,
        { silent: 'the pretended host has a certificate that anybody trusts' },
      ],
      'steps[].waitFor.command.argv': [
        'steps.13.waitFor.command.argv',
        ['test', '-e', '/srv/x'],
        'step.waitFor',
      ],
      'steps[].waitFor.command.shell': [
        'steps.13.waitFor.command',
        { shell: 'test -e /srv/x' },
        'step.waitFor',
      ],
      'steps[].waitFor.command.output': ['steps.13.waitFor.command.output', 'x', 'step.waitFor'],
      'steps[].waitFor.withinSeconds': ['steps.11.waitFor.withinSeconds', 30, patience],
      'steps[].pause.message': ['steps.14.pause.message', 'stop?', 'step.pause'],
      'steps[].once': ['steps.18.once', true, { silent: 'which hosts a finished step has' }],
      'steps[].inherit': ['steps.17.inherit', true, { silent: '`with` gives the only parameter' }],
      'steps[].outputs.*': ['steps.18.outputs', { id: 'x' }, { silent: 'what later steps can read' }],
      procedure: ['procedure', true, 'step.pause'],
      'steps[].lockstep': ['steps.18.lockstep', true, order],
      'steps[].last': ['steps.18.last', 'host.name == "m1"', order],
      'steps[].drainSeconds': ['steps.18.drainSeconds', 60, 'RB0903'],
      'steps[].assert.that': ['steps.18.always', [{ name: 'a', assert: 'unknown' }], 'RB0904'],
      'steps[].assert.message': [
        'steps.18.always',
        [{ name: 'a', assert: { that: 'true', message: '${{ unknown }}' } }],
        'RB0904',
      ],
      ...Object.fromEntries(
        ['from', 'source', 'path', 'mode', 'owner', 'group'].map((key): [string, Change] => {
          const copy = { from: 'w1', source: '/a', path: '/b', [key]: '${{ unknown }}' }
          return [`steps[].copy.${key}`, ['steps.18.always', [{ name: 'a', copy }], 'RB0904']]
        }),
      ),
      'steps[].fetch.source': ['steps.18.always', [{ name: 'a', fetch: { source: 'a' } }], 'RB0907'],
      'steps[].show.message': ['steps.18.always', [{ name: 'a', show: '${{ unknown }}' }], 'RB0904'],
      'steps[].register.name': ['steps.14.register', 'a', 'RB0903'],
      'steps[].register.format': ['steps.14.register', { name: 'a', format: 'json' }, 'RB0903'],
      'steps[].register.secret': ['steps.14.register', { name: 'a', secret: true }, 'RB0903'],
      'steps[].register.default': ['steps.14.register', { name: 'a', default: '' }, 'RB0903'],
      'steps[].pause.remember': [
        'steps.14.pause.remember',
        false,
        { silent: 'whether a question is asked before the next change' },
      ],
      'steps[].pause.seconds': ['steps.14.pause', { seconds: 5, always: true }, 'step.pause'],
      'steps[].manual.prompt': ['steps.18.always', [{ name: 'a', manual: 'Call.' }], 'step.manual'],
      'steps[].manual.expect.*': [
        'steps.18.always',
        [{ name: 'a', manual: { prompt: 'Call.', expect: { by: 'string' } } }],
        'RB0907',
      ],
      'steps[].confirm': ['steps.18.confirm', 'Go?', 'RB0903'],
      'steps[].pause.always': ['steps.14.pause.always', true, 'step.pause'],
    },
  },
  everyday,
  'a swarm without UCP': plainSwarm,
  'a swarm with a stack': swarmWithStack,
  registry: registryKeys,
  'a declared service': serviceKeys,
}
