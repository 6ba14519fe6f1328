import type { Pages } from './page.ts'

/** The pages about the state of the load balancers. */
export const balancerPages = {
  RB0634: {
    severity: 'error',
    title: "The shared IP address is outside the load balancers' subnet",
    why: 'The shared IP address must be in the same subnet as the load balancers. Otherwise the network never delivers its traffic to them.',
    fix: 'Take a free address of the network that all balancers are in. If the network is right and only routed there, name the `interface`.',
  },
  RB0635: {
    severity: 'error',
    title: "The load balancers' shared IP address is already in use",
    why: "The load balancers' shared IP address is already assigned to a machine. Client connections would go at random to that machine or to the active load balancer.",
    fix: 'Choose a free address, or remove this one from the machine that has it. `runbook apply FILE --prune` removes it from a former balancer that is still listed under `hosts`.',
  },
  RB0636: {
    severity: 'error',
    title: 'The VRRP router ID is already used by other machines on the network',
    why: 'keepalived identifies each shared IP address by a VRRP router ID from 1 to 255, which must be unique in the network. Other machines already use the ID that runbook would assign.',
    fix: 'Set `loadBalancer.address.routerId` to a free number.',
  },
  RB0637: {
    severity: 'warning',
    title: 'keepalived has a configuration that runbook did not write',
    why: 'The host already has a keepalived.conf that runbook did not write. `runbook apply` replaces the whole file, so any other virtual addresses in it are lost.',
    fix: 'Look at the difference in the plan. The old file is kept beside the new one as `keepalived.conf.before-runbook`.',
    acceptable: true,
  },
  RB0638: {
    severity: 'error',
    title: 'This network does not let the shared IP address move between hosts',
    why: 'The load balancers fail over by moving a shared IP address to another host, which most cloud networks do not allow. Once keepalived is set up, runbook tests the address in every plan. Before keepalived is set up, it reports an error on AWS, Azure and Google Cloud, and a warning on some other providers.',
    fix: "Allow the address for all balancers at the provider (OpenStack: allowed address pairs). Or use the provider's load balancer in front of the balancers, or a DNS name with health checks. Accept the finding if something of yours changes the provider's tables; the address is then not tried.",
    acceptable: true,
    sources: [
      'https://learn.microsoft.com/en-us/azure/virtual-network/virtual-networks-faq',
      'https://cloud.google.com/architecture/patterns-for-floating-ip-addresses-in-compute-engine',
      'https://bosh.cloudfoundry.org/docs/openstack-vrrp/',
    ],
  },
  RB0639: {
    severity: 'error',
    title: 'A host that is no longer a load balancer could still claim the shared IP address',
    why: 'A host that was removed from the load balancers still runs keepalived. When it stops getting heartbeats, it assumes that the other load balancers have failed, and claims the shared IP address too. If the playbook has no `address` any more, this is a warning.',
    fix: '`runbook apply FILE --prune` takes keepalived away there first. If the host is gone for good, accept the finding.',
    acceptable: true,
  },
  RB0640: {
    severity: 'warning',
    title: "A DNS name does not resolve to the load balancers' shared IP address",
    why: "The DNS name does not point to the load balancers' shared IP address, so clients that use it get no failover. runbook looked the name up on a load balancer; clients may use a different DNS server.",
    fix: 'Let the name lead to the shared address in DNS.',
    acceptable: true,
  },
  RB0641: {
    title: 'Another program listens on a port that the load balancer needs',
    severity: 'error',
    acceptable: true,
    why: 'The load balancer cannot start while another program uses its port. The conflict is only a warning if the load balancer listens on a single address, or if this run may move the other program.',
    fix: 'Stop that program, or give the balancer another `port` or `bind`. Accept the finding if the port will be free in time.',
  },
  RB0642: {
    title: 'HAProxy keeps crashing',
    severity: 'warning',
    why: 'HAProxy keeps crashing. systemd restarts it each time, so the service looks active while clients lose their connections. runbook considers HAProxy healthy once it has stayed up for ten seconds.',
    fix: 'Read `journalctl -u haproxy` on the host. apply writes the configuration again, and fails if HAProxy still crashes.',
  },
  RB0816: {
    title: 'HAProxy is too old for the configuration that runbook generates',
    severity: 'error',
    acceptable: true,
    why: 'HAProxy before 1.8 cannot reload without closing its listening sockets, and rejects the generated configuration. CentOS and RHEL 7 ship HAProxy 1.5, and Ubuntu 16.04 ships 1.6.',
    fix: 'Install HAProxy 1.8 or later, use a host with a newer distribution, or write `kind: nginx`. If HAProxy is not installed yet and your own package source has a newer one, accept the finding.',
  },
  RB0873: {
    title: "The load balancer's configuration has lines that runbook did not write",
    severity: 'warning',
    acceptable: true,
    why: "runbook replaces the load balancer's whole configuration file. The next `runbook apply` removes manual changes, including any other services that were configured there.",
    fix: 'Look at the difference in the plan. Move what has to stay to another balancer, or keep this one and write `kind: external`.',
  },
  RB0875: {
    title: 'A server is drained in the load balancer',
    severity: 'warning',
    why: 'The server was drained by hand or by an interrupted upgrade, so the load balancer sends it no new connections. `runbook apply` re-enables it.',
    fix: 'Finish the work on that host first, then run apply.',
  },
  RB0876: {
    title: 'The load balancer serves a registry that is not in the playbook',
    severity: 'error',
    acceptable: true,
    why: "The playbook has no `dtr:` section, so `runbook apply` would remove the registry from the load balancer's configuration. The registry would keep running, but no client could reach it.",
    fix: 'Keep the `dtr:` section. If clients should no longer reach the registry, accept the finding with the reason.',
  },
  RB1061: {
    title:
      'Clients were migrated from DTR to the open-source registry, but the playbook still routes them to DTR',
    severity: 'error',
    acceptable: true,
    why: 'A migration has switched the clients of DTR to the open-source registry. Without `loadBalancer.dtr.servedBy` in the playbook, `runbook apply` would send them back to DTR, which lacks every image pushed since then.',
    fix: 'Write `servedBy` under `loadBalancer.dtr` with the members of the open registry, or go back with `runbook migrate FILE --to NEW --back`, which copies those images first.',
  },
} satisfies Pages
