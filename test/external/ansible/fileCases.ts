import type { Draw } from './draw.ts'
import { drawAttributes, drawFile } from './editCases.ts'
import { URL, WITH_FIXTURES } from './fixtures.ts'
import {
  type Arguments,
  AWKWARD_TEXTS,
  callModule,
  type Case,
  FILE,
  FOLDER,
  type Subjects,
  writeFile,
} from './subject.ts'

const SHA256_OF_A = '87428fc522803d31065e7bce3cf03fe475096631e5e07bbd7a0fde60c4cf25c7'

function drawWrite(draw: Draw, module: string, source: Arguments): Case {
  const dest = 'content' in source ? FILE : draw.pick(FILE, FILE, FILE, FILE, `${FOLDER}/`, `${FOLDER}//./f`)
  const options = {
    ...draw.someKeys(8, { force: [false], validate: ['test -f %s'], backup: [true] }),
    ...('src' in source && draw.someKeys(5, { mode: ['preserve'] })),
  }
  const before = drawFile(draw, ['a', 'plain {{ text }}', 'no variables'])
  return callModule(module, { dest, ...source, ...drawAttributes(draw, 40), ...options }, ...before)
}

function drawPathTask(draw: Draw): Case {
  const state = draw.pick('directory', 'directory', 'link', 'absent', 'touch', 'file')
  const folder = [
    'mkdir -m 2700 f',
    writeFile('f/inner', 'x'),
    draw.pick(':', 'chmod 766 f/inner', 'ln -s ../target f/link', "mkdir 'f/-é d'"),
  ]
  const path = state === 'directory' ? draw.pick(FILE, FILE, `${FILE}/`, `${FOLDER}/a/b/f`) : FILE
  const args = {
    [draw.pick('path', 'path', 'dest', 'name')]: path,
    ...((state !== 'file' || draw.chance(50)) && { state }),
    ...(state === 'link' && {
      src: draw.pick('target', `${FOLDER}/target`, './target', '../case/target', "-no 'where'"),
      ...draw.someKeys(50, { force: [true] }),
      ...draw.someKeys(10, { follow: [false] }),
    }),
    ...(state === 'directory' && draw.someKeys(25, { recurse: [true, 'no'] })),
    ...(state === 'touch' &&
      draw.someKeys(40, { modification_time: ['preserve'], access_time: ['preserve'] })),
    ...drawAttributes(draw, state === 'link' ? 10 : 45),
  }
  const file = drawFile(draw, ['a', 'b'])
  const before = draw.pick(file, file, [], folder, ['mkdir real; ln -s real f'], ['ln -s nowhere f'])
  return callModule('file', args, writeFile('target', 'x'), ...before)
}

const onFile = { renamesFile: true, ignored: /~$/ } as const

/** The modules that make whole files and folders. */
export const FILE_CASES: Subjects = {
  file: { ...onFile, draw: drawPathTask },
  copy: {
    ...onFile,
    draw: draw =>
      draw.chance(4)
        ? callModule('copy', { src: draw.pick('tree', 'tree/'), dest: FILE, ...drawAttributes(draw, 30) })
        : drawWrite(
            draw,
            'copy',
            draw.pick<Arguments[]>(
              { src: draw.pick('plain', 'plain', 'empty', 'windows', 'binary', 'tree/sub/b c') },
              { content: draw.pick('a', 'a\n', '', '{{ 1 + 1 }}\n', 'a\r\n\n', 5, ...AWKWARD_TEXTS) },
              { src: draw.pick('/etc/debian_version', '/tmp/playbook/files/windows'), remote_src: true },
            ),
          ),
  },
  template: {
    ...onFile,
    draw: draw => ({
      ...drawWrite(draw, 'template', {
        src: draw.pick('page.j2', 'text.j2', 'windows.j2', 'fixed.j2'),
        ...draw.someKeys(30, { lstrip_blocks: [true], trim_blocks: [false] }),
      }),
      vars: { text: draw.pick('', 'a\n', 0, ...AWKWARD_TEXTS) },
    }),
  },
  get_url: {
    ...onFile,
    machine: WITH_FIXTURES,
    draw: draw =>
      callModule(
        'get_url',
        {
          url: `${URL}/${draw.pick('app/bin/../../a%20b', 'a%20b?v=1&w')}`,
          dest: draw.pick(FILE, FILE, `${FOLDER}/`),
          ...draw.someKeys(50, { checksum: [`sha256:${SHA256_OF_A}`] }),
          ...draw.fewKeys(2, {
            force: [true],
            backup: [true],
            mode: ['0600', 'u+x'],
            owner: ['daemon'],
            group: ['adm'],
          }),
        },
        ...draw.pick(
          [],
          ['echo a >f'],
          ['echo old >f; chmod 640 f; chown daemon:adm f'],
          ['echo old >real; ln -s real f'],
        ),
      ),
  },
  unarchive: {
    machine: WITH_FIXTURES,
    draw(draw) {
      const src = draw.pick(
        '/tmp/www/app.tgz',
        '/tmp/www/app.zip',
        '/tmp/www/flat.tar',
        `${URL}/app.tgz`,
        'tree.tgz',
      )
      const options = draw.fewKeys(2, {
        creates: [`${FOLDER}/${src.endsWith('tar') ? 'bin' : 'app'}`],
        ...(src.endsWith('app.tgz') && { extra_opts: [['--strip-components=1'], '--exclude=bin'] }),
        mode: ['0750', 'go-r'],
        owner: ['daemon'],
        group: ['adm'],
      })
      return callModule(
        'unarchive',
        { src, dest: FOLDER, ...(src !== 'tree.tgz' && { remote_src: true }), ...options },
        ...draw.pick([], ['mkdir app; echo old >app/a']),
      )
    },
  },
  git: {
    machine: WITH_FIXTURES,
    renamesFile: true,
    ignored: /\/\.git$/,
    inspect: { commit: 'git -C "$file" rev-parse HEAD' },
    draw: draw =>
      callModule(
        'git',
        {
          repo: 'file:///tmp/www/app',
          dest: FILE,
          ...draw.someKeys(80, { version: ['main', 'old', 'fix/a-1', 'v1.0', '2.0.1'] }),
          ...draw.fewKeys(1, { force: [true], depth: [1], single_branch: [true], recursive: [false] }),
        },
        ...draw.pick(
          [],
          ['git clone -q --template= file:///tmp/www/app f'],
          ['git clone -qb old --template= file:///tmp/www/app f'],
          ['git clone -q --template= file:///tmp/www/app f; echo changed >f/bin/b'],
        ),
      ),
  },
}
