import { embedScript } from '../embed/script.ts'

export const APT = embedScript('os/apt.sh')

/** By default, our `apt` wrapper keeps needrestart from restarting services. These environment variables lift that block. */
export const WITH_NEEDRESTART = { NEEDRESTART_SUSPEND: '' }

export const aptScript = `${APT}
apt "$@"`
