"""Runs tasks with Ansible's own executor, action plugins and modules, inside the process of host.py.

Only the transport is replaced: a module is compiled once and executed here, instead of being packed for a new interpreter.
"""
import importlib
import io
import json
import os
import shutil
import subprocess
import sys
import tempfile
import traceback
from contextlib import redirect_stdout
from functools import cache
from types import SimpleNamespace

from ansible import context
from ansible.executor.task_executor import TaskExecutor
from ansible.executor.task_queue_manager import TaskQueueManager
from ansible.inventory.manager import InventoryManager
from ansible.module_utils import basic
from ansible.module_utils.common.collections import ImmutableDict
from ansible.parsing.dataloader import DataLoader
from ansible.playbook.play import Play
from ansible.playbook.play_context import PlayContext
from ansible.plugins import loader
from ansible.plugins.action import ActionBase
from ansible.plugins.callback import CallbackBase
from ansible.vars.manager import VariableManager

SIMPLE_KEYWORDS = {'args', 'loop', 'register', 'when'}


@cache
def compile_module(name):
    path = loader.module_loader.find_plugin(name, mod_type='.py')
    module = importlib.import_module(path.split('dist-packages/')[1].removesuffix('.py').replace('/', '.'))
    with open(path, 'rb') as file:
        return compile(file.read(), path, 'exec'), module.__package__


def call_module(name, args):
    basic._ANSIBLE_ARGS = json.dumps({'ANSIBLE_MODULE_ARGS': {'_ansible_tmpdir': '/tmp', **args}}).encode()
    basic._ANSIBLE_PROFILE = 'legacy'
    output, environment = io.StringIO(), dict(os.environ)
    try:
        with redirect_stdout(output):
            code, package = compile_module(name)
            exec(code, {'__name__': '__main__', '__package__': package})
    except SystemExit:
        pass
    except Exception as error:
        return {'failed': True, 'msg': getattr(error, 'results', None) or traceback.format_exc()}
    finally:
        os.chdir('/')
        os.umask(0o022)
        if os.environ != environment:
            os.environ.clear()
            os.environ.update(environment)
    return json.loads(output.getvalue().strip().splitlines()[-1])


def execute_module(self, module_name=None, module_args=None, task_vars=None, **options):
    name, args = module_name or self._task.action, self._task.args if module_args is None else module_args
    self._update_module_args(name, args, task_vars)
    result = call_module(name, args)
    return {**result, **{f'{key}_lines': result[key].splitlines() for key in ['stdout', 'stderr'] if key in result}}


def make_temporary_folder(self, remote_user=None):
    self._connection._shell.tmpdir = tempfile.mkdtemp() + '/'
    return self._connection._shell.tmpdir


def remove_temporary_folder(self, path, force=False):
    shutil.rmtree(path or self._connection._shell.tmpdir or '', ignore_errors=True)
    self._connection._shell.tmpdir = None


def make_executable(self, paths, remote_user=None, execute=True):
    for path in paths if execute else []:
        os.chmod(path, os.stat(path).st_mode | 0o100)
    return paths


def replace_transport(name, shortcut):
    """A task with another user or environment keeps Ansible's own transport."""
    usual = getattr(ActionBase, name)

    def choose(self, *args, **options):
        is_special = self._task.become or any(self._task.environment or [])
        return (usual if is_special else shortcut)(self, *args, **options)
    setattr(ActionBase, name, choose)


class Popen(subprocess.Popen):
    """Ansible's `preexec_fn` only restores SIGPIPE, as Popen does anyway, and forces a slow fork of this large process."""

    def __init__(self, *args, preexec_fn=None, **options):
        only_restores = getattr(preexec_fn, '__name__', '') == '_restore_signal_handlers'
        super().__init__(*args, preexec_fn=None if only_restores else preexec_fn, **options)


class Outcome(CallbackBase):
    result = {}

    def v2_runner_on_ok(self, result):
        if result.is_changed():
            self.result = {'changed': True}

    def v2_runner_on_failed(self, result, ignore_errors=False):
        if not ignore_errors:
            self.result = {'failed': True, 'msg': str(result._result)[:500]}


def load_play(play):
    variables = VariableManager(files, inventory)
    variables.set_host_variable('h1', 'ansible_python_interpreter', sys.executable)
    return Play.load(json.loads(json.dumps({**play, 'gather_facts': False})), variables, files), variables


def run_with_strategy(play):
    (loaded, variables), outcome = load_play(play), Outcome()
    queue = TaskQueueManager(inventory, variables, files, {}, outcome, run_additional_callbacks=False, forks=1)
    try:
        queue.run(loaded)
    finally:
        queue.cleanup()
    return outcome.result


def run_in_order(play):
    """Runs tasks one after another, and stores their facts and results as Ansible's strategy does."""
    (loaded, variables), host, changed = load_play(play), inventory.get_host('h1'), False
    queue = SimpleNamespace(send_callback=lambda *args, **options: None)
    for task in [task for block in loaded.tasks for task in block.block]:
        known = variables.get_vars(play=loaded, host=host, task=task)
        result = TaskExecutor(host, task, known, PlayContext(loaded), None, files, loader, queue).run()
        if result.get('failed'):
            return {'failed': True, 'msg': str(result)[:500]}
        changed = changed or result.get('changed')
        for facts in [one.get('ansible_facts', {}) for one in (result.get('results', []) if task.loop else [result])]:
            if task.action == 'include_vars':
                for name, value in facts.items():
                    variables.set_host_variable('h1', name, value)
            else:
                (variables.set_nonpersistent_facts if task.action == 'set_fact' else variables.set_host_facts)('h1', facts)
        if task.register:
            variables.set_nonpersistent_facts('h1', {task.register: result})
    return {'changed': changed}


def run_in_child(run):
    reader, writer = os.pipe()
    if (pid := os.fork()) == 0:
        try:
            os.write(writer, json.dumps(run()).encode())
        finally:
            os._exit(0)
    os.close(writer)
    with open(reader) as answer:
        text = answer.read()
    os.waitpid(pid, 0)
    return json.loads(text)


def run_play(play, forks):
    """`forks` is for modules that keep state in their libraries, such as apt's cache."""
    if 'handlers' in play or any({*list(task)[1:]} - SIMPLE_KEYWORDS for task in play['tasks']):
        return run_with_strategy(play)
    (name, args), *keywords = play['tasks'][0].items()
    is_plain = len(play['tasks']) == 1 and not keywords and isinstance(args, dict) and '{{' not in json.dumps(args)
    # The action plugin of `command` only passes the arguments on.
    needs_executor = not is_plain or ('cmd' in args or name != 'command') and loader.action_loader.has_plugin(name)
    run = (lambda: run_in_order(play)) if needs_executor else (lambda: call_module(name, args))
    if not forks:
        return run()
    compile_module(name)
    return run_in_child(run)


replace_transport('_execute_module', execute_module)
replace_transport('_make_tmp_path', make_temporary_folder)
replace_transport('_remove_tmp_path', remove_temporary_folder)
replace_transport('_fixup_perms2', make_executable)
subprocess.Popen = Popen
context.CLIARGS = ImmutableDict(connection='local', become_method='sudo', verbosity=0)
files = DataLoader()
files.set_basedir('/tmp/playbook')
inventory = InventoryManager(files, 'h1,')
