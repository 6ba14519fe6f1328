// Compiling the sources takes longer than most files' tests, so Node keeps the result, by content.
import { enableCompileCache, flushCompileCache } from 'node:module'
import { join } from 'node:path'
import { afterAll } from 'vitest'

enableCompileCache(join(import.meta.dirname, '../../node_modules/.cache/tests'))
// Node writes the cache when it exits, but workers are killed.
afterAll(() => flushCompileCache())
