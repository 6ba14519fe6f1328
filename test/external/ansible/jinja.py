"""Evaluates cases with Ansible's own templating. Reads [{vars, kind, source}] and prints a text or null (it failed) for each."""
import json
import sys

from ansible.parsing.dataloader import DataLoader
from ansible.playbook.conditional import Conditional
from ansible.template import AnsibleEnvironment, Templar

loader = DataLoader()
strings = Templar(loader)
files = strings.copy_with_new_env(environment_class=AnsibleEnvironment)


def evaluate(case):
    variables, source = case['vars'], case['source']
    strings.available_variables = files.available_variables = variables
    if case['kind'] == 'template':
        # As the action plugin `template` does.
        return files.do_template(source, preserve_trailing_newlines=True, escape_backslashes=False) or ''
    if case['kind'] == 'string':
        return strings.template(source)
    condition = Conditional(loader)
    condition.when = [source]
    return str(condition.evaluate_conditional(strings, variables))


def attempt(case):
    try:
        return evaluate(case)
    except Exception:
        return None


json.dump([attempt(case) for case in json.load(sys.stdin)], sys.stdout)
