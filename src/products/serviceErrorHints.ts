/** Known error messages of systemd, load balancers, the registry, its storage and package managers. */
export const serviceErrorHints = [
  {
    pattern:
      /cgroup mountpoint does not exist|Devices cgroup isn't mounted|cannot find cgroup mount destination/i,
    hint: 'the host has only cgroup v2, which Docker Engine before 20.10 cannot use: see `runbook explain RB1144`',
  },
  {
    pattern: /addrtype.*(not supported|No such file)/,
    hint: 'the kernel module xt_addrtype is missing. On RHEL 10 and its rebuilds, run `dnf install kernel-modules-extra-$(uname -r)`',
  },
  {
    pattern: /status=21[67]\/(USER|GROUP)|Failed to determine (user|group) credentials/i,
    hint: "the user or group in the service's systemd unit does not exist on the host: `systemctl cat SERVICE` shows their names",
  },
  {
    pattern: /Start request repeated too quickly|start-limit-hit/i,
    hint: 'the service failed several times in a row, so systemd stopped restarting it: `journalctl -u SERVICE` shows the first error',
  },
  {
    pattern: /Unit (file )?\S+ is masked/i,
    hint: 'the service is masked in systemd, so it cannot start: run `systemctl unmask SERVICE` on the host',
  },
  {
    pattern: /System has not been booted with systemd/i,
    hint: 'the host does not run systemd, which runbook needs to manage services',
  },
  {
    pattern: /Cannot assign requested address/i,
    hint: 'the service is set to listen on an IP address that the host does not have: check `bind` in the playbook. A shared IP address needs the sysctl net.ipv4.ip_nonlocal_bind=1',
  },
  {
    pattern: /(cannot bind socket|bind\(\) to \S+ failed|listen tcp \S+ bind).*permission denied/i,
    hint: 'the service may not use that port: ports below 1024 need root, and SELinux allows only some (`setsebool -P haproxy_connect_any 1`, `semanage port`)',
  },
  {
    pattern: /unknown directive "stream"/i,
    hint: "NGINX's stream module is missing: install libnginx-mod-stream, or nginx-mod-stream on Red Hat",
  },
  {
    pattern: /Cannot raise FD limit|too many open files/i,
    hint: 'the service has reached its limit of open files: raise LimitNOFILE in its unit',
  },
  {
    pattern: /interface \S+ .*doesn't exist|Non-existent interface/i,
    hint: "keepalived is configured for a network interface that the host does not have: `ip -br address` lists the host's interfaces",
  },
  {
    pattern: /invalid region provided/i,
    hint: "the registry does not know this AWS region: set storage.endpoint to the region's S3 URL",
  },
  {
    pattern: /InvalidAccessKeyId|SignatureDoesNotMatch/i,
    hint: 'the object store refused the keys: check storage.accessKey and storage.secretKey',
  },
  {
    pattern: /NoCredentialProviders/i,
    hint: 'the registry has no credentials for the object store: set storage.accessKey and storage.secretKey, or give the machine an IAM role',
  },
  {
    pattern: /NoSuchBucket/i,
    hint: 'the bucket does not exist, and runbook does not create it: check storage.bucket and storage.endpoint',
  },
  {
    pattern: /AuthorizationHeaderMalformed|PermanentRedirect|BucketRegionError/i,
    hint: 'the bucket is not in the region that storage.region names',
  },
  {
    pattern: /RequestTimeTooSkewed/i,
    hint: "the host's clock differs from the object store's: check NTP on the host",
  },
  {
    pattern: /s3aws: AccessDenied|<Code>AccessDenied/i,
    hint: 'the object store accepts the keys but denies access: the registry needs permission to list, read, write and delete in the bucket',
  },
  {
    pattern: /Swift authentication failed/i,
    hint: "OpenStack's identity service refused the login to Swift: check username, password, tenant and domain in the playbook's storage section",
  },
  {
    pattern: /blob unknown to registry|MANIFEST_BLOB_UNKNOWN/i,
    hint: 'a registry host cannot find a layer that another registry host stored: all hosts must use the same storage, and NFS needs the mount option lookupcache=positive',
  },
  {
    pattern: /blob upload invalid|BLOB_UPLOAD_INVALID/i,
    hint: 'the registry hosts run with different values of registry.secret, or do not share their storage: `runbook status` shows which host differs',
  },
  {
    pattern: /server gave HTTP response to HTTPS client|SSL routines.*wrong version number/i,
    hint: "the server uses plain HTTP, but the client expects TLS: give the server a certificate, or add it to insecure-registries in Docker's daemon.json",
  },
  {
    pattern: /Client sent an HTTP request to an HTTPS server|plain HTTP request was sent to HTTPS port/i,
    hint: 'the server expects TLS, but the client used plain HTTP: start the URL with https://',
  },
  {
    pattern: /private key does not match public key|key values mismatch/i,
    hint: 'the private key does not belong to the certificate: see `runbook explain RB0218`',
  },
  {
    pattern: /413 Request Entity Too Large/i,
    hint: 'a proxy in front of the registry limits the size of uploads: in NGINX, set client_max_body_size 0',
  },
  {
    pattern: /no basic auth credentials/i,
    hint: 'the client is not logged in to the registry: run `docker login` on the host',
  },
  {
    pattern: /token signed by untrusted key|unable to get token signing key/i,
    hint: "the registry does not trust the token server's key: check tokenServer.rootCertBundle or jwks",
  },
  {
    pattern: /bad option; for several filesystems|unknown filesystem type 'nfs4?'/i,
    hint: 'the host has no NFS client: install nfs-common, nfs-utils on Red Hat, or nfs-client on SUSE',
  },
  {
    pattern: /read-only file system/i,
    hint: 'the file system is mounted or exported read-only, or the kernel made it read-only after an error: check `findmnt` and `dmesg` on the host',
  },
  {
    pattern: /disk quota exceeded/i,
    hint: "the storage's quota is used up: raise it, or free space",
  },
  {
    pattern: /There are no enabled repos/,
    hint: 'the host has no package repository. On RHEL, run `subscription-manager register` yourself; on other distributions, add a `packageSource` step',
  },
  {
    pattern: /No repositories defined/,
    hint: 'the host has no package repository. On SLES, run `SUSEConnect --regcode CODE` yourself; on other distributions, add a `packageSource` step',
  },
  {
    pattern: /This is a transactional-server|bootc system is configured to be read-only/,
    hint: "the host's root file system is read-only, so runbook cannot install packages. Install them with `transactional-update pkg install` or `rpm-ostree install`, reboot, then run `runbook resume`",
  },
  {
    pattern: /System management is locked by the application/,
    hint: 'zypper, YaST or PackageKit has held the package lock for two minutes: wait for it to finish, then run `runbook resume`',
  },
  {
    pattern:
      /Unable to locate package|has no installation candidate|Version '.*' for '.*' was not found|No match for argument|Unable to find a match|No provider of '.*' found|Package '.*' not found/i,
    hint: "the host's package sources do not offer that package or version: `apt-cache madison NAME`, `dnf list --showduplicates NAME` or `zypper search -s NAME` shows what they have",
  },
  {
    pattern: /NO_PUBKEY|EXPKEYSIG|GPG check FAILED|Signature verification failed/i,
    hint: 'the signing key of a package source is missing or has expired on that host',
  },
  {
    pattern: /does not have a Release file|no longer has a Release file/i,
    hint: 'a package source does not support this release of the distribution: `apt-get update` on the host shows which source',
  },
]
