"""Stands in for the module `command`, which `shell` calls too, so that no Python is packed and started for each task."""
import shlex

from ansible.plugins.action import ActionBase


class ActionModule(ActionBase):
    def run(self, tmp=None, task_vars=None):
        line = self._task.args['_raw_params']
        argv = ['sh', '-c', line] if self._task.args.get('_uses_shell') else shlex.split(line)
        result = self._low_level_execute_command(f'{self._compute_environment_string()} {shlex.join(argv)}')
        return {**result, 'stdout': result['stdout'].strip(), 'changed': True, 'failed': result['rc'] != 0}
