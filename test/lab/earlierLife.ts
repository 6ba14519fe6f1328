import type { LabHost } from './harness.ts'

/** Has a service of somebody else listen on a port, also after a reboot. `systemctl disable --now other-PORT` frees it. */
export async function occupyPort(host: LabHost, port: number): Promise<void> {
  const unit = `other-${String(port)}.service`
  await host.must(
    `cat >/etc/systemd/system/${unit} && systemctl enable --quiet --now ${unit}`,
    `[Service]\nExecStart=/usr/bin/busybox httpd -f -p ${String(port)} -h /usr/share/misc\n[Install]\nWantedBy=multi-user.target\n`,
  )
}

/** Each of the first three leaves the registry's user and group half taken, in another way. */
const traces = [
  // An account has the number 5000, and no group has. With a login shell, it would make `apply` refuse the registry (RB1056).
  `useradd --uid 5000 --gid users --create-home --shell /usr/sbin/nologin carol
tar -C /usr/bin -cf - busybox | docker import - old/registry:1
docker run --name registry --network none old/registry:1 /busybox true`,
  // Groups have the names, with other numbers.
  `groupadd --gid 1500 registry
getent group docker-registry || groupadd --gid 1501 docker-registry
mkdir -p /etc/docker/registry
printf 'version: 0.1\\nstorage: { filesystem: { rootdirectory: /data } }\\n' >/etc/docker/registry/config.yml.bak`,
  // A group has the number 5000, and no person has.
  `groupadd --gid 5000 builders
printf '# by hand, and without a last line break\\ntmpfs /var/cache/build tmpfs noauto 0 0' >>/etc/fstab`,
]

/** Gives hosts a past that stands in nobody's way: accounts, an old container, files written by hand, a web server on port 8080. */
export async function giveEarlierLives(hosts: readonly LabHost[]): Promise<void> {
  await Promise.all(
    hosts.map(async (host, index) => {
      await host.must(`set -e\n${traces[index % traces.length] ?? ''}`)
      await occupyPort(host, 8080)
    }),
  )
}
