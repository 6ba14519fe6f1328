import type { Case } from './subject.ts'

const TEXT = /^(f|real) (content|last line end)$|^second run$/

/**
 * Remarks of the import, each with the aspects of a case's state that it says may differ, and for some the starting state
 * and arguments that it speaks of. A remark excuses nothing else.
 */
const REMARKS: readonly (readonly [remark: RegExp, aspect: RegExp, situation?: RegExp])[] = [
  [
    /^the content has a secret and no 'mode' is set/,
    /^(f|real|plain|empty|windows|binary|b c|a%20b|\w+\.j2) mode$/,
  ],
  [/Ansible applies it to the existing/, /^(f|real) mode$/],
  [/^if the path is a link/, /^real (mode|owner)$|^f link owner$/],
  [/^if the path is a link/, /^second run$/, /ln -s real/],
  [/^mode and owner are set even if/, /^f (mode|owner)$/],
  [/^editing the file adds a missing final newline/, /^(f|real) last line end$/],
  [/an end marker in such a last line/, TEXT, /END [\w ]+' >/],
  [/^if a block's marker line occurs more than once/, TEXT, /([#;] BEGIN )[^]*\1/],
  [
    /^an existing group with a new account's name/,
    /^\/etc\/passwd content$|^(home|other).* owner$/,
    /:x:20005:/,
  ],
  [/^lines in authorized_keys keep their form/, /authorized_keys as written$/],
  [/^an existing \.ssh folder keeps its mode/, /^home\/\.ssh mode$/, /mkdir -m 755/],
  [
    /appends the key to the last line/,
    /authorized_keys (content|last line end)$|^second run$/,
    /[^\n']' >home/,
  ],
  [/a line that ends in CRLF/, TEXT, /Port 22\r/],
  // Ansible joins the new line to a last line that has no line end.
  [/^editing the file adds a missing final newline/, TEXT, /[^\n]' >(f|real)[^]*"insertafter":"(?!EOF)/],
  [/^missing parents of the folder/, /^a(\/b)? (mode|owner)$/],
  [/^an existing file keeps its times/, /^second run$/],
  [/^the pattern cannot match the newline/, TEXT],
  [/^the pattern can match the empty string/, TEXT],
  [/^with 'backrefs'/, TEXT],
  [/^a missing home folder is not created/, /^(home|other)\b/, /\/etc\/passwd/],
  [/^a link stays a link/, /^(f|real) /, /ln -s real/],
  [/appends a new limit/, /^limits$|^second run$/, /[^\n]' >(f|real)/],
  [/^a file that is fetched again/, /^f owner$/, /chown/],
  [/^a checkout of another branch/, /^commit$|^f\/a content$/, /clone -qb old/],
  [/^a package first installed as a dependency/, /^automatic$/, /app2\.0\.deb/],
  [/^a file that replaces a link/, /^f owner$/, /ln -s real/],
  [/^unused packages are removed even if/, /^(packages|automatic)$|^\/etc\/(doc|lib)\.conf /, /dpkg -r app/],
  [/^a source file that becomes empty/, /^\/etc\/apt\/sources\.list\.d\/ours\.list /, /ours\.list/],
  [
    /even if it already lists the repository$/,
    /^\/etc\/apt\/sources\.list\.d\/ours\.list mode$/,
    /ours\.list/,
  ],
  [/^symlinks below the folder/, /^(target (mode|owner)|f\/link link owner)$/],
  [/^the option gets the same value/, /^(f|real) (content|last line end)$/],
  [/^the limit gets the same value/, /^(f|real) (content|last line end)$/],
  [/^without 'sha256'/, /^(f|real|a%20b) (content|last line end)$|^second run$/],
  [/^the folder under 'dest' gets/, /^\/srv\/case owner$/],
  [/^without 'creates', the archive/, /^second run$/],
  [/^if the archive does not create the path/, /^second run$/, /--strip-components/],
  [/instead of the task's user|^root writes the path/, /^f (link )?owner$/],
  [/^the parameter is set at once/, /^\/etc\/sysctl\./],
  [/^the parameter is set at once/, /^kernel value$/, /"reload":false/],
  [/^the job goes into|^the file in \/etc\/cron/, /^\/(etc\/cron\.d|var\/spool\/cron\/crontabs)\//],
  [/^a matching entry in/, /^\/etc\/fstab content$/],
  [/^the empty folder stays/, /^f (mode|owner)$/],
  [
    /^an fstab entry with fewer than six fields/,
    /^(entries|mounted)$|^\/etc\/fstab content$/,
    /tmpfs defaults\n/,
  ],
  [/^an alternative that is installed/, /^\/var\/lib\/dpkg\/alternatives\/tool content$/, /--install/],
  [/^an alternative that is installed/, /^(tool|other é) (link owner|target)$/, /--install[^]*other é/],
  [/^the kernel module is also loaded at every boot/, /^\/etc\/modules-load\.d\//],
  [/^the SELinux boolean is set if its current/, /^(now|boot)\//, /echo (on|off) >now.*\necho (?!\1)/],
  [
    /^runbook looks for the repository only in its own file/,
    /^\/etc\/apt\/sources\.list\.d\//,
    /ours\.list[^]*8000(?![^]*filename)/,
  ],
  [/^the key gets a file in/, /^\/etc\/apt\/trusted\.gpg\.d\//],
  [/^the file will contain only this repository/, /^\/etc\/yum\.repos\.d\/ours\.repo /, /theirs/],
  [/^with a quote or backslash in the name/, /^second run$/],
  [/^all keys of the file are imported/, /^second run$/],
  [/^all keys of the file are imported/, /^packages$/, /--import[^]*both\.asc/],
  [/^new dependencies are marked as automatically installed/, /^automatic$/],
  [/^the key gets a file in/, /^keys$/, /"url":"[^"]*\.gpg|trusted\.gpg\n/],
  [/^the repository's file and key can differ/, /^\/etc\/apt\/sources\.list\.d\//],
  [
    /^the alternative is set in manual mode/,
    /^\/etc\/alternatives\/tool target$|^second run$/,
    /false 60\n:\n.*false.*"priority":0/,
  ],
  [/^an installed version that matches/, /^packages$|^\/etc\/lib\.conf content$/, /lib1\.0\.deb/],
  [/^while ufw is inactive/, /^second run$|^\/etc\/ufw\/user6?\.rules content$/],
  [/^the folder under 'dest' keeps/, /^\/srv\/case (mode|owner)$/],
  [/^the repository's line loses its comment/, /\/ours\.list (content|last line end)$/, /# old/],
  [/^if a block's marker line occurs more than once/, /^second run$/, /# END ANSIBLE[^]*"marker_begin"/],
  [/^after removing a block/, /^second run$/, /[^\n]' >(f|real)/],
  [/^an empty block creates no file/, /^f (owner|mode|content)$/, /^\[/],
  [/^a new account gets no password|^the password is also set on an existing/, /^\/etc\/shadow content$/],
  [/^the missing target of a link/, /^nowhere /, /ln -s nowhere/],
  [/^mode and owner are also set on an existing file/, /^(f|real) (mode|owner)$/, />(f|real)/],
  [/^unlike Ansible, a folder copy/, /^f(\/tree)?(\/sub)? (mode|owner)$/],
  [
    /^if the same section occurs twice/,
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
