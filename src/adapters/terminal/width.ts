import { plainStyle, wrapMessage } from '../../views/layout.ts'

type Stream = Pick<NodeJS.WriteStream, 'isTTY' | 'columns'>

/**
 * Maximum output width. Host names are printed at the right edge, so on a wider screen they would be too far from the title of
 * their step.
 */
const MAX_COLUMNS = 160

export function getWrapWidth({ isTTY, columns }: Stream): number {
  return isTTY && columns > 0 ? Math.min(MAX_COLUMNS, Math.max(40, columns)) : plainStyle.columns
}

/** Wraps a message for a terminal. In a file or a pipe, each line stays whole, so that `grep` finds it. */
export function fitToStream(text: string, stream: Stream): string {
  return stream.isTTY ? wrapMessage(text, getWrapWidth(stream)) : text
}
