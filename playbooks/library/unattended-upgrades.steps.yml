# Daily security updates. Hosts do not reboot by themselves: a `reboot` step does that, one host at a time.
vars: { except: [docker-ce, docker-ee, containerd] }
steps:
  - name: Package
    package: { names: [unattended-upgrades] }
  - name: Settings
    template: { source: templates/unattended-upgrades.liquid, path: /etc/apt/apt.conf.d/52unattended-upgrades-local }
  - name: Timer
    forEach: [apt-daily.timer, apt-daily-upgrade.timer]
    service: { name: "${{ item }}" }
