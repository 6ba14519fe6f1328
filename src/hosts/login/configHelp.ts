export function helpForSshConfigError(stderr: string): string | undefined {
  const [, option] = /Bad configuration option: (\S+)/i.exec(stderr) ?? []
  if (option !== undefined)
    return `This machine's ssh does not know ${option}, which is probably meant for another system's ssh (such as UseKeychain on macOS). Put "IgnoreUnknown ${option}" into the first line of the file.`
  if (/Bad owner or permissions/i.test(stderr))
    return 'ssh only accepts files owned by the user who runs it. In a container, copy the mounted folder (cp -r) to where ~/.ssh should be, or run the container as its owner.'
  if (/no user exists|you don't exist/i.test(stderr))
    return 'ssh runs only for a user id with an account (/etc/passwd). Run as such a user, or remove "transport: openssh" from the playbook.'
  return undefined
}
