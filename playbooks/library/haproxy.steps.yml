# HAProxy in front of the hosts of one role. The backend has the role's name, which `drain: { haproxy: … }` refers to.
vars: { role: , port: 80, serverPort: 8080, healthPath: / }
steps:
  - name: Packages
    package: { names: [haproxy, socat] }
  - name: Configuration
    template:
      source: templates/haproxy.cfg.liquid
      path: /etc/haproxy/haproxy.cfg
      variables: { servers: "${{ hosts.filter(h, vars.role in h.roles) }}" }
      validate: { argv: [/usr/sbin/haproxy, -c, -f, "${{ file }}"] }
  - name: Service
    service: { name: haproxy, state: reloaded }
    onChange: [Configuration]
  - name: Open port
    firewall: { ports: ["${{ vars.port }}"] }
