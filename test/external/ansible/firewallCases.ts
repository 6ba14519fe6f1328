import type { Draw } from './draw.ts'
import { type Arguments, callModule, type Case, type Subjects } from './subject.ts'
import { WITH_TOOLS } from './systemCases.ts'

/** firewalld on a message bus of its own, with the rules in the sandbox's network namespace. Only `systemctl` is a stand-in. */
const WITH_FIREWALLD = {
  packages: 'firewalld',
  standIns: { '/usr/bin/systemctl': '#!/bin/sh\n[ "$*" = "-q is-active firewalld" ]\n' },
  prepare: `cp -a /etc/firewalld /tmp/firewalld; mkdir /run/dbus; sed -i 's/^IPv6_rpfilter=.*/IPv6_rpfilter=no/' /tmp/firewalld/firewalld.conf
echo '<busconfig><listen>unix:path=/run/dbus/system_bus_socket</listen><policy context="default"><allow user="*"/><allow own="*"/>
<allow send_destination="*"/><allow receive_sender="*"/></policy></busconfig>' >/tmp/bus.conf; dbus-daemon --config-file /tmp/bus.conf --fork
firewalld --nofork --nopid --system-config /tmp/firewalld --log-file /tmp/firewalld.log &
for _ in $(seq 60); do firewall-cmd -q --state && break; sleep 1; done`,
  python: 'import firewall.client',
}

const callFirewalld = (method: string, ...args: readonly string[]): string =>
  `dbus-send --system --print-reply --dest=org.fedoraproject.FirewallD1 /org/fedoraproject/FirewallD1 org.fedoraproject.FirewallD1.${method} ${args.join(' ')}`

const RICH_RULE = 'rule family="ipv4" source address="192.0.2.0/24" accept'
const OPEN_ZONE = `<zone><service name="http"/><port port="80" protocol="tcp"/><rule family="ipv4"><source address="192.0.2.0/24"/><accept/></rule></zone>`

function drawFirewalld(draw: Draw): Case {
  const entry = draw.pick<Arguments[]>(
    { port: '80/tcp' },
    { port: '81-90/udp', zone: 'work' },
    { service: 'http' },
    { rich_rule: RICH_RULE },
  )
  const when = draw.pick<Arguments[]>({}, { permanent: true }, { permanent: true, immediate: true })
  const [state, zone] = draw.pick(['enabled', '<zone/>'], ['disabled', OPEN_ZONE])
  return callModule(
    'ansible.posix.firewalld',
    { ...entry, ...when, state },
    `rm -f /tmp/firewalld/zones/*; echo '${zone}' >/tmp/firewalld/zones/public.xml; ${callFirewalld('reload')}`,
  )
}

function drawIptables(draw: Draw): Case {
  const rule = draw.pick<Arguments[]>(
    { chain: 'FORWARD', jump: draw.pick('ACCEPT', 'DROP') },
    { chain: 'FORWARD', jump: 'ACCEPT', state: 'absent' },
    { chain: 'FORWARD', jump: 'ACCEPT', action: 'insert', ...draw.someKeys(50, { rule_num: [2] }) },
    draw.pick<Arguments[]>(
      { chain: 'FORWARD', jump: 'REJECT', reject_with: 'tcp-reset' },
      { chain: 'FORWARD', jump: 'ACCEPT', ip_version: 'ipv6' },
      { table: 'nat', chain: 'OUTPUT', jump: 'DNAT', to_destination: '192.0.2.1:81' },
      { table: 'nat', chain: 'OUTPUT', jump: 'REDIRECT', to_ports: 81 },
      { table: 'nat', chain: 'POSTROUTING', jump: 'SNAT', to_source: '192.0.2.1' },
    ),
  )
  const matches = draw.fewKeys(1, {
    source: ['192.0.2.0/24'],
    destination: ['192.0.2.7'],
    in_interface: ['lo'],
    out_interface: ['eth+'],
    source_port: [53],
    destination_port: [22, '80:90'],
    destination_ports: [[80, '90:99'], '1,2'],
    match: ['tcp', ['tcp']],
    ctstate: ['NEW,RELATED', ['NEW']],
    comment: ['a b', `-é 'a' "b"`, ''],
  })
  const args = draw.chance(5)
    ? { chain: 'FORWARD', policy: draw.pick('DROP', 'ACCEPT') }
    : { ...rule, protocol: 'tcp', ...matches }
  const start = `*filter\\n:FORWARD ACCEPT\\n-A FORWARD -p ${draw.pick('udp', 'tcp')} -j ACCEPT\\nCOMMIT\\n*nat\\nCOMMIT\\n`
  return callModule('iptables', args, `printf '${start}' | iptables-restore; ip6tables -F`)
}

