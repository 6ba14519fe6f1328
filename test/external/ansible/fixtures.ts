import { FOLDER } from './subject.ts'

const FACTS =
  'os_family distribution distribution_release distribution_major_version architecture pkg_mgr userspace_bits python.version.minor all_ipv4_addresses system kernel processor_vcpus memtotal_mb'

/** Files beside the playbook. */
export const PLAYBOOK_FILES: { readonly [path: string]: string } = {
  'files/plain': 'plain {{ text }}\n',
  'files/empty': '',
  'files/windows': '\uFEFFé\r\nlast',
  'files/tree/a': 'a\n',
  'files/tree/sub/b c': 'b',
  'files/run.sh': '#!/bin/sh\nprintf "[%s]" "$@" >>/srv/case/made\n',
  'files/input.sh': '#!/bin/bash\n{ cat; printf "<%s>" "${@:1}" é; } >>/srv/case/made',
  'templates/page.j2':
    '{{ ansible_managed | comment }}\n{% for port in [22, 80] %}\n  {% if port > 22 %}\nport {{ port }}\n  {% endif %}\n{% endfor %}\n',
  'templates/text.j2': 'text = "{{ text }}" {# note #}\n\t{% if text %} é{% endif %}\n{{ text }}',
  'templates/windows.j2': 'a\r\n{{ text }}\r\n\r\n',
  'templates/fixed.j2': 'no variables\n\n',
  'templates/facts.j2': FACTS.replaceAll(/(\S+) ?/g, '{{ ansible_$1 }}\n'),
  'vars/Debian.yml': 'by_system: "debian {{ 1 + 1 }}"\nports: [22, 80]\n',
  'vars/RedHat.yml': 'by_system: redhat\nother: "{{ by_system }}!"\n',
  'vars/Suse.yml': '---\r\nby_system: \'é "s"\'\r\nother: yes\r\nports: {a: 010}\r\n',
  'vars/Empty.yml': '---\n',
}

/** Shell lines for the files and modes that a table of texts cannot hold. */
export const FINISH_FILES = `cd files; chmod 750 windows; printf '\\377\\000' >binary; tar -czf tree.tgz tree`

export const URL = 'http://127.0.0.1:8000'
export const TREE = '/tmp/tree'
export const MADE = `${FOLDER}/made`

/** Archives and a repository in /tmp, which a web server offers on the sandbox's loopback. */
const MAKE_DOWNLOADS = `mkdir -p /tmp/www/app/bin; cd /tmp/www; echo a >app/a; echo b >app/bin/b; chmod 750 app/bin/b; echo '{"tag": "v1"}' >latest
echo c >'app/-é c'; echo a >'a b'; ln -s a app/link; tar -czf app.tgz --owner=daemon app; tar -cf flat.tar -C app .; rm app/link
python3 -m zipfile -c app.zip app; busybox httpd -p 127.0.0.1:8000
cd app; git() { GIT_AUTHOR_DATE='1700000000 +0000' GIT_COMMITTER_DATE='1700000000 +0000' command git -c user.name=a -c user.email=a "$@"; }
git init -qb main --template=; git add .; git commit -qm one; git tag v1.0; git branch old; git branch fix/a-1; echo c >a; git commit -qam two; git tag -am two 2.0.1`

/** Files that the cases only read. */
const MAKE_TREE = `mkdir -p ${TREE}/sub/deep ${TREE}/.hidden; cd ${TREE}; echo one >a.conf; printf 'x\\r\\ntwo' >sub/b.conf
touch -- .c.conf .hidden/d.conf e.txt sub/deep/A.CONF "-é 'q'.conf" 'b"[1].txt'; mkfifo pipe
ln -s a.conf l.conf; ln -s sub folder; ln -s nowhere broken; chmod 4750 e.txt; chown daemon:adm e.txt; chown 4321:4321 .c.conf`

/** A program that records its arguments and its input, and removes `old`. */
const RECORD = `#!/bin/sh\n{ printf '[%s]' "$@"; while IFS= read -r line; do printf '<%s>' "$line"; done; printf %s "$line"; } >>${MADE}\n[ ! -e ${FOLDER}/old ] || rm ${FOLDER}/old\n`

export const WITH_FIXTURES = {
  prepare: `${MAKE_DOWNLOADS}\n${MAKE_TREE}`,
  standIns: { '/usr/bin/record': RECORD },
}
