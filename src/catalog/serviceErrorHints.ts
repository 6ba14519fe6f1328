/** Known error messages of systemd, load balancers, the registry, its storage and package managers. */
export const serviceErrorHints = [
  {
    pattern:
      /cgroup mountpoint does not exist|Devices cgroup isn't mounted|cannot find cgroup mount destination/i,
    hint: 'the host has only cgroup v2, which engines before 20.10 cannot use: `runbook explain RB1144`',
  },
  {
    pattern: /status=21[67]\/(USER|GROUP)|Failed to determine (user|group) credentials/i,
    hint: "the user or group in the service's unit does not exist on that host: `systemctl cat` shows which",
  },
  {
    pattern: /Start request repeated too quickly|start-limit-hit/i,
    hint: 'the service failed several times in a row and systemd gave up: `journalctl -u` with its name shows the first error',
  },
  {
    pattern: /Unit (file )?\S+ is masked/i,
    hint: 'the service was masked on that host: `systemctl unmask` with its name',
  },
  {
    pattern: /System has not been booted with systemd/i,
    hint: 'the host does not run systemd, which runbook needs to manage services',
  },
  {
    pattern: /Cannot assign requested address/i,
    hint: 'the address to listen on is not on that host: check `bind`; a shared address needs net.ipv4.ip_nonlocal_bind=1',
  },
  {
    pattern: /(cannot bind socket|bind\(\) to \S+ failed|listen tcp \S+ bind).*permission denied/i,
    hint: 'the service may not use that port: ports below 1024 need root, and SELinux allows only some (`setsebool -P haproxy_connect_any 1`, `semanage port`)',
  },
  {
    pattern: /unknown directive "stream"/i,
    hint: 'NGINX lacks its stream module: install libnginx-mod-stream, or nginx-mod-stream on Red Hat',
  },
  {
    pattern: /Cannot raise FD limit|too many open files/i,
    hint: 'the service has reached its limit of open files: raise LimitNOFILE in its unit',
  },
  {
    pattern: /interface \S+ .*doesn't exist|Non-existent interface/i,
    hint: 'keepalived is set to a network interface that the host does not have: `ip -br address` lists them',
  },
  {
    pattern: /invalid region provided/i,
    hint: "the registry does not know this AWS region: write the region's `endpoint` under storage",
  },
  {
    pattern: /InvalidAccessKeyId|SignatureDoesNotMatch/i,
    hint: 'the object store refused the keys: check storage.accessKey and storage.secretKey',
  },
  {
    pattern: /NoCredentialProviders/i,
    hint: 'the registry has no keys for the object store: write accessKey and secretKey, or give the instance a role',
  },
  {
    pattern: /NoSuchBucket/i,
    hint: 'the bucket does not exist, and runbook does not create it: check storage.bucket and storage.endpoint',
  },
  {
    pattern: /AuthorizationHeaderMalformed|PermanentRedirect|BucketRegionError/i,
    hint: 'the bucket is in another region than storage.region',
  },
  {
    pattern: /RequestTimeTooSkewed/i,
    hint: "the host's clock differs from the object store's: check NTP on the host",
  },
  {
    pattern: /s3aws: AccessDenied|<Code>AccessDenied/i,
    hint: 'the keys are valid but lack a right: the registry must list, read, write and delete in the bucket',
  },
  {
    pattern: /Swift authentication failed/i,
    hint: 'the identity service refused the login: check username, password, tenant and domain under storage',
  },
  {
    pattern: /blob unknown to registry|MANIFEST_BLOB_UNKNOWN/i,
    hint: 'one member does not see a layer that another one stored: all need the same storage, and NFS needs lookupcache=positive',
  },
  {
    pattern: /blob upload invalid|BLOB_UPLOAD_INVALID/i,
    hint: 'the members disagree on registry.secret, or do not share their storage: `runbook status` shows which member differs',
  },
  {
    pattern: /server gave HTTP response to HTTPS client|SSL routines.*wrong version number/i,
    hint: "the server speaks plain HTTP and the client expects TLS: give the server certificates, or list it under the engine's insecure-registries",
  },
  {
    pattern: /Client sent an HTTP request to an HTTPS server|plain HTTP request was sent to HTTPS port/i,
    hint: 'the server speaks TLS and the client does not: write https:// in the URL',
  },
  {
    pattern: /private key does not match public key|key values mismatch/i,
    hint: 'the key belongs to another certificate: `runbook explain RB0218`',
  },
  {
    pattern: /413 Request Entity Too Large/i,
    hint: 'a proxy in front of the registry limits the size of uploads: in NGINX, set client_max_body_size 0',
  },
  {
    pattern: /no basic auth credentials/i,
    hint: 'the client has not logged in to that registry: `docker login` on that host',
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
    hint: 'the file system is mounted or exported read-only, or the kernel made it so after an error: `findmnt` and `dmesg` on that host',
  },
  {
    pattern: /disk quota exceeded/i,
    hint: "the storage's quota is used up: raise it, or free space",
  },
  {
    pattern: /There are no enabled repos/,
    hint: 'the host has no package source. RHEL gets its sources by `subscription-manager register`, which runbook does not do; elsewhere add a `packageSource` step',
  },
  {
    pattern: /No repositories defined/,
    hint: 'the host has no package source. SLES gets its sources by `SUSEConnect --regcode CODE`, which runbook does not do; elsewhere add a `packageSource` step',
  },
  {
    pattern: /This is a transactional-server|bootc system is configured to be read-only/,
    hint: "the host's system is read-only, and runbook installs no packages there: use `transactional-update pkg install` or `rpm-ostree install`, reboot, then resume",
  },
  {
    pattern: /System management is locked by the application/,
    hint: 'another zypper, YaST or PackageKit has held the lock for two minutes: wait for it, then resume',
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
    hint: 'a package source does not offer this release of the distribution: `apt-get update` on that host names it',
  },
]
