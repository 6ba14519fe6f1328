import { mkdtempSync, readFileSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { must } from './command.ts'
import type { LabHost } from './harness.ts'

/** As a line of sources.list. Hosts have no other source: they see nothing but each other. */
export const archiveSource = 'deb [trusted=yes] file:/srv/archive ./'

const INDEX = `for file in *.deb; do
  dpkg-deb -f "$file"
  printf 'Filename: ./%s\\nSize: %s\\nSHA256: %s\\n\\n' "$file" "$(stat -c %s "$file")" "$(sha256sum "$file" | cut -d ' ' -f 1)"
done >Packages`

/** Puts packages into an archive on each host. @param fetch shell lines that leave them in their working folder */
export async function offerPackages(hosts: readonly LabHost[], fetch: string): Promise<void> {
  const folder = mkdtempSync(join(tmpdir(), 'runbook-archive-'))
  try {
    await must(['sh', '-c', `set -e\n${fetch}\n${INDEX}\ntar -cf archive.tar *.deb Packages`], {
      cwd: folder,
    })
    const archive = readFileSync(join(folder, 'archive.tar'))
    for (const host of hosts) {
      const put = await host.exec('mkdir -p /srv/archive && tar -C /srv/archive -xf -', { input: archive })
      if (put.code !== 0) throw new Error(`${host.name}: ${put.err}`)
    }
  } finally {
    rmSync(folder, { recursive: true, force: true })
  }
}

/** Returns shell lines that download Debian's packages, with all that `root` lacks for them, into the working folder. */
export function downloadFromDebian(root: string, names: readonly string[]): string {
  // Labs that stand side by side share `root`, and a download only reads its status.
  const status = `-o Dir::State::status=${root}/var/lib/dpkg/status -o Debug::NoLocking=1`
  const install = `apt-get install ${status} -o Dir::Cache::archives="$PWD" -y -q --no-install-recommends --download-only ${names.join(' ')}`
  return `mkdir -p partial\n${install} || { apt-get update -q && ${install}; }`
}

/** Returns shell lines that download packages of Debian 13, without what they depend on. */
export const downloadFromDebian13 = (names: readonly string[]): string =>
  `echo 'deb http://deb.debian.org/debian trixie main' >sources
apt="-o Dir::Etc::sourcelist=$PWD/sources -o Dir::Etc::sourceparts=- -o Dir::State::lists=$PWD/lists"
mkdir lists && apt-get $apt update -q && apt-get $apt download -q ${names.join(' ')} && rm -r lists sources`

/**
 * Offers Debian's own packages of these names, with all that the hosts lack for them, as the only source that apt knows.
 * @param root what the hosts are made of
 */
export async function offerFromDebian(
  hosts: readonly LabHost[],
  root: string,
  names: readonly string[],
): Promise<void> {
  await offerPackages(hosts, downloadFromDebian(root, names))
  for (const host of hosts) {
    const put = await host.exec(`echo '${archiveSource}' >/etc/apt/sources.list && apt-get update -q`)
    if (put.code !== 0) throw new Error(`${host.name}: ${put.err}`)
  }
}

/** Runs shell lines in a host's archive, and has apt read the packages that are there then. */
export async function changeArchive(host: LabHost, lines: string): Promise<void> {
  await host.must(`set -e
mkdir -p /srv/archive && cd /srv/archive
${lines}
${INDEX}
echo '${archiveSource}' >/etc/apt/sources.list && apt-get update -q`)
}

/** Makes a host plain Debian: without the registry and HAProxy, and with its own release's packages of them and of keepalived in its archive. */
export const makePlain = (host: LabHost): Promise<void> =>
  changeArchive(
    host,
    `dpkg --purge docker-registry haproxy
systemctl unmask docker-registry
for name in docker-registry haproxy; do ! getent passwd $name || userdel $name; done
cp /var/lib/lab/archive/*.deb .`,
  )

/** Takes Docker Engine and every client from a host of Debian 13, and puts that release's own packages of them (26.1) into its archive. */
export const removeEngine = (host: LabHost): Promise<void> =>
  changeArchive(
    host,
    `dpkg --purge docker.io docker-cli containerd runc tini-static
rm -rf /usr/local/bin/docker /var/lib/containerd/*
cp /var/lib/lab/engine/*.deb .`,
  )
