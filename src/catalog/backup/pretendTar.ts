/** Builds a tar archive as a string. The contents must be ASCII, so that characters equal bytes. */
export function packTextTar(files: { readonly [name: string]: string }): string {
  const blocks = Object.entries(files).map(([name, text]) => {
    const padded = text.padEnd(Math.ceil(text.length / 512) * 512, '\0')
    return buildTarHeader(name, text.length) + (text === '' ? '' : padded)
  })
  return `${blocks.join('')}${'\0'.repeat(1024)}`
}

/** Extracts the files from a tar string. Returns undefined if the string is not a tar archive. */
export function unpackTextTar(tar: string): { readonly [name: string]: string } | undefined {
  const files: { [name: string]: string } = {}
  for (let offset = 0; ;) {
    const head = tar.slice(offset, offset + 512)
    if (head.length < 512) return undefined
    const name = head.slice(0, 100).replace(/\0.*$/s, '')
    if (name === '') return files
    const size = Number.parseInt(head.slice(124, 135), 8)
    if (Number.isNaN(size) || head.slice(257, 262) !== 'ustar') return undefined
    files[name] = tar.slice(offset + 512, offset + 512 + size)
    offset += 512 + Math.ceil(size / 512) * 512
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
