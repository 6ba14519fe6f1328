import type { Lab } from './harness.ts'

/** Stand-ins for the images of playbooks/files/shop/compose.yml, in a private registry on m1. */
export interface ShopImages {
  readonly registry: string
  /** Pushes an image whose content depends on `build`. No host keeps it. Answers its digest. @param lines more lines of its Dockerfile */
  push(image: string, build: string, command?: readonly string[], lines?: string): Promise<string>
}

const NGINX = ['/usr/sbin/nginx', '-g', 'daemon off;']

/** Packs Debian's NGINX, with BusyBox for the rest. */
export const PACK_NGINX = `set -e
mkdir -p /tmp/shop && cd /tmp/shop && mkdir -p bin etc/nginx/conf.d var/log/nginx var/lib/nginx run
cp --parents -L /usr/sbin/nginx $(ldd /usr/sbin/nginx | grep -o '/[^ ]*') .
cp /bin/busybox bin/ && for name in sh wget sleep cat; do ln -s busybox bin/$name; done
cp /etc/passwd /etc/group etc/
echo 'events {} http { access_log off; include conf.d/*.conf; }' >etc/nginx/nginx.conf
tar -c . | docker import - shop-base >/dev/null`

const SERVE = `set -e
mkdir -p /opt/registry
perl -e 'print "deploy:", crypt(<STDIN>, q($2b$04$abcdefghijklmnopqrstuu)), "\\n"' >/opt/registry/users
cat >/opt/registry/config.yml <<END
version: 0.1
storage: { filesystem: { rootdirectory: /opt/registry/data } }
http: { addr: ":5001" }
auth: { htpasswd: { realm: shop, path: /opt/registry/users } }
END
systemd-run --unit shop-registry docker-registry serve /opt/registry/config.yml
until curl -s -o /dev/null http://127.0.0.1:5001/v2/; do sleep 0.2; done`

/** Starts the registry, at which the user `deploy` has this password, and makes every engine trust it. */
export async function serveShopImages(lab: Lab, password: string): Promise<ShopImages> {
  const m1 = lab.host('m1')
  const registry = `${m1.address}:5001`
  // The lab's engines otherwise pull no image for a service.
  const trust = `sed -i 's/^{/{ "insecure-registries": ["${registry}"],/' /etc/docker/daemon.json
printf '[Service]\\nUnsetEnvironment=DOCKER_SERVICE_PREFER_OFFLINE_IMAGE\\n' >/etc/systemd/system/docker.service.d/pull.conf
systemctl daemon-reload && systemctl restart docker`
  await Promise.all(lab.hosts.map(host => host.must(trust)))
  await m1.must(SERVE, password)
  await m1.must(PACK_NGINX)
  // Root's own configuration gets no login, so the stack has only that of the playbook.
  const docker = 'docker --config /opt/registry/client'
  await m1.must(`${docker} login --username deploy --password-stdin ${registry}`, password)
  return {
    registry,
    async push(image, build, command = NGINX, lines = '') {
      const name = `${registry}/${image}`
      const output = await m1.must(
        `docker build -q --network none -t ${name} - && ${docker} push ${name} && docker rmi ${name}`,
        `FROM shop-base\nLABEL build=${build}\nSTOPSIGNAL SIGQUIT\nCMD ${JSON.stringify(command)}\n${lines}\n`,
      )
      return /digest: (\S+)/.exec(output)?.[1] ?? ''
    },
  }
}
