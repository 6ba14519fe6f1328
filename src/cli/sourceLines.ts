import { SourceMap, type SourceMapPayload } from 'node:module'
import { readShippedFile } from '../adapters/terminal/package.ts'

/** A place in a bundled JavaScript file, as a stack trace names it. The folder may contain spaces and brackets. */
const BUNDLED_PLACE = /(?<=^ +at (?:async )?| \()\/.*\/([\w-]+\.cjs):(\d+):(\d+)/gm

/**
 * Maps the locations in a stack trace from the bundle to the source files. We avoid Node's `--enable-source-maps`, because it
 * reads the maps at every start, and cannot find them in the single executable.
 */
export function mapToSourceLines(stack: string): string {
  return stack.replace(BUNDLED_PLACE, (place, chunk: string, line: string, column: string) => {
    const entry = readSourceMap(chunk)?.findEntry(Number(line) - 1, Number(column) - 1)
    if (entry === undefined || !('originalSource' in entry)) return place
    const source = entry.originalSource.replace(/^.*?(?=node_modules\/)|^\.\.\//, '')
    return `${source}:${entry.originalLine + 1}:${entry.originalColumn + 1}`
  })
}

function readSourceMap(chunk: string): SourceMap | undefined {
  try {
    return new SourceMap(JSON.parse(readShippedFile(`${chunk}.map`).toString()) as SourceMapPayload)
  } catch {
    // The source map is unavailable, so the stack trace keeps its locations in the bundled file.
    return undefined
  }
}
