import {
  buildAddAndStartMemberOps,
  buildColdStartOps,
  buildRemoveMemberOp,
} from '../../../src/products/customServices/clusterOps.ts'
import { buildDataCommand, RESTORES_DIR } from '../../../src/products/customServices/data.ts'
import type { CustomService, ServiceMember } from '../../../src/products/customServices/declared.ts'
import { identityFact } from '../../../src/products/customServices/identity.ts'
import { commandOf } from './failingPrograms.ts'
import { tryCases } from './shellCases.ts'

const service = { name: 'db', units: [] } as unknown as CustomService
const member = { commands: {}, env: {} } as unknown as ServiceMember
const scripts = (['look', 'copy', 'dump', 'clear', 'reset', 'load', 'count'] as const).map(name => {
  const [, , text = ''] = buildDataCommand(name, service, member).argv as string[]
  return [name, `set -- db /host/data unit "$@"\n${text}`] as const
})
const systemctl = 'case $1 in start | stop) echo $1 >>calls ;; esac; [ "$1" != "$BROKEN" ]'
const GIVEN = `put data/.table live; mkdir data/lost+found; put file saved; stage=${RESTORES_DIR}/db`

tryCases("a service's data", { ...Object.fromEntries(scripts), systemctl }, GIVEN, {
  'is empty with only lost+found, and unknown if unreadable': `ends 0 look; has out filled; rm data/.table; ends 0 look; has out empty
stub find false; ends 1 look`,
  'is copied between stop and start, whatever ends the copy': `stub tar 'echo tar >>calls; exit 2'; ends 2 copy stop; has calls 'stop\ntar\nstart'
rm calls; stub tar 'kill $PPID'; ends 1 copy stop; has calls 'stop\nstart'`,
  'is copied without a stop unless that is asked for': `ends 0 copy ''; gone calls`,
  'is neither copied nor moved if the unit does not stop': `export BROKEN=stop; ends 1 copy stop; has out ''
ends 1 clear id; has data/.table live; has $stage 'id begun'`,
  'is dumped in private, without chatter or remains': `ends 0 dump spool 'echo chatter; umask >"$DUMP"' 'echo 7'; has out 0077; says '^count 7$'; gone spool/*`,
  'is not dumped if its count is no number': `ends 3 dump spool 'echo row' 'echo 7 rows'`,
  'is set aside without lost+found': `clear id; has data.before-*/.table live; [ -d data/lost+found ]; has $stage 'id cleared'`,
  'is loaded into a live server where it lies': `load id file 'cat >loaded' live; has loaded saved; has data/.table live; gone calls file; has $stage 'id loaded'`,
  'keeps its dump after a failed load, which is not noted': `ends 3 load id file 'false | cat' ''; has file saved; gone $stage`,
  'fails with its reset': 'ends 3 reset false',
  'must come back with half of its rows': `count 'echo 5' 10; ends 3 count 'echo 5' 11`,
  'has a warning if its count breaks off': `ends 0 count 'echo 5; false' 5; says RB1464`,
})

const cluster = { ...service, members: [member] }
const ops = [
  ...buildColdStartOps(cluster).slice(0, 2),
  ...buildAddAndStartMemberOps(cluster, member, member),
  buildRemoveMemberOp(cluster, member, []),
]
const [measure = '', found = '', add = '', remove = ''] = ops.map(
  op => `set -- db /host/data unit group "$@"\n${commandOf(op).argv[2] as string}`,
)
const identity = identityFact.probe({ command: '', service: '', group: '' }).argv[2] as string

tryCases("a service's member", { measure, found, add, remove, identity, systemctl }, GIVEN, {
  'that is listed keeps its data, and is not added again':
    'add false n1 peer; has data/.table live; gone calls',
  'is stopped and emptied before it is added': `add 'echo $PEER data/.t* >>calls' - n2; has calls 'stop\nn2 data/.t*'`,
  'that joins by its settings keeps its data': `add '' - n2; has data/.table live`,
  'is removed only if it is listed': `remove false -; remove 'echo $MEMBER >calls' n3; has calls n3`,
  'fails with the command that adds it': 'ends 3 add false - n2',
  'fails with the command that removes it': 'ends 3 remove false n3',
  'is stopped before its position is read': `mkdir run; measure false 'echo read >>calls; echo 1' :; has calls 'stop\nread'`,
  'has no old position after a failed reading':
    'put run/runbook-position.db 9; ends 3 measure false false :; gone run/*',
  'founds no second cluster if it has started meanwhile':
    'found false 1 9 8; BROKEN=is-active ends 3 found false 1 9 8',
  'is not called empty if its identity cannot be read':
    'ends 0 identity false db; has out untold; ends 0 identity : db; has out none',
})
