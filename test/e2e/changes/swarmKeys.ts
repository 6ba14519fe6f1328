import { all, drop, dropHosts, set } from './changes.ts'
import type { Change, Fate } from './keys.ts'

const joined: Fate = { silent: 'a member keeps what it joined with' }

/** A swarm without UCP, and what becomes of a change to its keys. */
export const plainSwarm: {
  readonly as: ReturnType<typeof set>
  readonly keys: { readonly [key: string]: Change }
} = {
  as: all(
    ...['ucp', 'dtr', 'storage', 'loadBalancer'].map(drop),
    set('swarm', {
      managers: ['m1', 'm2', 'm3'],
      workers: ['w1', 'w2'],
      nodes: { w1: { labels: { disk: 'ssd' }, availability: 'active' } },
      networks: { public: {} },
    }),
  ),
  keys: {
    'swarm.managers': ['swarm.managers', ['m1', 'm2', 'm3', 'd1', 'd2'], 'swarm.joinManager'],
    'swarm.workers': ['swarm.workers', ['w1', 'w2', 'd3'], 'swarm.joinWorker'],
    'swarm.keepNodes': ['swarm.keepNodes', ['WIN-APP01'], { silent: 'what is not to be removed' }],
    'swarm.advertiseAddr': ['swarm.advertiseAddr', 'eth1', joined],
    'swarm.dataPathAddr': ['swarm.dataPathAddr', 'eth1', joined],
    'swarm.dataPathPort': ['swarm.dataPathPort', 7789, 'RB0813'],
    'swarm.defaultAddrPool': ['swarm.defaultAddrPool', ['10.20.0.0/16'], 'RB0813'],
    'swarm.defaultAddrPoolMaskLength': ['swarm.defaultAddrPoolMaskLength', 25, 'RB0813'],
    'swarm.autolock': ['swarm.autolock', true, 'swarm.autolock'],
    'swarm.unlockKey': ['swarm.unlockKey', 'env:KEY', { silent: 'what `recover` opens managers with' }],
    'swarm.nodes.*.labels.*': ['swarm.nodes.w1.labels.disk', 'hdd', 'swarm.node'],
    'swarm.nodes.*.availability': ['swarm.nodes.w1.availability', 'drain', 'swarm.node'],
    'swarm.networks.*.attachable': ['swarm.networks.public.attachable', true, 'RB1324'],
    'swarm.networks.*.internal': ['swarm.networks.other', { internal: true }, 'swarm.network'],
    'swarm.networks.*.subnet': ['swarm.networks.public.subnet', '10.20.1.0/24', 'RB1324'],
    'swarm.networks.*.options.*': ['swarm.networks.public.options', { encrypted: '' }, 'RB1324'],
  },
}

const CACHE = 'stacks.shop.volumes.cache'
const backups = { silent: 'what `backup create` does' }

export const swarmWithStack: typeof plainSwarm = {
  as: all(
    plainSwarm.as,
    dropHosts('m2 m3 d1 d2 d3 lb1'),
    set('swarm.managers', ['m1']),
    set('stacks.shop', {
      files: ['files/shop/compose.yml', 'files/password.yml'],
      variables: { TAG: '1' },
      secretVariables: { PASSWORD: 'env:A' },
      secrets: { api_token: 'env:B' },
      logins: { hub: { username: 'deploy', password: 'env:C' } },
    }),
  ),
  keys: {
    'stacks.*.files': ['stacks.shop.files', ['files/shop/compose.yml'], 'stack.deploy'],
    'stacks.*.variables.*': ['stacks.shop.variables.TAG', '2', 'stack.deploy'],
    'stacks.*.secretVariables.*': ['stacks.shop.secretVariables.PASSWORD', 'env:D', 'stack.deploy'],
    'stacks.*.secrets.*': ['stacks.shop.secrets.api_token', 'env:D', 'stack.deploy'],
    'stacks.*.logins.*.username': ['stacks.shop.logins.hub.username', 'other', 'stack.deploy'],
    'stacks.*.logins.*.password': ['stacks.shop.logins.hub.password', 'env:D', 'stack.deploy'],
    'stacks.*.client': [
      'stacks.shop.client',
      'http://127.0.0.1:8000/',
      { silent: 'how the stack is checked' },
    ],
    'stacks.*.beforeRelease.*': [
      'stacks.shop.beforeRelease.web',
      'migrate',
      { silent: 'what runs before the next release' },
    ],
    'stacks.*.keep.variables': [
      'stacks.shop.keep.variables',
      ['TAG'],
      { silent: 'what a later plan leaves alone' },
    ],
    'stacks.*.keep.replicas': [
      'stacks.shop.keep.replicas',
      ['web'],
      { silent: 'what a later plan leaves alone' },
    ],
    'stacks.*.volumes.*.database': [CACHE, { database: 'redis' }, backups],
    'stacks.*.volumes.*.copy': [CACHE, { copy: true }, backups],
    'stacks.*.volumes.*.dump': [CACHE, { dump: 'a', load: 'b' }, backups],
    'stacks.*.volumes.*.elsewhere': [CACHE, { elsewhere: 'nightly snapshots of the NAS' }, backups],
    'stacks.*.volumes.*.disposable': [CACHE, { disposable: true }, 'stack.pin'],
    'stacks.*.volumes.*.stop': [CACHE, { disposable: true, stop: true }, 'RB1440'],
    'stacks.*.volumes.*.load': [CACHE, { copy: true, load: 'b' }, 'RB1440'],
    'stacks.*.volumes.*.count': [CACHE, { copy: true, count: 'c' }, 'RB1440'],
    'stacks.*.volumes.*.service': [CACHE, { dump: 'a', load: 'b', service: 'nobody' }, 'RB1440'],
    'stacks.*.timeoutSeconds': ['stacks.shop.timeoutSeconds', 60, { silent: 'how long something may take' }],
  },
}
