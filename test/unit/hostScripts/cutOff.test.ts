import { spawnSync } from 'node:child_process'
import { describe, expect, it } from 'vitest'
import { cutOffScript, END_CUT_OFF } from '../../../src/products/copy/scripts.ts'

const canIsolate =
  spawnSync('unshare', ['-mn', 'sh', '-c', 'iptables -t mangle -S && ip link add br-a type bridge'])
    .status === 0
if (!canIsolate)
  process.stderr.write('skipped: this user cannot make namespaces, or `iptables` or `ip` is missing\n')

/** A host without a network, with a container at 172.18.0.2. `link BRIDGE NET` adds a bridge with a machine at NET.2 behind it. */
const HOST = `set -e
mount --make-rprivate /
for folder in /var/lib /etc/systemd /run; do mount -t tmpfs none $folder; done
mkdir /etc/systemd/system /run/bin
printf '#!/bin/sh\\n' >/run/bin/systemctl
printf '#!/bin/sh\\ngrep " $2$" /run/names\\n' >/run/bin/getent
chmod +x /run/bin/*; touch /run/names; PATH=/run/bin:$PATH
ip link set lo up; echo 1 >/proc/sys/net/ipv4/ip_forward
link() {
  ip link add $1 type bridge; ip address add $2.1/24 dev $1; ip link set $1 up
  ip netns add $2; ip link add v$2 type veth peer name eth0 netns $2; ip link set v$2 master $1 up
  ip -n $2 address add $2.2/24 dev eth0; ip -n $2 link set eth0 up; ip -n $2 route add default via $2.1
}
link br-0123456789ab 172.18.0
# A machine that gets the request refuses it, which is curl's exit code 7.
ask() { ip netns exec 172.18.0 curl -qs --noproxy '*' --max-time 0.5 http://$1/ || { [ $? = 7 ] && echo reached || echo dropped; }; }
cut_off() { sh -c "$CUT_OFF" cut-off copy "$1" "$1" "$2" ''; }
refresh() { sh /var/lib/runbook/copy/cut-off.sh refresh; }
`

function tryOnHost(lines: string) {
  const env = { ...process.env, CUT_OFF: cutOffScript }
  const { status, stdout, stderr } = spawnSync('unshare', ['-mn', 'sh', '-c', HOST + lines], {
    env,
    encoding: 'utf8',
  })
  expect(status, stderr).toBe(0)
  return { answers: stdout.trim().split('\n'), stderr }
}

describe.skipIf(!canIsolate)('the cut-off, with real iptables', () => {
  it("lets a container into Docker's networks, but not into the host's own bridge, until it ends", () => {
    const { answers } = tryOnHost(`link br-ba9876543210 172.19.0; link br-lan 192.0.2; cut_off '' ''
ask 172.19.0.2; ask 192.0.2.2; ${END_CUT_OFF}; ask 192.0.2.2`)
    expect(answers).toEqual(['reached', 'dropped', 'reached'])
  })

  it('follows an allowed name to a new address, unless that is of the original', () => {
    const { answers } = tryOnHost(`link lan1 192.0.2; link lan2 203.0.113; link lan3 198.51.100
echo '192.0.2.2 ldap' >/run/names; cut_off 198.51.100.2 ldap; ask 203.0.113.2
printf '203.0.113.2 ldap\\n198.51.100.2 ldap\\n' >/run/names; refresh; ask 203.0.113.2; ask 198.51.100.2
: >/run/names; refresh; ask 192.0.2.2`)
    expect(answers).toEqual(['dropped', 'reached', 'dropped', 'reached'])
  })

  it('forgets what an earlier cut-off has allowed, and names what it cannot resolve', () => {
    const { answers, stderr } = tryOnHost(
      `link lan1 192.0.2; cut_off '' 192.0.2.2; cut_off m1.invalid ''; ask 192.0.2.2`,
    )
    expect([answers, stderr]).toEqual([
      ['dropped'],
      expect.stringContaining('m1.invalid does not resolve on this host'),
    ])
  })
})
