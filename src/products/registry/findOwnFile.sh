# Sets `$own` to the file whose first line names the registry's playbook. A registry keeps running after its unit was deleted.
own=@registryPaths.unit@
[ -e "$own" ] || [ ! -e @registryPaths.running@ ] || own=@registryPaths.config@
