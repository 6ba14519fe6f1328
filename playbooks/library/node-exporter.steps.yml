# The Prometheus node exporter from the distribution. `scrapers` are the addresses or networks that the firewall lets in.
vars: { port: 9100, scrapers: [] }
steps:
  - name: Package
    package: { names: [prometheus-node-exporter] }
  - name: Port
    line:
      path: /etc/default/prometheus-node-exporter
      match: ^ARGS=
      line: ARGS="--web.listen-address=:${{ vars.port }}"
  - name: Service
    service: { name: prometheus-node-exporter, state: restarted }
    onChange: [Port]
  - name: Open to
    forEach: ${{ vars.scrapers }}
    firewall: { ports: ["${{ vars.port }}"], from: "${{ item }}" }
  - name: Answers
    waitFor: { port: "${{ vars.port }}" }
