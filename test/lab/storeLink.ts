// A relay in front of a store, which a test can slow down or cut.
import { once } from 'node:events'
import { type AddressInfo, connect, createServer, type Socket } from 'node:net'

export type Cut = 'refuses connections' | 'hangs'

export async function openStoreLink(endpoint: string) {
  const { hostname, port: storePort } = new URL(endpoint)
  const sockets = new Set<Socket>()
  const state = { sentBytes: 0, bytesPerSecond: Infinity, hangs: false, freeAtMs: 0 }
  const server = createServer(client => {
    const store = connect(Number(storePort), hostname)
    for (const socket of [client, store]) {
      sockets.add(socket)
      socket.on('error', () => undefined).on('close', () => sockets.delete(socket))
    }
    store.pipe(client.on('close', () => store.destroy()))
    client.on('data', (piece: Buffer) => {
      client.pause()
      if (state.hangs) return
      state.sentBytes += piece.length
      state.freeAtMs = Math.max(state.freeAtMs, Date.now()) + (1000 * piece.length) / state.bytesPerSecond
      store.write(piece, () => setTimeout(() => client.resume(), Math.max(0, state.freeAtMs - Date.now())))
    })
  })
  await once(server.listen(0, hostname), 'listening')
  const { port } = server.address() as AddressInfo
  const close = (): void => {
    server.close()
    for (const socket of sockets) socket.destroy()
  }
  return {
    endpoint: `http://${hostname}:${port}`,
    state,
    close,
    cut(how: Cut): void {
      if (how === 'hangs') state.hangs = true
      else close()
    },
    async repair(): Promise<void> {
      close()
      Object.assign(state, { bytesPerSecond: Infinity, hangs: false })
      await once(server.listen(port, hostname), 'listening')
    },
  }
}
