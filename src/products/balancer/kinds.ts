import type { KindDoc } from '../../plan/kind.ts'

export const balancerStepKinds: readonly KindDoc[] = [
  {
    kind: 'loadBalancer.install',
    title: 'Install the load balancer on a host',
    when: 'The playbook has a balancer that runbook manages, HAProxy or NGINX.',
    does: 'Installs the HAProxy or NGINX packages on a load balancer host.',
    care: 'Interrupts nobody.',
  },
  {
    kind: 'loadBalancer.configure',
    title: 'Configure the balancer',
    when: 'Its configuration is not the one made from the playbook, it does not run, or a member has been taken out.',
    does: "Validates and installs the new load balancer configuration, then reloads the load balancer. Drained servers are enabled again. With HAProxy, waits until all servers are up. On SELinux hosts, first allows the load balancer's ports.",
    care: 'A reload cuts no connection, and a candidate that fails its test changes nothing. If the balancer cannot load it, the former configuration is put back. If HAProxy replaces an NGINX of ours, or the reverse, the old one is stopped just before, which cuts open connections; it is started again if the new one does not start.',
    mayInterrupt: 'open connections through each balancer',
  },
  {
    kind: 'loadBalancer.add',
    title: 'Add a server to an external load balancer',
    when: 'The balancer is external and does not list the member.',
    does: "Adds a server to an external load balancer by running the playbook's `add` command. Then confirms the result with the playbook's `list` command.",
    care: "Undone by the playbook's `remove` command.",
  },
  {
    kind: 'loadBalancer.remove',
    title: 'Remove a server from an external load balancer',
    when: '`runbook migrate`, once the new servers have taken over.',
    does: 'Runs the `remove` command from the playbook to take the server out of the external load balancer.',
    care: 'The new servers are added to the balancer first.',
  },
  {
    kind: 'loadBalancer.try',
    title: 'Test a load balancer before clients are switched to new servers',
    when: '`runbook migrate`, before pushes are blocked.',
    does: 'Checks that the load balancer accepts the new configuration, and that its host can connect to each new server.',
    care: 'Changes nothing for clients.',
  },
  {
    kind: 'loadBalancer.finish',
    title: "Wait for open connections to the load balancer's old servers to close",
    when: '`runbook migrate`, when a balancer leads clients elsewhere.',
    does: 'After a reload, the old load balancer process still serves its open connections. This step gives those connections two minutes to close, then kills the old process.',
    care: 'Clients still connected through the old process after two minutes must reconnect, including clients of UCP behind the same balancer.',
    interrupts: 'connections that are still open through the old balancer process after two minutes',
  },
  {
    kind: 'loadBalancer.address',
    title: 'Set up the shared IP address on a load balancer',
    when: 'The playbook has `loadBalancer.address`, and keepalived on the host is not configured for it or does not run.',
    does: 'Configures and starts keepalived, which moves the shared IP address to a working load balancer. First checks that no other machine uses that address or its VRRP router ID. keepalived then checks every second that the load balancer is up and reaches its servers.',
    care: 'One balancer after another, the one that has the address last. A reload moves nothing. If another machine has the address, or does not hear the others, nothing is started.',
  },
  {
    kind: 'loadBalancer.addressGone',
    title: 'Remove the shared IP address from a host',
    when: '`runbook reset`, or `--prune` once `loadBalancer.address` or the host has left the playbook.',
    does: 'Stops and disables keepalived and deletes the files that runbook wrote for it. The package stays installed.',
    care: 'Clients that use the address lose their connections when its holder stops. The holder is last.',
    interrupts: 'all clients that use the shared address',
  },
]