function drawUfw(draw: Draw): Case {
  const setting = draw.pick<Arguments[]>(
    { default: 'allow' },
    { policy: 'reject', direction: 'outgoing' },
    { default: 'allow', direction: 'routed' },
    { logging: draw.pick('high', 'on', 'off') },
    { state: draw.pick('enabled', 'disabled') },
  )
  const plain = { rule: 'allow', port: draw.pick(22, '80'), proto: 'tcp' }
  const rule = {
    rule: 'allow',
    port: '22',
    ...draw.fewKeys(1, {
      rule: ['deny', 'limit', 'reject'],
      proto: ['udp', 'any'],
      from_ip: ['192.0.2.0/24'],
      to_ip: ['192.0.2.1'],
      direction: ['out'],
      comment: ['é "a" b'],
      delete: [true],
    }),
  }
  const args = draw.pick<Arguments[]>(
    setting,
    rule,
    { ...plain, ...draw.fewKeys(1, { src: ['192.0.2.7/32'], delete: [true] }) },
    draw.pick<Arguments[]>(
      { rule: 'allow', name: 'WWW Full' },
      { rule: 'deny', port: '22', proto: 'tcp' },
      { rule: 'allow', port: '80,90:99', proto: 'tcp' },
      { rule: 'allow', interface: 'lo', direction: 'in' },
    ),
  )
  return callModule('community.general.ufw', args, 'cp -a /tmp/ufw/. /etc; iptables-restore </tmp/no-rules')
}

/** The starting state of ufw: inactive, with a rule for port 22, and without kernel parameters to load. */
const WITH_UFW = {
  ...WITH_TOOLS,
  prepare: `mkdir -p /tmp/ufw/default /run/lock; cp -a /etc/ufw /tmp/ufw; cp /usr/share/ufw/iptables/*.rules /usr/share/ufw/ufw.conf /tmp/ufw/ufw
sed 's/^IPV6=yes/IPV6=no/; /^IPT_SYSCTL/d' /etc/default/ufw >/tmp/ufw/default/ufw; printf '*filter\\n:INPUT ACCEPT\\n:FORWARD ACCEPT\\n:OUTPUT ACCEPT\\nCOMMIT\\n' >/tmp/no-rules
unshare --mount sh -ec 'mount --bind /tmp/ufw/ufw /etc/ufw; mount --bind /tmp/ufw/default /etc/default; ufw allow 22/tcp'`,
}

export const FIREWALL_CASES: Subjects = {
  iptables: {
    machine: WITH_TOOLS,
    isSlow: true,
    inspect: { rules: 'iptables -S; iptables -t nat -S; ip6tables -S' },
    draw: drawIptables,
  },
  ufw: {
    folders: ['/etc'],
    machine: WITH_UFW,
    isSlow: true,
    inspect: { rules: 'iptables -S' },
    draw: drawUfw,
  },
  firewalld: {
    machine: WITH_FIREWALLD,
    isSlow: true,
    inspect: {
      now: `for zone in public work; do ${callFirewalld('zone.getZoneSettings2', 'string:$zone')} | tail -n +2; done`,
      permanent: 'cd /tmp/firewalld/zones; tail -n +1 -v *.xml',
    },
    draw: drawFirewalld,
  },
}
