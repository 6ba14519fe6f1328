import type { KindDoc } from '../../plan/kind.ts'

const FAULT_WARNING =
  'Causes a failure on purpose. First, a timer is started on the host that undoes the fault after `undoAfter`; the timer needs neither runbook nor a network. To undo it at once, use `runbook drill stop FILE`, or on the host `sh /var/lib/runbook/faults/ID/undo.sh`.'

const buildFaultDoc = (kind: KindDoc['kind'], title: string, when: string, does: string): KindDoc => ({
  kind,
  title,
  when,
  does,
  care: FAULT_WARNING,
})

export const drillKindDocs: readonly KindDoc[] = [
  buildFaultDoc(
    'drill.stopContainers',
    'Stop containers',
    'A fault has `do: stop-containers`, and a prefix of container names in `match`.',
    'Stops the running containers whose names have that prefix, and remembers them. Undone by starting those that still exist.',
  ),
  buildFaultDoc(
    'drill.stopEngine',
    'Stop Docker Engine',
    'A fault has `do: stop-engine`.',
    'Stops docker.socket and docker through systemd. Undone by starting docker.',
  ),
  buildFaultDoc(
    'drill.stopBalancer',
    'Stop a load balancer',
    'A fault has `do: stop-balancer`.',
    'Stops haproxy, nginx and keepalived, whichever are running. Undone by starting the same ones.',
  ),
  buildFaultDoc(
    'drill.stopService',
    'Stop a service',
    'A fault has `do: stop-service`, and the name of its unit in `unit`. The default is the unit of the open-source registry.',
    'Stops the systemd unit. Undone by starting it.',
  ),
  buildFaultDoc(
    'drill.partition',
    'Cut hosts off from others',
    'A fault has `do: partition`, and the other side in `from`.',
    "Drops all packets to and from the other side's addresses, in an iptables chain of its own. SSH stays open. Undone by removing the chain.",
  ),
  buildFaultDoc(
    'drill.fillDisk',
    'Fill a disk',
    'A fault has `do: fill-disk`, a folder in `path` and the space to leave free in `leaveMb`.',
    'Creates one file of the size needed. Undone by deleting it. The file survives a reboot of the host; the timer does not.',
  ),
  buildFaultDoc(
    'drill.cutStorage',
    'Cut a host off from the image storage',
    'A fault has `do: cut-storage`.',
    'Drops all packets between the host and the server that stores the images (the server of the NFS export or mounted path, or the object store). Undone by removing the iptables chain.',
  ),
  buildFaultDoc(
    'drill.slowStorage',
    'Slow down the image storage',
    'A fault has `do: slow-storage`, and a delay in `byMs`.',
    'Delays packets to the storage server with tc and netem. Refused if the interface already has a custom queueing discipline. Undone by removing the delay.',
  ),
  buildFaultDoc(
    'drill.breakHealthCheck',
    "Make a load balancer's health checks fail",
    'A fault has `do: break-health-check`, on load balancer hosts.',
    'Refuses connections from the load balancer to the ports it checks, so that it considers every server dead. Undone by removing the iptables chain.',
  ),
  buildFaultDoc(
    'drill.expireCertificate',
    'Make a UCP controller serve an expired certificate',
    'A fault has `do: expire-certificate`, on managers with certificates of their own.',
    "Replaces the UCP controller's certificate with one that expired in 2020, and restarts the controller. Undone by putting the old one back. Refused if there is no external certificate.",
  ),
  buildFaultDoc(
    'drill.skewClock',
    'Set a clock forward',
    'A fault has `do: skew-clock`, and the offset in `by`.',
    'Stops time synchronisation and sets the clock forward. Undone by computing the correct time from the uptime of the host, which is accurate to the second.',
  ),
  buildFaultDoc(
    'drill.loseData',
    "Simulate the loss of a Docker Engine's data",
    'A fault has `do: lose-data`. Use it to test a restore from a backup.',
    "Stops the engine, moves its containers, volumes and swarm membership aside (within the engine's own folder, as `runbook-fault-ID`), and starts it with nothing but its images. Undone by moving them back, unless new containers or a new swarm membership have taken their place: then the old data stays there until somebody deletes it.",
  ),
  buildFaultDoc(
    'drill.loseImages',
    'Simulate the loss of the images of the open-source registry',
    'A fault has `do: lose-images`, on one member. Use it to test a restore from a backup, after `stop-service` on all members.',
    'Moves the images aside in the storage that all members share, into `.runbook-fault-ID`. Undone by moving them back, together with what was pushed meanwhile, unless a restore has begun: then the old images stay there until somebody deletes them.',
  ),
  buildFaultDoc(
    'drill.loseService',
    'Simulate the loss of the data of a declared service',
    'A fault has `do: lose-service`. Use it on all members to test a restore from a backup.',
    "Stops the member's units, and moves the contents of its data folder into `FOLDER.runbook-fault-ID`. Undone by moving it back and starting the units, unless the folder has new data: then the old data stays there until somebody deletes it.",
  ),
  buildFaultDoc(
    'drill.command',
    'Break something with your own command',
    'A fault has `do: command`, with shell commands in `run` and `undo`.',
    'Checks the syntax of both commands, stores `undo` on the host, and runs `run` for up to five minutes. Both run in `/`, and stop at their first error. If `run` fails, `undo` runs at once. A reboot cancels the timer; `runbook drill stop FILE` still undoes the fault.',
  ),
  {
    kind: 'drill.undo',
    title: 'Undo a fault',
    when: 'A drill ends, is ended early, or `runbook drill stop FILE` is called.',
    does: 'Undoes a fault that a drill injected, by running the undo script stored on the host. Also cancels the timer that would have undone the fault automatically. Does nothing if the fault is already undone.',
    care: 'Only undoes the fault. Use a recovery to repair damage that the fault has caused.',
  },
]
