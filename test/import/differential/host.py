"""Runs on a throw-away host. `modules` runs Ansible's module code on cases, `snapshot` prints what cases have left."""
import grp
import importlib
import json
import os
import pwd
import stat
import subprocess
import sys
import tempfile


def run_module(name, args):
    """Forks for each call, so that Python and the module are loaded once. Returns 'failed', 'changed' or 'ok'."""
    from ansible.module_utils import basic
    module = importlib.import_module(name)
    with tempfile.TemporaryFile('w+') as output:
        pid = os.fork()
        if pid == 0:
            try:
                os.dup2(output.fileno(), 1)
                basic._ANSIBLE_ARGS = json.dumps({'ANSIBLE_MODULE_ARGS': {**args, '_ansible_tmpdir': '/tmp'}}).encode()
                module.main()
            finally:
                sys.stdout.flush()
                os._exit(0)
        os.waitpid(pid, 0)
        output.seek(0)
        result = json.loads(output.read() or '{"failed": true}')
    return 'failed' if result.get('failed') or result.get('rc') else 'changed' if result.get('changed') else 'ok'


def name_of(look_up, number):
    try:
        return look_up(number)[0]
    except KeyError:
        return 'nobody known'


def describe_id(number):
    """Cases name ids from 20000 on. Others are chosen by the host, and only their range counts."""
    return number if number >= 20000 else 'system' if number < 1000 else 'ordinary'


def snapshot(case):
    state = {}
    top = f'/srv/cases/{case}'
    for folder, folders, files in os.walk(top):
        for name in folders + files:
            path = os.path.join(folder, name)
            info, key = os.lstat(path), path[len(top) + 1:]
            if stat.S_ISLNK(info.st_mode):
                state[f'{key} target'] = os.readlink(path)
                continue
            state[f'{key} mode'] = oct(info.st_mode)
            state[f'{key} owner'] = f'{name_of(pwd.getpwuid, info.st_uid)}:{name_of(grp.getgrgid, info.st_gid)}'
            if stat.S_ISREG(info.st_mode):
                text = open(path, 'rb').read().decode('latin1')
                if name == 'authorized_keys':
                    state[f'{key} as written'] = text
                    text = ''.join(sorted(text.replace(' \n', '\n').splitlines(True)))
                state[f'{key} content'] = text.removesuffix('\n')
                state[f'{key} last line end'] = text.endswith('\n')
    name = f'c{case}'
    for user in [user for user in users if user.pw_name == name]:
        state['account'] = [describe_id(user.pw_uid), name_of(grp.getgrgid, user.pw_gid), user.pw_gecos, user.pw_dir, user.pw_shell]
        state['account groups'] = sorted(group.gr_name for group in groups if name in group.gr_mem)
    for group in [group for group in groups if group.gr_name == name]:
        state['group'] = describe_id(group.gr_gid)
    if os.path.exists(f'/etc/systemd/system/{name}.service'):
        state['unit'] = subprocess.check_output(['systemctl', 'show', '-p', 'ActiveState,UnitFileState', name], text=True)
    return state


request = json.load(sys.stdin)
if sys.argv[1] == 'modules':
    answer = [run_module(call['module'], call['args']) for call in request]
else:
    users, groups = pwd.getpwall(), grp.getgrall()
    answer = [snapshot(case) for case in request]
json.dump(answer, sys.stdout)
