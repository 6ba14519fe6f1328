import fs from 'node:fs'
import { syncBuiltinESMExports } from 'node:module'
import { Readable } from 'node:stream'

function toPromising<Args extends unknown[], Result>(call: (...args: Args) => Result) {
  return (...args: Args): Promise<Result> => new Promise(resolve => resolve(call(...args)))
}

function openFile(path: string, flags: string, mode: number) {
  const descriptor = fs.openSync(path, flags, mode)
  return {
    writeFile: toPromising((bytes: Uint8Array) => fs.writeFileSync(descriptor, bytes)),
    writev: toPromising((pieces: Uint8Array[]) => ({ bytesWritten: fs.writevSync(descriptor, pieces) })),
    sync: () => Promise.resolve(),
    datasync: () => Promise.resolve(),
    close: toPromising(() => fs.closeSync(descriptor)),
  }
}

function* readRange(path: string, { start = 0, end = Infinity } = {}): Iterable<Buffer> {
  yield fs.readFileSync(path).subarray(start, end + 1)
}

/** Makes the file calls of the program end at once and without fsync, so that no life depends on the timing of a thread. */
export function makeFileCallsInstant(): void {
  Object.assign(fs.promises, {
    mkdir: toPromising(fs.mkdirSync),
    open: toPromising(openFile),
    readdir: toPromising(fs.readdirSync),
    readFile: toPromising(fs.readFileSync),
    rename: toPromising(fs.renameSync),
    rm: toPromising(fs.rmSync),
    stat: toPromising(fs.statSync),
  })
  Object.assign(fs, {
    createReadStream: (path: string, range?: object) => Readable.from(readRange(path, range)),
    fsyncSync: () => undefined,
    fsync: (_: number, done: (error: null) => void) => done(null),
  })
  syncBuiltinESMExports()
}
