# stellwerk verwalter simulate --plan day.yaml --nodes 3 --hours 24
app:
  manifest: stellwerk.yaml
  start-up: 10s
  requests:
    web: !Load {base: 100, peak: 600, peak-at: 14h}
events:
  - !Load {at: 3h, for: 10m, factor: 4}
  - !Load {at: 9h, for: 20m, factor: 2}
  - !Load {at: 12h30m, for: 5m, factor: 1.5}
  - !Load {at: 18h, for: 45m, factor: 2.2}
  - !Load {at: 21h, for: 2m, factor: 3}
