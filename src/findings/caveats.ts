import type { HostFindingDocs } from './doc.ts'

/** Docs about steps that would fail on a host, stay without effect, or do more than they say. */
export const caveatDocs = {
  RB1270: {
    means: 'realHostsOnly',
    severity: 'warning',
    acceptable: true,
    title: 'The file or unit that a step changes does not exist',
    why: 'The host does not have it, and no earlier step of the plan is likely to make it. The run would stop at this step.',
    fix: 'Correct the name, or make it in an earlier step. `line` and `block` make a missing file with `create: true`. A `when` leaves out the hosts that do not have it.',
  },
  RB1400: {
    severity: 'warning',
    acceptable: true,
    title: "A `firewall` step opens its ports in another zone than that of the host's address",
    why: "Without `zone`, firewalld gets the rule in the zone of the default route's interface, which often faces the internet. The host's address is in another zone. So the ports stay closed to the other hosts, and may open to everybody else.",
    fix: 'Write `zone` in the step. To close what an earlier run has opened, add a step with the same ports, that zone and `state: absent`.',
  },
  RB1271: {
    severity: 'warning',
    acceptable: true,
    title: 'A step without `mode` changes the mode of an existing file or folder',
    why: 'Without `mode`, a file gets 0644, or 0600 if its text has a secret, and a folder gets 0755. Here that lets more users in than before, or keeps a program from running.',
    fix: 'Write `mode` in the step.',
  },
  RB1272: {
    severity: 'warning',
    acceptable: true,
    title: 'A file that a step replaces is mounted into a container',
    why: 'A step writes a new file and renames it, so that no program reads half a file. A bind mount of a single file stays with the old one until the container is restarted.',
    fix: 'Restart the container in a step with `onChange`, or mount the folder instead of the file.',
  },
  RB1273: {
    severity: 'warning',
    acceptable: true,
    title: 'No cron runs on the host of a `cron` step',
    why: 'The step writes the job to /etc/cron.d, but nothing reads it there. Many cloud images come without cron.',
    fix: 'Install the package cron (Debian, Ubuntu) or cronie (Red Hat, SUSE), and start its service: cron or crond.',
  },
  RB1274: {
    severity: 'warning',
    acceptable: true,
    title: 'The SSH server refuses a user who gets a key',
    why: 'With `UsePAM no`, sshd refuses a locked account even if the key is right, and a new account without a password is locked. `AllowUsers` and `AllowGroups` refuse everybody whom they do not name.',
    fix: "Change the settings of sshd, add the user to an allowed group, or unlock the account with `usermod -p '*' NAME`.",
  },
  RB1275: {
    means: 'realHostsOnly',
    severity: 'warning',
    acceptable: true,
    title: 'An upgrade leaves out packages',
    why: '`upgrade` leaves out Docker Engine and containerd, whose upgrade restarts containers. It also cannot install a security fix for a package that is held, pinned or excluded, or whose upgrade would remove another. zypper upgrades itself before it shows other fixes, and Amazon Linux 2023 shows none while it is locked to one release. A source that cannot be read is skipped if the package manager allows that. This is a note if none of the packages is known to have a security fix.',
    fix: 'Upgrade the engine with `docker.version`, or name its packages in a step with `state: latest`. Release a held package. After zypper has upgraded itself, apply again.',
  },
  RB1276: {
    severity: 'note',
    title: 'needrestart restarts services after an upgrade',
    why: 'On this host, needrestart restarts every service that uses an upgraded library. The plan therefore counts the upgrade as an interruption, and takes members of a product down one at a time. All other installations suspend needrestart.',
    fix: "Nothing, or set `$nrconf{restart} = 'l';` in /etc/needrestart/conf.d and restart the services in steps of your own.",
  },
  RB1277: {
    severity: 'warning',
    acceptable: true,
    title: 'A firewall does not govern the ports that Docker publishes',
    why: 'Docker forwards a published port to its container before the rules for incoming connections are asked. Such a port stays reachable from everywhere, whatever a `firewall` step says.',
    fix: 'Publish the port on one address only, as in `127.0.0.1:5432:5432`, or filter it in the chain DOCKER-USER.',
  },
  RB1278: {
    severity: 'error',
    blocks: ['apply'],
    acceptable: true,
    title: 'Docker Engine has no unit docker.service',
    why: "runbook starts, stops and enables the engine by the systemd unit docker.service. Ubuntu's snap and a rootless engine have other units, and keep their settings and data elsewhere. This is a warning if a step that comes before the engine may still bring the unit.",
    fix: 'Remove that engine, and install Docker from a package, for example with `docker.install`. Its containers and volumes do not come along.',
  },
  RB1279: {
    severity: 'warning',
    acceptable: true,
    title: 'A stored answer names no playbook',
    why: 'Versions up to 0.5.0 stored the `yes` to a `pause` under the name of the step alone. That answer still counts, for every playbook that has the same step and question on this host.',
    fix: 'Delete the file that the warning names, and each playbook asks once more. Or rename it as the warning says, to keep it for one playbook.',
  },
} satisfies HostFindingDocs
