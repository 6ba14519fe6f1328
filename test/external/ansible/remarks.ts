import type { Case } from './subject.ts'

const TEXT = /^(f|real) (content|last line end)$|^second run$/

/**
 * Remarks of the import, each with the aspects of a case's state that it says may differ, and for some the starting state
 * and arguments that it speaks of. A remark excuses nothing else.
 */
const REMARKS: readonly (readonly [remark: RegExp, aspect: RegExp, situation?: RegExp])[] = [
  [/^no mode is given/, /^(f|real|plain|empty|windows|binary|b c|a%20b|\w+\.j2) mode$/],
  [/starts from the mode of an existing/, /^(f|real) mode$/],
  [/^if the path is a link/, /^real (mode|owner)$|^f link owner$/],
  [/^if the path is a link/, /^second run$/, /ln -s real/],
  [/^mode and owner are also set where/, /^f (mode|owner)$/],
  [/^a file whose last line has no line end/, /^(f|real) last line end$/],
  [/an end marker in that line counts/, TEXT, /END [\w ]+' >/],
  [/^if the file has several blocks/, TEXT, /([#;] BEGIN )[^]*\1/],
  [
    /^if a group has the name of a new account/,
    /^\/etc\/passwd content$|^(home|other).* owner$/,
    /:x:20005:/,
  ],
  [/^lines of keys stay as and where they are/, /authorized_keys as written$/],
  [/^an existing \.ssh folder keeps its mode/, /^home\/\.ssh mode$/, /mkdir -m 755/],
  [/joins a key to that line/, /authorized_keys (content|last line end)$|^second run$/, /[^\n']' >home/],
  [/a line with a Windows line end/, TEXT, /Port 22\r/],
  // Ansible joins the new line to a last line that has no line end.
  [/^a file whose last line has no line end/, TEXT, /[^\n]' >(f|real)[^]*"insertafter":"(?!EOF)/],
  [/^missing parents of the folder/, /^a(\/b)? (mode|owner)$/],
  [/^an existing file keeps its times/, /^second run$/],
  [/^the end of the pattern can match the line end/, TEXT],
  [/^the pattern can match an empty text/, TEXT],
  [/^with 'backrefs'/, TEXT],
  [/^an existing account whose home folder is missing/, /^(home|other)\b/, /\/etc\/passwd/],
  [/^a link stays a link/, /^(f|real) /, /ln -s real/],
  [/joins a new limit/, /^limits$|^second run$/, /[^\n]' >(f|real)/],
  [/^a file that is fetched again/, /^f owner$/, /chown/],
  [/^a checkout of another branch/, /^commit$|^f\/a content$/, /clone -qb old/],
  [/^a package that came as a dependency/, /^automatic$/, /app2\.0\.deb/],
  [/^a file that replaces a link/, /^f owner$/, /ln -s real/],
  [/^unused packages are removed also/, /^(packages|automatic)$|^\/etc\/(doc|lib)\.conf /, /dpkg -r app/],
  [/^a file without any source left/, /^\/etc\/apt\/sources\.list\.d\/ours\.list /, /ours\.list/],
  [/also if it has the source already$/, /^\/etc\/apt\/sources\.list\.d\/ours\.list mode$/, /ours\.list/],
  [/^links below the folder/, /^(target (mode|owner)|f\/link link owner)$/],
  [/^the option gets the same value/, /^(f|real) (content|last line end)$/],
  [/^the limit gets the same value/, /^(f|real) (content|last line end)$/],
  [/^without 'sha256'/, /^(f|real|a%20b) (content|last line end)$|^second run$/],
  [/^the folder under 'dest' gets/, /^\/srv\/case owner$/],
  [/^without 'creates', the archive/, /^second run$/],
  [/^an archive that does not make the path/, /^second run$/, /--strip-components/],
  [/^the task runs as another user/, /^f (link )?owner$/],
  [/^the parameter is set at once/, /^\/etc\/sysctl\./],
  [/^the parameter is set at once/, /^kernel value$/, /"reload":false/],
  [/^the job has a file in|^the file in \/etc\/cron/, /^\/(etc\/cron\.d|var\/spool\/cron\/crontabs)\//],
  [/^an equal entry in/, /^\/etc\/fstab content$/],
  [/^the empty folder stays/, /^f (mode|owner)$/],
  [/^an entry with fewer than six fields/, /^(entries|mounted)$|^\/etc\/fstab content$/, /tmpfs defaults\n/],
  [/^an alternative that is installed/, /^\/var\/lib\/dpkg\/alternatives\/tool content$/, /--install/],
  [/^an alternative that is installed/, /^(tool|other é) (link owner|target)$/, /--install[^]*other é/],
  [/^the kernel module is also loaded at every boot/, /^\/etc\/modules-load\.d\//],
  [/^the boolean is set if its current/, /^(now|boot)\//, /echo (on|off) >now.*\necho (?!\1)/],
  [
    /^the source is looked for in its own file/,
    /^\/etc\/apt\/sources\.list\.d\//,
    /ours\.list[^]*8000(?![^]*filename)/,
  ],
  [/^the key gets a file in/, /^\/etc\/apt\/trusted\.gpg\.d\//],
  [/^the file has this source alone/, /^\/etc\/yum\.repos\.d\/ours\.repo /, /theirs/],
  [/^with a quote or backslash in the name/, /^second run$/],
  [/^all keys of the file are imported/, /^second run$/],
  [/^all keys of the file are imported/, /^packages$/, /--import[^]*both\.asc/],
  [/^new dependencies are marked as such/, /^automatic$/],
  [/^the key gets a file in/, /^keys$/, /"url":"[^"]*\.gpg|trusted\.gpg\n/],
  [/^the source's file and key are written/, /^\/etc\/apt\/sources\.list\.d\//],
  [
    /^the choice becomes a manual one/,
    /^\/etc\/alternatives\/tool target$|^second run$/,
    /false 60\n:\n.*false.*"priority":0/,
  ],
  [/^an installed version that fits/, /^packages$|^\/etc\/lib\.conf content$/, /lib1\.0\.deb/],
  [/^while ufw is inactive/, /^second run$|^\/etc\/ufw\/user6?\.rules content$/],
  [/^the folder under 'dest' keeps/, /^\/srv\/case (mode|owner)$/],
  [/^the line of the source loses its comment/, /\/ours\.list (content|last line end)$/, /# old/],
  [/^if the file has several blocks/, /^second run$/, /# END ANSIBLE[^]*"marker_begin"/],
  [/^after removing a block/, /^second run$/, /[^\n]' >(f|real)/],
  [/^an empty block creates no file/, /^f (owner|mode|content)$/, /^\[/],
  [/^a new account has no password|^the password is also set on an existing/, /^\/etc\/shadow content$/],
  [/^the missing target of a link/, /^nowhere /, /ln -s nowhere/],
  [/^an existing file gets the mode and owner too/, /^(f|real) (mode|owner)$/, />(f|real)/],
  [/^in a copied folder/, /^f(\/tree)?(\/sub)? (mode|owner)$/],
  [
    /^of a section whose header comes twice/,
    /^options$|^(f|real) (content|last line end)$/,
    /\[([\w .]+)\]\n[^[]*\[\1\][^]*"section":"\1"/,
  ],
  [/^an existing account keeps its comment/, /^\/etc\/passwd content$/, /:Old:/],
  [/^other privileges of an existing account/, /^privileges$/, /GRANT SELECT/],
]

export function isNamedByRemark(aspect: string, remarks: readonly string[], { setup, tasks }: Case): boolean {
  return REMARKS.some(
    ([remark, aspects, start = /^/]) =>
      aspects.test(aspect) &&
      start.test([...setup, JSON.stringify(tasks)].join('\n')) &&
      remarks.some(text => remark.test(text)),
  )
}
