// Runs the scripts with the real `ip` and `ss`, in network namespaces of the test's own.
import { spawnSync } from 'node:child_process'
import { expect, it, onTestFinished } from 'vitest'
import { buildDataCommand } from '../../../../src/products/customServices/data.ts'
import type { CustomService, ServiceMember } from '../../../../src/products/customServices/declared.ts'
import { bench } from '../../procedures/sh.ts'

const PROBE =
  'mount -t tmpfs none /run && ip link add name one type veth && ip rule add ipproto tcp sport 1 nop && ss -V'
const canRun = spawnSync('unshare', ['-rnm', 'sh', '-c', PROBE]).status === 0

function getScript(name: 'close' | 'open'): string {
  const [service, member] = [
    { name: 'db', units: [] },
    { commands: {}, env: {} },
  ]
  const command = buildDataCommand(name, service as unknown as CustomService, member as ServiceMember)
  return command.argv[2] as string
}

/** The other host has a member's address, .2, and a client's, .3. */
const STORY = `close=$1 open=$2 node=$3
mount -t tmpfs none /run; ip link set lo up; ip netns add other
ip link add name here type veth peer name there netns other
ip address add 192.0.2.1/24 dev here; ip link set here up
for n in 2 3; do ip -n other address add 192.0.2.$n/24 dev there; done; ip -n other link set there up
sh -c "$close" - db '' db strict 192.0.2.2 2>&1 | grep -o 'no process.*RB1432'
"$node" -e 'net.createServer(socket => socket.on("error", () => {}).end()).listen(5432); setTimeout(process.exit, 20000)' & server=$!
until ss -Hltn | grep -q 5432; do sleep 0.05; done
try='const s = net.connect({ host: "192.0.2.1", port: 5432, localAddress: "192.0.2." + process.argv[1] }, () => process.exit(0)); setTimeout(process.exit, 700, 1)'
reach() { if $2 "$node" -e "$try" "$1"; then echo "$1 in"; else echo "$1 out"; fi; }
before=$(ip rule; ip -6 rule)
for _ in 1 2; do sh -c "$close" - db '' db strict 192.0.2.1 192.0.2.2 >/dev/null; done
reach 1; reach 2 'ip netns exec other'; reach 3 'ip netns exec other'
sh -c "$open" - db '' db
reach 3 'ip netns exec other'
[ "$before" = "$(ip rule; ip -6 rule)" ] && ! ls /run/runbook-* 2>/dev/null && echo clean
kill $server`

it('lets only the members reach a port until it is opened, and leaves no rule', async ({ skip }) => {
  skip(!canRun, 'this machine has no network namespaces with veth, or lacks iproute2')
  const sh = bench({ systemctl: "tail -n 1 /proc/self/cgroup | cut -d : -f 3 | sed 's,^/$,:,'" })
  onTestFinished(() => sh.done())
  const args = [STORY, '-', getScript('close'), getScript('open'), process.execPath]
  const { stdout, stderr } = await sh.run('unshare -rnm sh -c "$@"', args)
  expect([stdout.trim().split('\n'), stderr]).toEqual([
    [expect.stringContaining('RB1432'), '1 in', '2 in', '3 out', '3 in', 'clean'],
    '',
  ])
}, 30_000)
