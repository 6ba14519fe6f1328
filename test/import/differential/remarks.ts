import type { PlaybookCase } from './playbookCases.ts'

const TEXT = /^(f|real) (content|last line end)$|^second run$/

/**
 * Remarks of the import, each with the aspects of a case's state that it says may differ, and for some the starting state
 * and arguments that it speaks of. A remark excuses nothing else.
 */
const REMARKS: readonly (readonly [remark: RegExp, aspect: RegExp, situation?: RegExp])[] = [
  [/^no mode is given/, /^(f|real|plain|page\.j2|facts\.j2) mode$/],
  [/^if the path is a link/, /^real (mode|owner)$/],
  [/^if the path is a link/, /^second run$/, /ln -s real/],
  [/^mode and owner are also set where/, /^f (mode|owner)$/],
  [/^a file whose last line has no line end/, /^(f|real) last line end$/],
  [/an end marker in that line counts/, TEXT, /END [\w ]+' >/],
  [/^if the file has several blocks/, TEXT, /([#;] BEGIN )[^]*\1/],
  [/^if a group has the name of a new account/, /^account$|^(home|other)\S* owner$/, /^groupadd/],
  [/^lines of keys stay as and where they are/, /authorized_keys as written$/],
  [/a line with a Windows line end/, TEXT, /Port 22\r/],
  // Ansible joins the new line to a last line that has no line end.
  [/^a file whose last line has no line end/, TEXT, /[^\n]' >(f|real)[^]*"insertafter":"(?!EOF)/],
  [/^missing parents of the folder/, /^a(\/b)? (mode|owner)$/],
  [/^an existing file keeps its times/, /^second run$/],
  [/^the end of the pattern can match the line end/, TEXT],
  [/^the pattern can match an empty text/, TEXT],
  [/^with 'backrefs'/, TEXT],
  [/^an existing account whose home folder is missing/, /^(home|other)\b/, /useradd/],
]

export function isNamedByRemark(
  aspect: string,
  remarks: readonly string[],
  { setup, tasks }: PlaybookCase,
): boolean {
  return REMARKS.some(
    ([remark, aspects, start = /^/]) =>
      aspects.test(aspect) &&
      start.test([...setup, JSON.stringify(tasks)].join('\n')) &&
      remarks.some(text => remark.test(text)),
  )
}
