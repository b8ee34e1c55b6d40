# docs/administrators/containers.md explains this file.
# The volumes are named after this, and not after a folder that somebody may rename.
name: onceward

services:
  onceward:
    image: localhost/onceward
    build:
      context: .
      dockerfile: Containerfile
    restart: unless-stopped

    read_only: true
    cap_drop: [ALL]
    security_opt: [no-new-privileges]
    tmpfs: [/tmp, /var/tmp]

    # A request in flight can take five minutes. If the agent is killed before, its outcome is unknown.
    stop_grace_period: 330s
    healthcheck:
      test: [CMD, onceward, status, --check]
      interval: 30s
      timeout: 10s

    volumes:
      - ./settings:/etc/onceward
      - ./backups:/var/backups/onceward
      - state:/var/lib/onceward
      - socket:/run/onceward
      # The witness shows that the state was restored. NEVER back it up, so it is no volume, and is outside this folder.
      - ${WITNESS:-/var/lib/onceward-container-witness}:/var/lib/onceward-witness
      # This shows that the state and the witness were copied to another machine.
      - /etc/machine-id:/etc/machine-id:ro

# `docker compose down --volumes` deletes the state, and with it the record of what was sent.
volumes:
  state:
  socket:
