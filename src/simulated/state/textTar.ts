const BLOCK_BYTES = 512

function roundUpToBlock(bytes: number): number {
  return Math.ceil(bytes / BLOCK_BYTES) * BLOCK_BYTES
}

/** Builds a tar archive as a string. The contents must be ASCII, so that characters equal bytes. */
export function packTextTar(files: { readonly [name: string]: string }): string {
  const entries = Object.entries(files).map(
    ([name, text]) => buildTarHeader(name, text.length) + text.padEnd(roundUpToBlock(text.length), '\0'),
  )
  const endOfArchive = '\0'.repeat(2 * BLOCK_BYTES)
  return entries.join('') + endOfArchive
}

/** Extracts the files from a tar string. Returns undefined if the string is not a tar archive. */
export function unpackTextTar(tar: string): { readonly [name: string]: string } | undefined {
  const files: { [name: string]: string } = {}
  for (let offset = 0; ;) {
    const contentStart = offset + BLOCK_BYTES
    const header = tar.slice(offset, contentStart)
    if (header.length < BLOCK_BYTES) return undefined
    const nameField = header.slice(0, 100)
    const sizeField = header.slice(124, 135)
    const magic = header.slice(257, 262)
    const name = nameField.replace(/\0.*$/s, '')
    if (name === '') return files
    const size = Number.parseInt(sizeField, 8)
    if (Number.isNaN(size) || magic !== 'ustar') return undefined
    files[name] = tar.slice(contentStart, contentStart + size)
    offset = contentStart + roundUpToBlock(size)
  }
}

function buildTarHeader(name: string, size: number): string {
  const fields = [
    name.padEnd(100, '\0'),
    '0000600\0',
    '0000000\0',
    '0000000\0',
    `${size.toString(8).padStart(11, '0')}\0`,
    '00000000000\0',
    '        ',
    '0',
    '\0'.repeat(100),
    'ustar\0',
    '00',
    '\0'.repeat(64),
    '0000000\0',
    '0000000\0',
    '\0'.repeat(155),
    '\0'.repeat(12),
  ]
  const text = fields.join('')
  const checksum = Buffer.from(text, 'latin1').reduce((all, byte) => all + byte, 0)
  return `${text.slice(0, 148)}${checksum.toString(8).padStart(6, '0')}\0 ${text.slice(156)}`
}
