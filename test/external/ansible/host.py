"""The host on which cases run: this process, in namespaces of its own. Answers one JSON request in each line.

The machine's files are read-only here. Each case gets fresh overlays on the folders that it may change, so the upper
layers hold exactly what the case has changed.
"""
import ctypes
import gc
import grp
import hashlib
import importlib
import json
import os
import pwd
import re
import stat
import subprocess
import sys
import tempfile

CASE, LAYERS, PLAYBOOK, OWN_FILES = '/srv/case', '/tmp/layers', '/tmp/playbook', '/dev/shm/own'
MS_RDONLY, MS_REMOUNT, MS_BIND, MNT_DETACH = 1, 32, 4096, 2
libc = ctypes.CDLL(None, use_errno=True)
# For each folder with an overlay: a descriptor of the folder below it.
originals = {}


def mount(kind, path, flags=0, options=''):
    if libc.mount(kind.encode(), path.encode(), kind.encode(), flags, options.encode()):
        raise OSError(ctypes.get_errno(), f'mount {path}')


def run_shell(script):
    with tempfile.TemporaryFile('w+', errors='backslashreplace', newline='') as output:
        code = subprocess.call(['/bin/sh', '-ec', script], stdin=subprocess.DEVNULL, stdout=output, stderr=output)
        output.seek(0)
        if code:
            raise RuntimeError(f'exit {code}: {script}\n{output.read()}')
        return output.read()


def prepare(script, python, layers, files, hidden):
    if os.readlink('/proc/self/ns/mnt') == sys.argv[1]:
        raise RuntimeError("this is the machine's own mount namespace")
    for path, text in files.items():
        os.makedirs(os.path.dirname(OWN_FILES + path), exist_ok=True)
        with open(os.open(OWN_FILES + path, os.O_WRONLY | os.O_CREAT, 0o755), 'w') as file:
            file.write(text)
    for folder in ['/usr', '/etc']:
        lower = [layer + folder for layer in [OWN_FILES, *layers, ''] if os.path.isdir(layer + folder)]
        if len(lower) > 1:
            mount('overlay', folder, MS_RDONLY, f"lowerdir={':'.join(lower)}")
    mount('none', '/', MS_REMOUNT | MS_BIND | MS_RDONLY)
    for folder in hidden:
        mount('tmpfs', folder)
    os.mkdir(LAYERS)
    os.mkdir(PLAYBOOK)
    os.chdir(PLAYBOOK)
    importlib.invalidate_caches()
    run_shell(script)
    sys.path.append(OWN_FILES)
    importlib.import_module('ansible_side')
    exec(python, {})
    gc.freeze()


def reset(folders, setup):
    os.chdir('/')
    if originals:
        for folder in [*originals, LAYERS]:
            libc.umount2(folder.encode(), MNT_DETACH)
    while originals:
        os.close(originals.popitem()[1])
    mount('tmpfs', LAYERS)
    for folder in folders:
        originals[folder] = os.open(folder, os.O_RDONLY)
        for layer in ['upper', 'work']:
            os.makedirs(f'{LAYERS}/{layer}{folder}')
        mount('overlay', folder, 0, f'lowerdir={folder},upperdir={LAYERS}/upper{folder},workdir={LAYERS}/work{folder}')
    # Steps keep their undo notes here. A job would create it, but most cases run without jobs.
    os.makedirs('/var/lib/runbook', exist_ok=True)
    os.mkdir(CASE)
    os.chdir(CASE)
    if setup:
        run_shell('\n'.join(setup))
    os.chdir('/')


def name_id(look_up, number):
    try:
        return look_up(number)[0]
    except KeyError:
        return str(number)


def describe(path):
    if not os.path.lexists(path):
        return {'kind': 'missing'}
    info = os.lstat(path)
    state = {'owner': f'{name_id(pwd.getpwuid, info.st_uid)}:{name_id(grp.getgrgid, info.st_gid)}'}
    if stat.S_ISLNK(info.st_mode):
        return {'link owner': state['owner'], 'target': os.readlink(path)}
    state['mode'] = oct(info.st_mode)
    if stat.S_ISREG(info.st_mode):
        with open(path, 'rb') as file:
            data = file.read()
        text = data.decode('latin1') if len(data) < 8000 else hashlib.md5(data).hexdigest()
        if path.endswith('/authorized_keys'):
            state['as written'] = text
            text = ''.join(sorted(text.replace(' \n', '\n').splitlines(True)))
        state.update({'content': text.removesuffix('\n'), 'last line end': text.endswith('\n')})
    return state


def snapshot(ignored, inspect):
    state = {}
    for top, original in originals.items():
        for folder, folders, files in os.walk(f'{LAYERS}/upper{top}'):
            folder = folder.removeprefix(f'{LAYERS}/upper')
            folders[:] = [name for name in folders if not re.search(ignored, f'{folder}/{name}')]
            for path in [f'{folder}/{name}' for name in folders + files]:
                now = {} if re.search(ignored, path) else describe(path)
                if now != describe(f'/proc/self/fd/{original}{path.removeprefix(top)}'):
                    state.update({f"{path.removeprefix(CASE + '/')} {key}": value for key, value in now.items()})
    return {**state, **{aspect: run_shell(script) for aspect, script in inspect.items()}}


def ansible(play, start, observe, forks, runs_twice):
    from ansible_side import run_play
    reset(**start)
    first = run_play(play, forks)
    if first.get('failed') or first.get('rc'):
        return {'failure': str(first.get('msg'))}
    state = snapshot(**observe)
    second = run_play(play, forks) if runs_twice and first.get('changed') else {}
    return {'state': {**state, 'second run': bool(second.get('changed') or second.get('failed'))}}


requests, answers = os.fdopen(os.dup(0)), os.fdopen(os.dup(1), 'w')
os.dup2(os.open(os.devnull, os.O_RDWR), 0)
os.dup2(0, 1)
for line in requests:
    action, arguments = json.loads(line)
    print(json.dumps(globals()[action](**arguments)), file=answers, flush=True)
