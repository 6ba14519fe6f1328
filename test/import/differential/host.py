"""The host on which cases run: this process, in namespaces of its own. Answers one JSON request in each line.

The machine's files are read-only here. Each case gets fresh overlays on the folders that it may change, so the upper
layers hold exactly what the case has changed. Ansible's modules are imported once, and run without a new interpreter.
"""
import ctypes
import gc
import grp
import hashlib
import importlib
import io
import json
import os
import pwd
import re
import stat
import subprocess
import sys
import tempfile
import traceback
from contextlib import redirect_stdout

from ansible import context
from ansible.executor.task_queue_manager import TaskQueueManager
from ansible.inventory.manager import InventoryManager
from ansible.module_utils import basic
from ansible.module_utils.common.collections import ImmutableDict
from ansible.parsing.dataloader import DataLoader
from ansible.playbook.play import Play
from ansible.plugins import loader
from ansible.plugins.action import ActionBase
from ansible.plugins.callback import CallbackBase
from ansible.vars.manager import VariableManager

CASE, LAYERS, PLAYBOOK = '/srv/case', '/tmp/layers', '/tmp/playbook'
MS_RDONLY, MS_REMOUNT, MS_BIND, MNT_DETACH = 1, 32, 4096, 2
libc = ctypes.CDLL(None, use_errno=True)
# For each folder with an overlay: a descriptor of the folder below it.
originals = {}


def mount(kind, path, flags=0, options=''):
    if libc.mount(kind.encode(), path.encode(), kind.encode(), flags, options.encode()):
        raise OSError(ctypes.get_errno(), f'mount {path}')


def run_shell(script):
    with tempfile.TemporaryFile('w+') as output:
        code = subprocess.call(['/bin/sh', '-ec', script], stdin=subprocess.DEVNULL, stdout=output, stderr=output)
        output.seek(0)
        if code:
            raise RuntimeError(f'exit {code}: {script}\n{output.read()}')
        return output.read()


def prepare(script, programs, hidden):
    if os.readlink('/proc/self/ns/mnt') == sys.argv[1]:
        raise RuntimeError("this is the machine's own mount namespace")
    for folder in ['/usr', '/etc'] if programs else []:
        mount('overlay', folder, MS_RDONLY, f'lowerdir={programs}{folder}:{folder}')
    mount('none', '/', MS_REMOUNT | MS_BIND | MS_RDONLY)
    for folder in hidden:
        mount('tmpfs', folder)
    os.mkdir(LAYERS)
    os.mkdir(PLAYBOOK)
    os.chdir(PLAYBOOK)
    importlib.invalidate_caches()
    run_shell(script)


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


def import_module(name):
    path = loader.module_loader.find_plugin(name, mod_type='.py')
    return importlib.import_module(path.split('dist-packages/')[1].removesuffix('.py').replace('/', '.'))


def call_module(name, args):
    basic._ANSIBLE_ARGS = json.dumps({'ANSIBLE_MODULE_ARGS': {'_ansible_tmpdir': '/tmp', **args}}).encode()
    output = io.StringIO()
    try:
        with redirect_stdout(output):
            import_module(name).main()
    except SystemExit:
        pass
    except Exception:
        return {'failed': True, 'msg': traceback.format_exc()}
    finally:
        os.chdir('/')
    return json.loads(output.getvalue().strip().splitlines()[-1])


execute_in_interpreter = ActionBase._execute_module


def execute_in_worker(self, module_name=None, module_args=None, task_vars=None, **options):
    """Ansible's worker is a process of its own already. Another user or environment needs the usual way."""
    if self._task.become or any(self._task.environment or []):
        return execute_in_interpreter(self, module_name, module_args, task_vars=task_vars, **options)
    name, args = module_name or self._task.action, self._task.args if module_args is None else module_args
    self._update_module_args(name, args, task_vars)
    result = call_module(name, args)
    return {**result, **{f'{key}_lines': result[key].splitlines() for key in ['stdout', 'stderr'] if key in result}}


ActionBase._execute_module = execute_in_worker


class Outcome(CallbackBase):
    result = {}

    def v2_runner_on_ok(self, result):
        if result.is_changed():
            self.result = {'changed': True}

    def v2_runner_on_failed(self, result, ignore_errors=False):
        if not ignore_errors:
            self.result = {'failed': True, 'msg': str(result._result)[:500]}


def run_play(play):
    files = DataLoader()
    files.set_basedir(PLAYBOOK)
    inventory = InventoryManager(files, 'h1,')
    variables, outcome = VariableManager(files, inventory), Outcome()
    variables.set_host_variable('h1', 'ansible_python_interpreter', sys.executable)
    queue = TaskQueueManager(inventory, variables, files, {}, outcome, run_additional_callbacks=False, forks=1)
    try:
        queue.run(Play.load({**play, 'gather_facts': False}, variable_manager=variables, loader=files))
    finally:
        queue.cleanup()
    return outcome.result


def run_twice(run, observe):
    first = run()
    if first.get('failed') or first.get('rc'):
        return {'failure': str(first.get('msg'))}
    state, second = snapshot(**observe), run()
    return {'state': {**state, 'second run': bool(second.get('changed') or second.get('failed'))}}


def ansible(play, start, observe):
    reset(**start)
    (name, args), *keywords = play['tasks'][0].items()
    is_plain = len(play['tasks']) == 1 and not keywords and '{{' not in json.dumps(args)
    if not is_plain or name != 'command' and loader.action_loader.has_plugin(name):
        return run_twice(lambda: run_play(play), observe)
    return run_twice(lambda: call_module_in_child(name, args), observe)


def call_module_in_child(name, args):
    import_module(name)
    reader, writer = os.pipe()
    if (pid := os.fork()) == 0:
        try:
            os.write(writer, json.dumps(call_module(name, args)).encode())
        finally:
            os._exit(0)
    os.close(writer)
    with open(reader) as answer:
        text = answer.read()
    os.waitpid(pid, 0)
    return json.loads(text)


context.CLIARGS = ImmutableDict(connection='local', become_method='sudo', verbosity=0)
for plugins, names in [(loader.connection_loader, 'local'), (loader.shell_loader, 'sh'), (loader.action_loader, 'normal command copy')]:
    for name in names.split():
        plugins.get(name, class_only=True)
for name in ['stat', 'copy', 'file', 'command']:
    import_module(f'ansible.legacy.{name}')
list(loader.filter_loader.all()), list(loader.test_loader.all())
gc.freeze()
requests, answers = os.fdopen(os.dup(0)), os.fdopen(os.dup(1), 'w')
os.dup2(os.open(os.devnull, os.O_RDWR), 0)
os.dup2(0, 1)
for line in requests:
    action, arguments = json.loads(line)
    print(json.dumps(globals()[action](**arguments)), file=answers, flush=True)
