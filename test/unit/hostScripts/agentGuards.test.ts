import { BASE_SCRIPT, ON_DEMAND_SCRIPTS } from '../../../src/hosts/agent/scripts.ts'
import { tryCases } from './shellCases.ts'

/** Runs its argument as a user other than root, whose folders are in the home. A call ends with the mark `e ID CODE`. */
const agent = `${BASE_SCRIPT}${ON_DEMAND_SCRIPTS.join('')}\nrb_uid=1 rb_jobs=/host/jobs; cd /host; eval "$1"; exit 0`
const GIVEN = 'put file old; lease=.runbook/lease; ask() { ends 0 agent "$1"; }'

tryCases('a lease', { agent }, GIVEN, {
  'that has ended lets no file in': `put $lease/1.is a; put $lease/1.end {}
echo new | ask 'rb_fence 1 a; rb_take 1 ./file 0 600 4'; says 'e 1 97$'; has file old`,
  'is the newest by its number, and only old ones are forgotten': `mkdir -p $lease; for n in 9 19 20 30; do echo a >$lease/$n.is; done
ask 'rb_lease 1 take 30 b {}'; says '^31 '; gone $lease/19.is; has $lease/20.is a; has $lease/30.is a`,
  'is not kept alive by an earlier holder': `put $lease/2.is b; put $lease/2.beat '1 boot'; ask 'rb_lease 1 beat 1'; has $lease/2.beat '1 boot'`,
  'that cannot be written is an error': `put $lease file; ask 'rb_lease 1 take 0 a {}'; says 'e 1 1$'`,
  'is private, as are audit lines and journals': `ask 'rb_lease 1 take 0 a {} line; rb_keep 2 put a/journal 0 x 1; rb_keep 3 new b/journal'
mode $lease 700; for file in audit.jsonl runs/a/journal runs/b/journal; do mode .runbook/$file 600; done`,
})

tryCases('a file', { agent }, GIVEN, {
  'that came short replaces nothing': `ask 'rb_open 1 ./file 600; rb_data new; rb_close 2 4'; says 'e 2 1$'; has file old; gone .runbook.*`,
  'leaves no part when the connection ends': `ask 'rb_open 1 ./file 600; rb_data new'; has file old; gone .runbook.*`,
  'in pieces has neither gaps nor a short end': `echo new | ask 'rb_take 1 ./file 1 600 4'; says 'e 1 3$'; has file old
echo new | ask 'rb_take 1 ./file 0 600 5'; says 'e 1 1$'`,
  'in pieces replaces a link, and not its target': `ln -s file link; echo new | ask 'rb_take 1 ./link 0 640 4'; has file old; has link new; mode link 640`,
})
