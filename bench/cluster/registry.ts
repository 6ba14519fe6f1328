import { spawn } from 'node:child_process'
import { mkdirSync, writeFileSync } from 'node:fs'
import { type AddressInfo, connect, createServer, type Socket } from 'node:net'
import { join } from 'node:path'
import { Transform } from 'node:stream'
import { until } from '../../test/lab/command.ts'
import type { Lab, LabHost } from '../../test/lab/harness.ts'
import { machineAddress } from '../../test/lab/layout.ts'

const PORT = 5000

/** A real registry on this machine, which lab hosts reach through a throttling proxy. */
export interface Registry {
  /** Starts the proxy with a per-host rate limit. Returns a function that stops the proxy. */
  readonly open: (lab: Lab, bytesPerSecond: number) => Promise<() => void>
  readonly stop: () => void
}

/** @param program the registry's executable @param directory the folder for the registry's data */
export async function startRegistry(program: string, directory: string): Promise<Registry> {
  mkdirSync(directory, { recursive: true })
  const port = await freePort()
  const settings = {
    version: 0.1,
    log: { level: 'error', accesslog: { disabled: true } },
    storage: { filesystem: { rootdirectory: join(directory, 'images') } },
    http: { addr: `127.0.0.1:${port}` },
  }
  // JSON is valid YAML, so no YAML library is needed.
  const config = join(directory, 'config.yml')
  writeFileSync(config, JSON.stringify(settings))
  const server = spawn(program, ['serve', config], { stdio: 'ignore' })
  const url = `http://127.0.0.1:${port}/v2/`
  await until('the registry', 20_000, () =>
    fetch(url).then(
      ({ ok }) => (ok ? true : undefined),
      () => undefined,
    ),
  )
  return {
    open: (lab, bytesPerSecond) => startThrottlingProxy(machineAddress(lab.layout), port, bytesPerSecond),
    stop: () => server.kill(),
  }
}

async function freePort(): Promise<number> {
  const server = createServer()
  await new Promise<void>(resolve => server.listen(0, '127.0.0.1', resolve))
  const { port } = server.address() as AddressInfo
  await new Promise(resolve => server.close(resolve))
  return port
}

/** The rate limit applies per host, across all connections of that host. */
async function startThrottlingProxy(
  address: string,
  registry: number,
  bytesPerSecond: number,
): Promise<() => void> {
  const freeMs = new Map<string, number>()
  const open = new Set<Socket>()
  const slow = (host: string): Transform =>
    new Transform({
      transform(chunk: Buffer, _, done) {
        const nowMs = performance.now()
        const dueMs = Math.max(nowMs, freeMs.get(host) ?? 0) + (chunk.length / bytesPerSecond) * 1000
        freeMs.set(host, dueMs)
        setTimeout(() => {
          done(null, chunk)
        }, dueMs - nowMs)
      },
    })
  const door = createServer(client => {
    const behind = connect(registry, '127.0.0.1')
    open.add(client)
    client.pipe(behind).on('error', () => client.destroy())
    // Send the queued data before closing, even though the registry has already disconnected.
    behind
      .pipe(slow(client.remoteAddress ?? ''))
      .pipe(client)
      .on('error', () => behind.destroy())
    client.once('close', () => {
      open.delete(client)
      behind.destroy()
    })
  })
  await new Promise<void>((resolve, reject) => door.once('error', reject).listen(PORT, address, resolve))
  return () => {
    door.close()
    for (const client of open) client.destroy()
  }
}

/** Configures the host's Docker engine to use the registry as a Docker Hub mirror and to allow pushes. */
export async function useRegistry(lab: Lab, host: LabHost): Promise<void> {
  const registry = `${machineAddress(lab.layout)}:${PORT}`
  const more = { 'registry-mirrors': [`http://${registry}`], 'insecure-registries': [registry] }
  await runScriptOrThrow(
    host,
    `settings=$(jq '. + ${JSON.stringify(more)}' /etc/docker/daemon.json)
printf '%s\\n' "$settings" >/etc/docker/daemon.json
printf '[Service]\\nEnvironment=DOCKER_SERVICE_PREFER_OFFLINE_IMAGE=\\n' >/etc/systemd/system/docker.service.d/pulls.conf
systemctl daemon-reload
systemctl restart docker`,
  )
}

/**
 * Pushes the host's product images to the registry. Pads the DTR images, because the stand-in images of UCP and DTR
 * share nearly all layers.
 */
export async function pushProductImages(
  lab: Lab,
  host: LabHost,
  ucp: string,
  dtr: string,
  dtrBytes: number,
): Promise<void> {
  const registry = `${machineAddress(lab.layout)}:${PORT}`
  await runScriptOrThrow(
    host,
    `mkdir /root/weight
head -c ${dtrBytes} /dev/urandom >/root/weight/weight
printf 'FROM docker/dtr:${dtr}\\nCOPY weight /\\n' >/root/weight/Dockerfile
docker build -q -t weighty /root/weight
for name in $(docker images --format '{{.Repository}}:{{.Tag}}' | grep -E '^docker/(ucp(-[a-z]+)*:${ucp}|dtr(-[a-z]+)*:${dtr})$'); do
  case $name in docker/dtr*) docker tag weighty "${registry}/$name" ;; *) docker tag "$name" "${registry}/$name" ;; esac
  docker push -q "${registry}/$name"
done`,
  )
}

async function runScriptOrThrow(host: LabHost, script: string): Promise<void> {
  const { code, err } = await host.exec('sh -s', { input: `set -e\n${script}\n` })
  if (code !== 0) throw new Error(`${host.name}: ${err.trim()}`)
}
