import type { KindDoc } from '../../plan/kind.ts'

export const balancerStepKinds: readonly KindDoc[] = [
  {
    kind: 'loadBalancer.install',
    title: 'Install the load balancer on a host',
    when: 'The playbook has a load balancer that runbook manages (HAProxy or NGINX).',
    does: 'Installs the HAProxy or NGINX packages on a load balancer host.',
    care: 'Interrupts nobody.',
  },
  {
    kind: 'loadBalancer.configure',
    title: 'Configure the load balancer',
    when: 'The load balancer is not running, its configuration differs from the playbook, or a server has been drained.',
    does: "Validates and installs the new load balancer configuration, then reloads the load balancer. Drained servers are enabled again. With HAProxy, waits until all servers are up. On SELinux hosts, first allows the load balancer's ports.",
    care: 'A reload cuts no connections. A new configuration that fails validation is not installed. If it fails to load, the previous configuration is restored. A switch between HAProxy and NGINX cuts open connections, because the old program is stopped first. If the new program does not start, the old program is started again.',
    mayInterrupt: 'open connections through each load balancer',
  },
  {
    kind: 'loadBalancer.add',
    title: 'Add a server to an external load balancer',
    when: 'An external load balancer does not list the server.',
    does: "Adds a server to an external load balancer by running the playbook's `add` command. Then confirms the result with the playbook's `list` command.",
    care: "Undone by the playbook's `remove` command.",
  },
  {
    kind: 'loadBalancer.remove',
    title: 'Remove a server from an external load balancer',
    when: 'During `runbook migrate`, once the new servers have taken over.',
    does: 'Runs the `remove` command from the playbook to take the server out of the external load balancer.',
    care: 'The new servers are added to the load balancer first.',
  },
  {
    kind: 'loadBalancer.try',
    title: 'Test a load balancer before clients are switched to new servers',
    when: 'During `runbook migrate`, before pushes are blocked.',
    does: 'Checks that the load balancer accepts the new configuration, and that its host can connect to each new server.',
    care: 'Changes nothing for clients.',
  },
  {
    kind: 'loadBalancer.finish',
    title: "Wait for open connections to the load balancer's old servers to close",
    when: 'During `runbook migrate`, when a load balancer is switched to other servers.',
    does: 'After a reload, the old load balancer process still serves its open connections. This step gives those connections two minutes to close, then kills the old process.',
    care: 'Clients still connected through the old process after two minutes must reconnect, including clients of UCP behind the same load balancer.',
    interrupts: 'connections to the old load balancer process that stay open for over two minutes',
  },
  {
    kind: 'loadBalancer.address',
    title: 'Set up the shared IP address on a load balancer',
    when: 'The playbook has `loadBalancer.address`, and keepalived on the host is not configured for it or does not run.',
    does: 'Configures and starts keepalived, which moves the shared IP address to a working load balancer. First checks that no other machine uses that address or its VRRP router ID. keepalived then checks every second that the load balancer is up and reaches its servers.',
    care: 'The load balancers are configured one at a time, ending with the host that has the shared IP address. A reload does not move the address. keepalived is not started if another machine has the address. Nor is it started if VRRP traffic between the load balancers is blocked.',
  },
  {
    kind: 'loadBalancer.addressGone',
    title: 'Remove the shared IP address from a host',
    when: 'During `runbook reset`. Also with `--prune`, after `loadBalancer.address` or the host was removed from the playbook.',
    does: 'Stops and disables keepalived and deletes the files that runbook wrote for it. The package stays installed.',
    care: 'Clients lose their connections when keepalived stops on the host that has the shared IP address. That host is changed last.',
    interrupts: 'all clients that use the shared IP address',
  },
]
