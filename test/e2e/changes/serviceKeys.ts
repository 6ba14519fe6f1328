import { all, drop, dropHosts, set } from './changes.ts'
import type { Fate } from './keys.ts'
import type { plainSwarm } from './swarmKeys.ts'

const asked: Fate = { silent: 'how a member is asked, or what is done on its way down' }

/** A declared service, and what becomes of a change to its keys. */
export const serviceKeys: typeof plainSwarm = {
  as: all(
    ...['ucp', 'dtr', 'storage', 'loadBalancer', 'docker'].map(drop),
    dropHosts('d1 d2 d3 lb1'),
    set('services.kv', { hosts: ['m1', 'm2', 'm3'], healthy: 'a', leader: 'b', client: { read: 'c' } }),
  ),
  keys: {
    'services.*.hosts': ['services.kv.hosts', ['m1', 'm2', 'm3', 'w1', 'w2'], 'service.wait'],
    'services.*.unit': ['services.kv.unit', 'other', 'service.wait'],
    'services.*.packages': ['services.kv.packages', 'other', { silent: 'which upgrades restart a member' }],
    'services.*.needs': ['services.kv.needs', 4, 'RB1420'],
    'services.*.healthy': ['services.kv.healthy', 'other', asked],
    'services.*.leader': ['services.kv.leader', 'other', asked],
    'services.*.handOver': ['services.kv.handOver', 'other', asked],
    'services.*.identity': ['services.kv.identity', 'other', 'service.note'],
    'services.*.bootstrap': ['services.kv.bootstrap', 'other', 'RB1420'],
    'services.*.position': ['services.kv.position', 'other', 'RB1420'],
    'services.*.members.list': ['services.kv.members', { list: 'a' }, asked],
    'services.*.members.add': ['services.kv.members', { list: 'a', add: 'b' }, 'RB1420'],
    'services.*.members.remove': ['services.kv.members', { list: 'a', remove: 'b' }, asked],
    'services.*.client.read': ['services.kv.client.read', 'other', asked],
    'services.*.client.write': ['services.kv.client.write', 'other', asked],
    'services.*.data.copy': ['services.kv.data', { copy: '/etc' }, 'RB1420'],
    'services.*.data.stop': ['services.kv.data', { stop: true }, 'RB1420'],
    'services.*.data.dump': ['services.kv.data', { dump: 'a' }, 'RB1420'],
    'services.*.data.load': ['services.kv.data', { load: 'a' }, 'RB1420'],
    'services.*.data.folder': ['services.kv.data', { dump: 'a', load: 'b', folder: '/var/lib' }, 'RB1420'],
    'services.*.data.live': ['services.kv.data', { dump: 'a', load: 'b', live: true }, 'RB1420'],
    'services.*.data.reset': ['services.kv.data', { dump: 'a', load: 'b', reset: 'c' }, 'RB1420'],
    'services.*.data.trial': ['services.kv.data', { dump: 'a', load: 'b', trial: 'c' }, 'RB1420'],
    'services.*.data.count': ['services.kv.data', { copy: '/data', count: 'a' }, 'RB1420'],
    'services.*.data.elsewhere': [
      'services.kv.data',
      { elsewhere: 'tape' },
      { silent: 'what a backup says' },
    ],
    'services.*.data.disposable': [
      'services.kv.data',
      { disposable: true },
      { silent: 'what a backup says' },
    ],
    'services.*.env.*': ['services.kv.env', { A: 'b' }, asked],
    'services.*.withinSeconds': ['services.kv.withinSeconds', 5, { silent: 'how long something may take' }],
    'services.*.whenLost': ['services.kv.whenLost', 'call Ann', { silent: 'what `status` says' }],
  },
}
