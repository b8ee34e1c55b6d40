# Replace every value, and keep the quotes: without them, 01234567 becomes another number.
# Encrypt this file with ansible-vault, and keep a copy: nothing can be restored without its passwords.
branches:
  hosts:
    # Each branch has its own vendor account, because a delivery report reaches only one server.
    gangnam: { account: "branch01", password: "VENDOR-PASSWORD", sender: "0212345671", restic_password: "A-LONG-PASSWORD-1" }
    mapo: { account: "branch02", password: "VENDOR-PASSWORD", sender: "0212345672", restic_password: "A-LONG-PASSWORD-2" }
    suwon: { account: "branch03", password: "VENDOR-PASSWORD", sender: "0311234567", restic_password: "A-LONG-PASSWORD-3" }
  vars:
    onceward_package: onceward.deb
    onceward_vendor_url: http://127.0.0.1:7790 # the mock vendor; remove this line to send real messages
    onceward_secrets:
      bizppurio.password: "{{ password }}"
      webhook-url: https://hooks.example.com/alert
      heartbeat-url: https://hooks.example.com/ping/{{ inventory_hostname }}
    onceward_restic: # no value may contain a single quote
      RESTIC_REPOSITORY: s3:https://s3.example.com/onceward/{{ inventory_hostname }}
      RESTIC_PASSWORD: "{{ restic_password }}"
      AWS_ACCESS_KEY_ID: "KEY-ID"
      AWS_SECRET_ACCESS_KEY: "SECRET-KEY"
