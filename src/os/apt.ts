import { embedScript } from '../embed/script.ts'

export const APT = embedScript('os/apt.sh')

/** The environment in which `apt` lets needrestart do what the host's settings say. */
export const WITH_NEEDRESTART = { NEEDRESTART_SUSPEND: '' }

export const aptScript = `${APT}
apt "$@"`
