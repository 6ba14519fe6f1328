import type { KindPage } from '../../plan/kind.ts'

export const balancerStepKinds: readonly KindPage[] = [
  {
    kind: 'loadBalancer.install',
    title: 'Install the balancer on a host',
    when: 'The playbook has a balancer that runbook manages, HAProxy or NGINX.',
    does: 'Installs the packages of HAProxy or NGINX.',
    care: 'Interrupts nobody.',
  },
  {
    kind: 'loadBalancer.configure',
    title: 'Configure the balancer',
    when: 'Its configuration is not the one made from the playbook, it does not run, or a member has been taken out.',
    does: 'Writes the new configuration to a temporary file, tests it with the balancer, installs it and reloads. Re-enables drained servers. With HAProxy, waits until all servers are up. If SELinux is enforcing, first lets the balancer use its ports.',
    care: 'A reload cuts no connection, and a candidate that fails its test changes nothing. If the balancer cannot load it, the former configuration is put back. If HAProxy replaces an NGINX of ours, or the reverse, the old one is stopped just before, which cuts open connections; it is started again if the new one does not start.',
  },
  {
    kind: 'loadBalancer.add',
    title: 'Add a member to an external balancer',
    when: 'The balancer is external and does not list the member.',
    does: "Runs the playbook's `add` command, then checks with its `list` command.",
    care: "Undone by the playbook's `remove` command.",
  },
  {
    kind: 'loadBalancer.remove',
    title: 'Take a member out of an external balancer',
    when: '`runbook migrate`, once the new servers have taken over.',
    does: "Runs the playbook's `remove` command.",
    care: 'The new servers are added to the balancer first.',
  },
  {
    kind: 'loadBalancer.try',
    title: 'Test a balancer before clients are switched to new servers',
    when: '`runbook migrate`, before pushes are blocked.',
    does: 'Tests the new configuration with the balancer, and connects from the balancer host to each new server.',
    care: 'Changes nothing for clients.',
  },
  {
    kind: 'loadBalancer.finish',
    title: 'Wait for connections to the former servers to close',
    when: '`runbook migrate`, when a balancer leads clients elsewhere.',
    does: 'A reload leaves open connections with the old process of the balancer. Waits up to two minutes for connections to the former servers to close, then kills that process.',
    care: 'Clients still connected through the old process after two minutes must reconnect, including clients of UCP behind the same balancer.',
  },
  {
    kind: 'loadBalancer.address',
    title: 'Set up the shared IP address on a balancer',
    when: 'The playbook has `loadBalancer.address`, and keepalived on the host is not configured for it or does not run.',
    does: 'Checks that no other machine uses the shared address or its VRRP router ID. Then tests the configuration of keepalived, starts it and enables it at boot. Every second, a script running as the user `nobody` checks that the balancer is alive and reaches its servers. A newly added balancer also connects to the address, to test that the network delivers it.',
    care: 'One balancer after another, the one that has the address last. A reload moves nothing. If another machine has the address, or does not hear the others, nothing is started.',
  },
  {
    kind: 'loadBalancer.addressGone',
    title: 'Take the shared address away from a host',
    when: '`runbook reset`, or `--prune` once `loadBalancer.address` or the host has left the playbook.',
    does: 'Stops and disables keepalived and deletes the files that runbook wrote for it. The package stays installed.',
    care: 'Clients that use the address lose their connections when its holder stops. The holder is last.',
  },
]
