runbook: 1
name: broken
hosts:
  w1: { address: 198.51.100.11 }
steps:
  - name: Settings
    file: { path: /etc/app.conf, content: a }
    notify: restart  # ! RB0122 onChange
  - name: Accounts
    loop: [a, b]  # ! RB0122 forEach
    user: { name: a }
  - name: Backup
    command: { argv: [backup], creates: /srv/backup }
    become_user: postgres  # ! RB0122 'user' under 'command'
    register: result
  - name: Server
    service: { name: nginx, state: started }  # ! RB0124 write 'running'
  - name: Tool
    file: { path: /etc/y, content: a, state: present }  # ! RB0124 write 'file'
  - name: Disk
    mount: { path: /data, state: unmounted }  # ! RB0124 write 'absent'
  - name: Group
    group: { name: a, state: latest }  # ! RB0124 write 'present'
  - name: One by one
    serial: 1  # ! RB0122 atOnce
    file: { path: /etc/x, content: a }
