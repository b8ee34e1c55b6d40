# Litestream 0.5 settings for Onceward. Copy this file to /etc/onceward/litestream.yml. See docs/administrators/backup.md.
#
# Each database needs a replica of its own, on storage that outlives this server. For S3, replace each replica's `path` with
#   url: s3://BUCKET/onceward/outbox
# and add `access-key-id` and `secret-access-key` at the top level.

# The default level logs a line per database every second.
logging:
  level: warn

snapshot:
  # A snapshot also corrects a replica that has diverged from its database.
  interval: 1h
  # Limits how far back a restore can go, and how long erased data stays in the replica.
  retention: 24h

# The outbox comes first, so that a message which has left the restored outbox is in the inbox that is restored after it.
# Checkpoints are rare, because one that follows a crash can make the replica diverge.
dbs:
  - path: /var/lib/onceward/outbox/outbox.db
    checkpoint-interval: 10m
    replica:
      path: /mnt/onceward-replica/outbox
  - path: /var/lib/onceward/inbox/inbox.db
    checkpoint-interval: 10m
    replica:
      path: /mnt/onceward-replica/inbox
