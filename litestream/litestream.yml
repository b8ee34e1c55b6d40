# Litestream 0.5 settings for Onceward. Copy this file to /etc/onceward/litestream.yml. See docs/administrators/litestream.md.
#
# Each database needs a replica of its own, on storage that outlives this server. For S3, replace each replica's `path` with
#   url: s3://BUCKET/onceward/outbox
# and add `access-key-id` and `secret-access-key` at the top level. Only the user onceward may then read this file.

# The default level logs a line per database every second.
logging:
  level: warn

snapshot:
  # A snapshot also corrects a replica that has diverged from its database.
  interval: 1h
  # Limits how far back a restore can go, and how long erased data stays in the replica.
  retention: 24h

# The outbox comes first, so that a message which has left the restored outbox is in the inbox that is restored after it.
# A checkpoint can make the replica diverge, so an idle database gets few. Under load, Litestream also runs one after each 1,000 pages of
# WAL, which can be every second.
dbs:
  - path: /var/lib/onceward/outbox/outbox.db
    checkpoint-interval: 10m
    replica:
      path: /mnt/onceward-replica/outbox
  - path: /var/lib/onceward/inbox/inbox.db
    checkpoint-interval: 10m
    replica:
      path: /mnt/onceward-replica/inbox
