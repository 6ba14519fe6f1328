import type { KindPage } from '../../plan/kind.ts'

/** Pages of the balancer's kinds of steps. */
export const kinds: readonly KindPage[] = [
  {
    kind: 'loadBalancer.install',
    title: 'Install the balancer on a host',
    when: 'The playbook has a balancer that runbook manages, HAProxy or NGINX.',
    does: 'Installs the packages.',
    care: 'Interrupts nobody.',
  },
  {
    kind: 'loadBalancer.configure',
    title: 'Configure the balancer',
    when: 'Its configuration is not the one made from the playbook, it does not run, or a member has been taken out.',
    does: 'Writes a candidate, has the balancer itself test it, swaps it in and reloads. Puts back members that somebody had taken out. With HAProxy, waits until all are up. Where SELinux is enforced, first allows the balancer its ports.',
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
    when: '`runbook migrate`, when others serve its clients.',
    does: "Runs the playbook's `remove` command.",
    care: 'Those who are to serve the clients are in the balancer by then.',
  },
  {
    kind: 'loadBalancer.try',
    title: 'Try out where a balancer will lead clients',
    when: '`runbook migrate`, before anybody is kept from pushing.',
    does: 'Has the balancer test the configuration that it will get, and asks each of the new servers from the balancer.',
    care: 'Changes nothing for clients.',
  },
  {
    kind: 'loadBalancer.finish',
    title: 'Let connections to former servers end',
    when: '`runbook migrate`, when a balancer leads clients elsewhere.',
    does: 'A reload leaves open connections with the old process of the balancer. Waits until none of them leads to the servers before, for two minutes at most. Then that process is ended.',
    care: 'Whoever is still connected through the old process after that time is cut off and has to connect again, also clients of UCP behind the same balancer.',
  },
  {
    kind: 'loadBalancer.address',
    title: 'Let a balancer share the address',
    when: 'The playbook has `loadBalancer.address`, and keepalived on the host is not configured for it or does not run.',
    does: 'Listens for other virtual routers and for whoever has the address, has keepalived test its configuration, then starts it, also at boot. A script that runs as `nobody` asks the balancer every second whether it is alive and reaches members. A balancer that joins then connects to the address, to see that the network delivers it.',
    care: 'One balancer after another, the one that has the address last. A reload moves nothing. If another machine has the address, or does not hear the others, nothing is started.',
  },
  {
    kind: 'loadBalancer.addressGone',
    title: 'Take the shared address away from a host',
    when: '`runbook reset`, or `--prune` once `loadBalancer.address` or the host has left the playbook.',
    does: 'Stops keepalived for good and deletes what runbook wrote for it. The package stays.',
    care: 'Clients that use the address lose their connections when its holder stops. The holder is last.',
  },
]
